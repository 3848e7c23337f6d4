project('fleet', 'c',
  version: '3.0.0',
  license: 'Apache-2.0',
  meson_version: '>=1.0.0',
  default_options: [
    'c_std=gnu2x', # C23; meson knows the name gnu23 only from 1.4 on
    'warning_level=2',
    'buildtype=debugoptimized',
    'optimization=s', # every host pays for the daemon's pages: 90 kB of fleetd's code less than with 2
    'b_lundef=false',
    'b_pie=true',
  ])

cc = meson.get_compiler('c')
assert(cc.version().version_compare(cc.get_id() == 'clang' ? '>=22' : '>=16'),
  'fleet needs GCC 16 or clang 22, but the compiler is @0@ @1@: set CC, and use a new build folder'.format(cc.get_id(), cc.version()))
fs = import('fs')
root = include_directories('.')

add_project_arguments(cc.get_supported_arguments(
    '-Wshadow',
    '-Wstrict-prototypes',
    '-Wmissing-prototypes',
    '-Wformat=2',
    '-Wvla',
    '-Wundef',
    '-Wwrite-strings',
    '-Wimplicit-fallthrough',
    '-Wno-missing-field-initializers',
    '-fno-common',
    '-fzero-init-padding-bits=unions', # else gcc's { 0 } clears only the first member of a union
    '-fstack-protector-strong',
    '-ffunction-sections',
    '-fdata-sections',
    '-malign-data=abi', # else gcc pads each table to 32 bytes, which costs every daemon a page
  ), '-D_GNU_SOURCE', '-DFLEET_VERSION="@0@"'.format(meson.project_version()), language: 'c')
add_project_link_arguments(cc.get_supported_link_arguments(
    '-Wl,--gc-sections', '-Wl,--as-needed', '-Wl,-z,relro', '-Wl,-z,now'), language: 'c')

assert(get_option('daemon') or not get_option('tests'), 'the tests need the daemon: leave out -Ddaemon=false or -Dtests=true')

jansson = dependency('jansson')
libcurl = dependency('libcurl', version: '>=7.87')
libevent = dependency('libevent_core')
libevent_extra = dependency('libevent_extra')
libyaml = dependency('yaml-0.1')
openssl = dependency('openssl', version: '>=3.0')
if get_option('daemon')
  libsystemd = dependency('libsystemd', static: false) # every machine has its own
  nghttp2 = dependency('libnghttp2')
  protobuf_c = dependency('libprotobuf-c')
  sqlite = dependency('sqlite3', version: '>=3.37')
endif

sysconfdir = get_option('prefix') / get_option('sysconfdir')
module_dir = get_option('prefix') / get_option('libdir') / 'fleet'
guard_dir = get_option('prefix') / 'lib' / 'fleet'
await_args = '-DFLEET_AWAIT="@0@"'.format(guard_dir / 'fleet-await')
unitdir = get_option('prefix') / 'lib' / 'systemd' / 'system'
user_unitdir = get_option('prefix') / 'lib' / 'systemd' / 'user'

# etcd 3.4 refuses to run on all but x86-64 and ppc64le unless this names its architecture, as Go does. That is the architecture of the
# programs, and not the kernel's: a Raspberry Pi often runs 32-bit programs on a 64-bit kernel.
go_architectures = {'aarch64': 'arm64', 'x86': '386', 'x86_64': 'amd64'}
etcd_architecture = 'ETCD_UNSUPPORTED_ARCH=' + go_architectures.get(host_machine.cpu_family(), host_machine.cpu_family())

if get_option('daemon')
  directories = ['lib/base', 'lib/loop', 'lib/tls', 'lib/pki', 'lib/backup', 'lib/unit', 'lib/model', 'lib/store', 'lib/grpc', 'lib/etcd', 'lib/builtin-store', 'lib/store-server',
                 'lib/registry', 'lib/host', 'lib/http', 'agent', 'engine', 'api', 'machine', 'programs', 'fleetd', 'fleetctl', 'units', 'packaging', 'docs']
else
  directories = ['lib/base', 'lib/loop', 'lib/pki', 'lib/backup', 'lib/unit', 'lib/model', 'lib/http', 'engine', 'fleetctl', 'docs']
endif
foreach directory : directories
  subdir(directory)
endforeach

if get_option('tests')
  subdir('tests')
endif

check = declare_dependency(
  dependencies: dependency('check'),
  link_with: static_library('quiet', 'unit/quiet.c'),
  link_args: '-Wl,--wrap=_mark_point')

# ninja keeps all processors busy, so lld's threads would only add work.
lld = ['-fuse-ld=lld', '-Wl,--threads=1,--build-id=none']
if not cc.has_multi_link_arguments(lld)
  lld = []
endif

# What a test program links with: Check, a main, and allocations that can be made to fail (tests/unit/fault.h).
# There are hundreds of these programs. Their own code is not optimised, and lld links them, which saves minutes.
unit_test = declare_dependency(
  link_whole: static_library('fault', 'unit/fault.c', 'unit/leaks.c', dependencies: check, include_directories: root),
  dependencies: check,
  include_directories: root,
  compile_args: '-O0',
  link_args: ['-Wl,--wrap=malloc', '-Wl,--wrap=calloc', '-Wl,--wrap=realloc', '-Wl,--wrap=reallocarray', '-Wl,--wrap=strdup',
              '-Wl,--wrap=strndup', '-Wl,--wrap=free'] + lld)

# A long series of cases takes five times as long with sanitizers, so that build plays one case in CASE_STRIDE: a prime, so that each
# column of a table varies. Such a test has the suite "twice", which plays them all.
stride = '-DCASE_STRIDE=@0@'.format(get_option('b_sanitize') == 'none' ? 1 : 11)

# One folder per kind of test; a folder's tests are named in its own meson.build. Beside the suite of its kind, a test can have:
#   slow    it takes more than some five seconds, or needs etcd, so only `scripts/test all` runs it
#   twice   `scripts/test all` also runs it with gcc, as for a test that measures glibc's allocator, which the sanitizers replace
foreach directory : ['fakes', 'sim', 'unit/base', 'unit/loop', 'unit/pki', 'unit/backup', 'unit/unit', 'unit/model', 'unit/store', 'unit/grpc', 'unit/etcd',
                     'unit/builtin', 'unit/fakes', 'unit/serve', 'unit/registry', 'unit/host', 'unit/http', 'unit/agent', 'unit/engine',
                     'unit/api', 'unit/fleetd', 'unit/fleetctl', 'unit/docs', 'unit/entry', 'unit/monitor', 'unit/net', 'unit/runner', 'contract', 'fuzz', 'lint']
  if fs.is_file(directory / 'meson.build')
    subdir(directory)
  endif
endforeach

# Everything except main() and the wiring, for fleetd and its unit tests.
fleetd_parts = static_library('fleetd-parts', 'address.c', 'boot/disk.c', 'journal.c', 'log-flow.c', 'log-target.c', 'nonblock.c', 'output.c', 'cpu-slice.c',
  'renewal.c', 'secrets-key.c', 'store-choice.c', 'setup/config.c', 'setup/config-keys.c', 'setup/config-value.c', 'setup/duration.c', 'setup/facts.c', 'setup/identity.c',
  'setup/runtime.c',  'state/judge.c', 'state/witness.c', 'store-tool/backup.c', 'store-tool/check.c', 'store-tool/command.c', 'store-tool/copy.c',
  'store-tool/place.c', 'quadlet/podman.c',
  include_directories: root)

# Makes the leak check work under systemd; see the file.
leak_check = get_option('b_sanitize').contains('address') ? files('../tests/sanitized/leak-check.c') : []

# The resolver, and the part of fleetd that serves it.
resolv = cc.find_library('resolv', static: false) # part of the C library
dns_answer = static_library('dns-answer', 'dns/answer.c', include_directories: root)
dns_parts = static_library('dns-parts', 'dns/bridge.c', 'dns/clients.c', 'dns/forward.c', 'dns/frame.c', 'dns/message.c', 'dns/port.c',
  'dns/resolver.c', 'dns/table.c', 'dns/upstream.c', 'dns/zone.c',
  dependencies: resolv, link_with: dns_answer, include_directories: root)
dns = executable('fleet-dns', leak_check, 'dns/main.c',
  include_directories: root,
  link_with: [dns_parts, host, loop, base],
  install: true,
  install_dir: guard_dir)
answers = static_library('answers', 'answers/answers.c', 'answers/hosts.c', 'answers/inquiries.c', 'answers/name.c', 'answers/retention.c',
  'answers/saved.c',
  link_with: dns_answer, include_directories: root)

fleetd_libraries = [fleetd_parts, answers, api, agent, engine, registry, host, http, serve, builtin, etcd, store, model, unit, loop, base]
fleetd = executable('fleetd', leak_check, openapi_document, 'main.c', 'backup/daemon.c', 'boot/wiring.c', 'daemon.c', 'daemon-access.c', 'daemon-address.c', 'daemon-answers.c', 'daemon-doctor.c', 'daemon-keys.c', 'daemon-leave.c', 'daemon-member.c', 'daemon-monitor.c', 'daemon-reload.c', 'daemon-renewal.c', 'daemon-status.c', 'daemon-store.c', 'listen.c', 'members/follow.c', 'members/search.c', 'memory.c', 'metrics.c', 'metrics-units.c', 'notify.c', 'restore/daemon.c', 'state/daemon.c',
  include_directories: root,
  c_args: '-DFLEET_PKI="@0@"'.format(guard_dir / 'fleet-pki'),
  # The kernel maps code in runs of 64 kB, so what an idle daemon executes is kept together. The linker still drops unused functions.
  link_whole: [fleetd_parts, base, loop, store, registry, grpc, etcd, agent, host, engine],
  link_with: fleetd_libraries,
  dependencies: libsystemd,
  install: true,
  install_dir: get_option('sbindir'))

# Stops the Exclusive units if fleetd cannot.
guard = executable('fleet-guard', 'guard/main.c',
  include_directories: root,
  link_with: [host, unit, base],
  install: true,
  install_dir: guard_dir)

# Keeps the resolv.conf of services with Names=.
executable('fleet-names', 'names/main.c',
  include_directories: root,
  link_with: [host, unit, base],
  install: true,
  install_dir: guard_dir)

# Does for Quadlet units what fleetd's sandbox cannot.
quadlet_parts = static_library('quadlet-parts', 'quadlet/adapt.c', 'quadlet/explain.c', 'quadlet/files.c', 'quadlet/generate.c', 'quadlet/pull.c', 'quadlet/task.c', 'quadlet/tidy.c',
  'quadlet/names.c', 'quadlet/secrets.c',
  c_args: ['-DFLEET_QUADLET="@0@"'.format(guard_dir / 'fleet-quadlet'), '-DFLEET_ENV="@0@"'.format(guard_dir / 'fleet-env')],
  link_with: host,
  include_directories: root)
executable('fleet-quadlet', 'quadlet/main.c',
  include_directories: root,
  link_with: [quadlet_parts, fleetd_parts, host, unit, base],
  install: true,
  install_dir: guard_dir)

# Runs in containers, whatever their C library.
executable('fleet-env', 'quadlet/env.c',
  include_directories: root,
  pie: false,
  c_args: ['-fPIE', '-fno-sanitize=all'],
  link_args: ['-static-pie', '-fno-sanitize=all'],
  install: true,
  install_dir: guard_dir)

subdir('backup')
subdir('health')
subdir('members')
subdir('join')
subdir('restore')
subdir('pki')

# fleetd prints the sample from the same table of keys that it parses files with.
sample_config = custom_target('fleet.conf.sample',
  output: 'fleet.conf.sample',
  command: [fleetd, '--print-config'],
  capture: true,
  install: true,
  install_dir: sysconfdir / 'fleet')

install_data('fleet-certs', install_dir: get_option('sbindir'), install_mode: 'rwxr-xr-x')

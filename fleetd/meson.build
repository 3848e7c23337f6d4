# Everything except main() and the wiring, for fleetd and its unit tests.
fleetd_parts = static_library('fleetd-parts', 'cpu-slice.c', 'jobs/renewal.c', 'log/flow.c', 'log/output.c',
  'log/target.c',
  link_with: [machine, store_parts, secrets_key_parts], include_directories: root)

# The part of fleetd that serves the resolver.
answers = static_library('answers', 'answers/answers.c', 'answers/hosts.c', 'answers/inquiries.c', 'answers/name.c', 'answers/saved.c', 'answers/spans.c',
  link_with: dns_answer, include_directories: root)

fleetd_libraries = [fleetd_parts, answers, api, agent, engine, registry, host, http, serve, builtin, etcd, store, model, unit, loop, base]
fleetd = executable('fleetd', leak_check, openapi_document, notify_source, 'main.c', 'boot/disk.c', 'daemon.c', 'access/access.c', 'member/address.c',
  'daemon-answers.c', 'status/doctor.c', 'access/keys.c', 'member/hardware.c', 'member/leave.c', 'member/member.c', 'member/network.c',
  'status/monitor.c', 'daemon-reload.c',
  'status/status.c', 'store/backend.c', 'jobs/backups.c', 'jobs/check.c', 'jobs/locate.c', 'jobs/succession.c', 'jobs/updates.c', 'listen.c', 'memory.c',
  'status/metrics.c',
  include_directories: root,
  c_args: ['-DFLEET_ADMIN="@0@"'.format(guard_dir / 'fleet-admin'), '-DFLEETCTL="@0@"'.format(get_option('prefix') / get_option('bindir') / 'fleetctl')],
  # The kernel maps code in runs of 64 kB, so what an idle daemon executes is kept together. The linker still drops unused functions.
  link_whole: [fleetd_parts, machine, base, loop, store, registry, grpc, etcd, agent, host, engine],
  link_with: fleetd_libraries,
  dependencies: libsystemd,
  install: true,
  install_dir: get_option('sbindir'))

# fleetd prints the sample from the same table of keys that it parses files with.
sample_config = custom_target('fleet.conf.sample',
  output: 'fleet.conf.sample',
  command: [fleetd, '--print-config'],
  capture: true,
  install: true,
  install_dir: sysconfdir / 'fleet')

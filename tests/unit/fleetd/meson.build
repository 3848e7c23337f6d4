foreach name : ['address', 'config', 'config-bounds', 'facts', 'hardware', 'identity', 'judge', 'runtime', 'store-choice', 'witness']
  test('fleetd ' + name,
    executable('test-fleetd-' + name, 'test-' + name + '.c', dependencies: unit_test,
      link_with: [fleetd_parts, serve, etcd, store, model, unit, loop, base]),
    suite: 'unit', env: ['CK_FORK=no'])
endforeach

test('fleetd store-place',
  executable('test-fleetd-store-place', 'test-store-place.c', etcd_proto[1], dependencies: [unit_test, nghttp2, protobuf_c],
    link_with: [fleetd_parts, registry, etcd_fixture, serve, builtin, etcd, store, model, unit, loop, base]),
  suite: 'unit', env: ['CK_FORK=no'])

test('fleetd join',
  executable('test-fleetd-join', 'test-join.c', dependencies: unit_test, link_with: join_parts),
  suite: 'unit', env: ['CK_FORK=no'])

test('fleetd peers',
  executable('test-fleetd-peers', 'test-peers.c', dependencies: unit_test, link_with: restore_parts, link_args: '-Wl,--wrap=connect'),
  suite: 'unit', env: ['CK_FORK=no'])

test('fleetd members',
  executable('test-fleetd-members', 'test-members.c', dependencies: unit_test, link_with: members_parts),
  suite: 'unit', env: ['CK_FORK=no'])

test('fleetd quadlet project',
  executable('test-fleetd-quadlet-project', 'test-quadlet-project.c', dependencies: unit_test, link_with: [quadlet_parts, fleetd_parts, host, unit, base]),
  suite: 'unit', env: ['CK_FORK=no'])

test('net span',
  executable('test-net-span', 'test-net-span.c', dependencies: unit_test, link_with: net_parts),
  suite: 'unit', env: ['CK_FORK=no'])

test('fleetd quadlet span',
  executable('test-fleetd-quadlet-span', 'test-quadlet-span.c', dependencies: unit_test, link_with: [quadlet_parts, fleetd_parts, host, unit, base]),
  suite: 'unit', env: ['CK_FORK=no'])

test('fleetd quadlet',
  executable('test-fleetd-quadlet', 'test-quadlet.c', dependencies: unit_test, link_with: [quadlet_parts, fleetd_parts, host, unit, base]),
  suite: 'unit', env: ['CK_FORK=no'])

test('fleetd transfer',
  executable('test-transfer', 'test-transfer.c', dependencies: [unit_test, jansson], link_with: [transfer_parts, unit, base]),
  suite: ['unit', 'slow'], env: ['CK_FORK=no'])

test('fleetd restic',
  executable('test-restic', 'test-restic.c', dependencies: [unit_test, jansson], link_with: [transfer_parts, data_parts, pki_parts, machine, serve, etcd, host, pki, model, unit, loop, base]),
  suite: 'unit', env: ['CK_FORK=no'])

test('fleetd health',
  executable('test-health', 'test-health.c', dependencies: unit_test, link_with: [health_parts, host, unit, base]),
  suite: 'unit', env: ['CK_FORK=no'])

test('fleetd exec',
  executable('test-exec', 'test-exec.c', dependencies: [unit_test, jansson], link_with: [exec_parts, health_parts, host, model, unit, base]),
  suite: 'unit', env: ['CK_FORK=no'])

test('fleetd output',
  executable('test-fleetd-output', 'test-output.c', dependencies: unit_test, link_with: [fleetd_parts, virtual_env, model, loop, base]),
  suite: ['unit', 'slow'], env: ['CK_FORK=no'])

test('fleetd log-target',
  executable('test-fleetd-log-target', 'test-log-target.c', dependencies: unit_test, link_with: [fleetd_parts, loop, base]),
  suite: 'unit', env: ['CK_FORK=no'])

test('fleetd log-flow',
  executable('test-fleetd-log-flow', 'test-log-flow.c', dependencies: unit_test, link_with: [fleetd_parts, virtual_env, loop, base]),
  suite: 'unit', env: ['CK_FORK=no'])

test('fleetd notify',
  executable('test-fleetd-notify', 'test-notify.c', '../../../machine/notify.c', dependencies: [unit_test, libsystemd],
    link_with: [virtual_env, loop, base]),
  suite: 'unit', env: ['CK_FORK=no'])

# Runs each test in its own process, since the test changes how the process is scheduled.
test('fleetd cpu-slice',
  executable('test-fleetd-cpu-slice', 'test-cpu-slice.c', dependencies: unit_test, link_with: fleetd_parts),
  suite: 'unit', env: ['CK_FORK=yes'])

# Tests the program itself, with a service manager in Python.
test('fleetd program', import('python').find_installation('python3'),
  args: [files('test_program.py'), fleetd], depends: fleetd, suite: ['unit', 'slow'], timeout: 120)

# The same program with the built-in store and TLS, whose modules are not installed.
fleetd_with_modules = executable('fleetd-with-modules', 'built-modules.c', objects: fleetd.extract_all_objects(recursive: false),
  c_args: ['-DSQLITE_MODULE="@0@"'.format(sqlite_module.full_path()), '-DTLS_MODULE="@0@"'.format(tls.full_path())],
  link_args: '-Wl,--wrap=dlopen', link_with: fleetd_libraries, dependencies: libsystemd)
test('fleetd settings', import('python').find_installation('python3'),
  args: [files('test_settings.py'), fleetd_with_modules], depends: [fleetd_with_modules, sqlite_module, tls], suite: 'unit', timeout: 120)
test('fleetd bodies', import('python').find_installation('python3'),
  args: [files('test_bodies.py'), fleetd_with_modules], depends: [fleetd_with_modules, sqlite_module, tls], suite: ['unit', 'slow', 'twice'], timeout: 300)
test('fleetd api_listen', import('python').find_installation('python3'),
  args: [files('test_api_listen.py'), fleetd_with_modules], depends: [fleetd_with_modules, sqlite_module, tls], suite: ['unit', 'slow'], timeout: 240)

test('fleetd data', import('python').find_installation('python3'),
  args: [files('test_data.py'), data_program], depends: data_program, suite: ['unit', 'slow'], timeout: 120)

test('fleetd guard', import('python').find_installation('python3'),
  args: [files('test_guard.py'), guard], depends: guard, suite: ['unit', 'slow'])

test('fleetd dns-zone',
  executable('test-fleetd-dns-zone', 'test-dns-zone.c', dependencies: [unit_test, resolv], link_with: [dns_parts, base]),
  suite: 'unit', env: ['CK_FORK=no'])

test('fleetd answers',
  executable('test-fleetd-answers', 'test-answers.c', dependencies: unit_test, link_with: [answers, dns_parts, host, rig]),
  suite: 'unit', env: ['CK_FORK=no'])

test('fleetd dns-resolver',
  executable('test-fleetd-dns-resolver', 'test-dns-resolver.c', dependencies: [unit_test, resolv], link_with: [dns_parts, host, virtual_env, loop, base]),
  suite: 'unit', env: ['CK_FORK=no'], timeout: 120)

# For tests/bench/dns; is no test.
executable('bench-dns-load', '../../bench/dns-load.c', dependencies: resolv, link_with: base, include_directories: root)

test('fleetd renewal',
  executable('test-fleetd-renewal', 'test-renewal.c', dependencies: unit_test, link_with: [fleetd_parts, virtual_env, loop, base]),
  suite: 'unit', env: ['CK_FORK=no'], timeout: 120)

# Runs the commands of `fleetctl exec` and `fleetctl run`, which fleetd's sandbox cannot.
exec_parts = static_library('exec-parts', 'container.c', 'root.c', 'service.c',
  c_args: '-DFLEET_FINISH="@0@"'.format(guard_dir / 'fleet-finish'),
  link_with: [health_parts, host, unit, base],
  include_directories: root)
executable('fleet-exec', 'admit.c', 'command.c', 'main.c', 'manager.c', 'session.c', 'strays.c',
  include_directories: root,
  link_with: [exec_parts, health_parts, machine, host, model, unit, base],
  dependencies: [jansson, libsystemd],
  install: true,
  install_dir: guard_dir)

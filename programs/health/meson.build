# Runs the health checks of this machine's units.
health_parts = static_library('health-parts', 'companion.c', 'companion-input.c', 'reply.c', 'tally.c', include_directories: root)
executable('fleet-health', 'after.c', 'command.c', 'container.c', 'main.c', 'network.c', 'probe.c', 'process.c', 'unit.c', notify_source,
  include_directories: root,
  link_with: [health_parts, host, machine, unit, loop, base],
  dependencies: libsystemd,
  install: true,
  install_dir: guard_dir)

# Holds up the start of a unit for it.
await = executable('fleet-await', 'await.c',
  include_directories: root,
  link_with: base,
  install: true,
  install_dir: guard_dir)

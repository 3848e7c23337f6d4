# Checks a unit's local data before it starts, which fleetd's sandbox cannot.
data_parts = static_library('data-parts', 'folder.c', 'mounts.c', 'notes.c', 'reserve.c', 'unit.c', include_directories: root)
data_program = executable('fleet-data', 'main.c', 'check.c', 'manager.c', 'observe.c', 'run.c',
  include_directories: root,
  link_with: [data_parts, quadlet_parts, machine, host, unit, base],
  install: true,
  install_dir: guard_dir)

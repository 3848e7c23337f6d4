# Does for Quadlet units what fleetd's sandbox cannot.
quadlet_parts = static_library('quadlet-parts', 'adapt.c', 'explain.c', 'files.c', 'generate.c', 'pull.c', 'task.c', 'tidy.c',
  'address.c', 'foreign.c', 'image.c', 'moved.c', 'names.c', 'running.c', 'secrets.c', 'volumes.c',
  c_args: ['-DFLEET_QUADLET="@0@"'.format(guard_dir / 'fleet-quadlet'), '-DFLEET_ENV="@0@"'.format(guard_dir / 'fleet-env'),
           '-DFLEET_FORWARD="@0@"'.format(guard_dir / 'fleet-forward')],
  sources: ['check.c', 'firewall.c', 'project.c', 'span.c', 'span-machine.c'],
  link_with: [host, machine, model],
  include_directories: root)
executable('fleet-quadlet', 'main.c',
  include_directories: root,
  link_with: [quadlet_parts, machine, host, unit, base],
  install: true,
  install_dir: guard_dir)

# Runs in containers, whatever their C library.
executable('fleet-env', 'env.c', kwargs: static_program)

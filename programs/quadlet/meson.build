# Does for Quadlet units what fleetd's sandbox cannot.
quadlet_parts = static_library('quadlet-parts', 'adapt.c', 'explain.c', 'files.c', 'generate.c', 'pull.c', 'task.c', 'tidy.c',
  'names.c', 'secrets.c',
  c_args: ['-DFLEET_QUADLET="@0@"'.format(guard_dir / 'fleet-quadlet'), '-DFLEET_ENV="@0@"'.format(guard_dir / 'fleet-env')],
  link_with: host,
  include_directories: root)
executable('fleet-quadlet', 'main.c',
  include_directories: root,
  link_with: [quadlet_parts, machine, host, unit, base],
  install: true,
  install_dir: guard_dir)

# Runs in containers, whatever their C library. On 32-bit ARM, glibc has no static programs that are position-independent.
static = host_machine.cpu_family() == 'arm' ? '-static' : '-static-pie'
executable('fleet-env', 'env.c',
  include_directories: root,
  pie: false,
  c_args: ['-fPIE', '-fno-sanitize=all'],
  link_args: [static, '-fno-sanitize=all'],
  install: true,
  install_dir: guard_dir)

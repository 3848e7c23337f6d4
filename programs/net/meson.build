# Gives the kernel the tunnels, routes and rules of the network between machines.
net_parts = static_library('net-parts', 'listeners.c', 'setup.c', 'span-names.c', 'span-rules.c', 'tunnel.c', include_directories: root, link_with: [model, unit, base])
executable('fleet-net', 'apply.c', 'facts.c', 'firewall.c', 'kernel.c', 'key.c', 'main.c', 'pass.c', 'probe.c', 'run.c', 'span-files.c', 'span-flows.c',
  c_args: '-DFLEET_QUADLET="@0@"'.format(guard_dir / 'fleet-quadlet'),
  include_directories: root,
  link_with: [net_parts, machine],
  install: true,
  install_dir: guard_dir)

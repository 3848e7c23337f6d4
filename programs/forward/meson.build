# Serves the ports of a container on a bridge to the cluster's other machines.
forward = executable('fleet-forward', leak_check, 'main.c', 'peers.c', 'relay.c',
  include_directories: root,
  dependencies: resolv,
  link_with: [unit, loop, base],
  install: true,
  install_dir: guard_dir)

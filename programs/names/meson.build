# Keeps the resolv.conf of services with Names=.
executable('fleet-names', 'main.c',
  include_directories: root,
  link_with: [host, unit, base],
  install: true,
  install_dir: guard_dir)

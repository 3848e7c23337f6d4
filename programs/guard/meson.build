# Stops the Exclusive units if fleetd cannot.
guard = executable('fleet-guard', 'main.c',
  include_directories: root,
  link_with: [host, unit, base],
  install: true,
  install_dir: guard_dir)
install_data('fleet-guard-unbound', install_dir: guard_dir, install_mode: 'rwxr-xr-x')

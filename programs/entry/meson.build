# Waits in place of the scripts of units/entry.
executable('fleet-entry-watch', 'main.c',
  include_directories: root,
  link_with: [base],
  install: true,
  install_dir: guard_dir)

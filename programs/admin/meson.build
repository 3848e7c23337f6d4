foreach directory : ['backup', 'members', 'join', 'restore', 'pki']
  subdir(directory)
endforeach

fleet_admin = executable('fleet-admin', 'main.c',
  include_directories: root,
  link_with: [restore_parts, join_parts, members_parts, backup_parts, pki_parts, machine, pki, model, unit, base],
  install: true,
  install_dir: guard_dir)

# The authority, and all else that needs keys: fleetd itself links no OpenSSL.
pki_parts = static_library('pki-parts',
  'applicant.c',
  'authority.c',
  'cluster.c',
  'local.c',
  'machine.c',
  'renew.c',
  'replace.c',
  'serve.c',
  'signer.c',
  'source.c',
  link_with: [pki, model, base], include_directories: root)
fleet_pki = executable('fleet-pki', 'main.c',
  include_directories: root,
  link_with: [join_parts, members_parts, backup_parts, pki_parts, fleetd_parts, pki, model, unit, base],
  install: true,
  install_dir: guard_dir)

# The authority, and all else that needs keys: fleetd itself links no OpenSSL.
pki_parts = static_library('pki-parts',
  'applicant.c',
  'authority.c',
  'local.c',
  'locate.c',
  'machine.c',
  'peers.c',
  'renew.c',
  'replace.c',
  'serve.c',
  'signer.c',
  'source.c',
  link_with: [pki, model, unit, base], include_directories: root)

test('pki parts',
  executable('test-pki-parts', 'test-parts.c', dependencies: unit_test, link_with: [pki_parts, pki, base]),
  suite: 'unit', env: ['CK_FORK=no'])

pki_asker = executable('pki-asker', 'asker.c', link_with: [pki_parts, pki, base], include_directories: root)
test('pki authority', import('python').find_installation('python3'),
  args: [files('test_authority.py'), fleet_admin, pki_asker], depends: [fleet_admin, pki_asker], suite: ['unit', 'slow'], timeout: 240)

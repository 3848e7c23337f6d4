test('backup',
  executable('test-backup', 'test-backup.c', dependencies: unit_test, link_with: [backup_parts, pki_parts, backup, pki, model, unit, base]),
  suite: 'unit', env: ['CK_FORK=no'], timeout: 120)

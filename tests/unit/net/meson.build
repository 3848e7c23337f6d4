test('net setup',
  executable('test-net-setup', 'test-setup.c', dependencies: unit_test, link_with: net_parts),
  suite: 'unit', env: ['CK_FORK=no'])

test('monitor alerts',
  executable('test-alerts', 'test-alerts.c', dependencies: unit_test, link_with: monitor_parts),
  suite: 'unit', env: ['CK_FORK=no'])

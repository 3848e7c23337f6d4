foreach name : ['address', 'address-list', 'array', 'boolean', 'buf', 'config-text', 'diag', 'env', 'file', 'hash-map', 'list', 'log', 'metrics', 'pool', 'state', 'strlist', 'uint128', 'utc']
  test('base ' + name,
    executable('test-' + name, 'test-' + name + '.c', dependencies: unit_test, link_with: base),
    suite: 'unit', env: ['CK_FORK=no'])
endforeach

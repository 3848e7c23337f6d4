foreach name : ['clear-text', 'cluster-ttl', 'dump', 'entity', 'entity-metadata', 'facts', 'health', 'job-state', 'json-in', 'json-out', 'json-plain', 'metadata', 'quorum', 'record', 'refusals', 'restarts', 'stays']
  test('model ' + name,
    executable('test-' + name, 'test-' + name + '.c', dependencies: [unit_test, jansson], link_with: [model, unit, base]),
    suite: 'unit', env: ['CK_FORK=no'])
endforeach

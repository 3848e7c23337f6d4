# The API over a memory store and HTTP, all in one process on a virtual clock.
foreach name : ['access', 'backup', 'doctor', 'doctor-store', 'endpoints', 'evictions', 'history', 'keys', 'lists', 'memory', 'oom', 'operations', 'quorum', 'redact', 'restart', 'rollout', 'secrets', 'sets', 'troubles', 'name-conflicts', 'units', 'verdict', 'versions']
  test('api ' + name,
    executable('test-api-' + name, 'test-' + name + '.c', 'fixture.c', dependencies: unit_test,
      link_with: [api, http, virtual_env, fakes, registry, store, model, unit, loop, base]),
    suite: 'unit', env: ['CK_FORK=no'], timeout: 300)
endforeach

foreach name : ['events', 'list-parts', 'wait', 'wait-globals', 'wait-health', 'wait-life', 'wait-outcomes', 'wait-time']
  test('api ' + name,
    executable('test-api-' + name, 'test-' + name + '.c', 'waiting.c', 'fixture.c', dependencies: unit_test,
      link_with: [api, http, virtual_env, fakes, registry, store, model, unit, loop, base]),
    suite: 'unit', env: ['CK_FORK=no'], timeout: 300)
endforeach

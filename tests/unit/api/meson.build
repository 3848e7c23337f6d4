# The API over a memory store and HTTP, all in one process on a virtual clock.
api_fixture = static_library('api_fixture', 'checkup.c', 'fixture.c', 'waiting.c', dependencies: check, include_directories: root)
foreach name : ['access', 'backup', 'data', 'doctor', 'doctor-run', 'doctor-store', 'doctor-updates', 'domains', 'endpoints', 'evictions', 'history', 'keys', 'lists', 'memory', 'network', 'oom', 'operations', 'quorum', 'redact', 'releases', 'restart', 'rollout', 'secrets', 'service-metrics', 'sets', 'spans', 'transfers', 'troubles', 'name-conflicts', 'units', 'verdict', 'versions',
                'events', 'list-parts', 'wait', 'wait-globals', 'wait-health', 'wait-life', 'wait-outcomes', 'wait-time']
  test('api ' + name,
    executable('test-api-' + name, 'test-' + name + '.c', dependencies: unit_test,
      link_with: [api_fixture, api, http, virtual_env, fakes, registry, store, model, unit, loop, base]),
    suite: name in ['memory', 'oom'] ? ['unit', 'slow'] : 'unit', env: ['CK_FORK=no'], timeout: 300)
endforeach

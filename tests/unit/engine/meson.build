view = static_library('engine_view', 'table.c', 'view.c', dependencies: check, link_with: engine, include_directories: root)

foreach name : ['eviction-pause', 'candidates', 'commit', 'eviction-rule', 'locks', 'long-list', 'data-affinity', 'unused-blobs', 'unused-secrets', 'moves', 'placement-conflicts', 'placement-globals', 'placement-layout', 'placement-life', 'placement-memory', 'placement-pairs', 'placement-peers', 'placement-ports',
                'placement-random', 'placement-reasons', 'placement-replaces', 'placement-requirements', 'placement-comparisons', 'placement-spread', 'operations', 'memory', 'start-first', 'updates', 'view-size']
  test('engine ' + name,
    executable('test-engine-' + name, 'test-' + name + '.c', c_args: stride, dependencies: unit_test, link_with: [view, rig, engine]),
    suite: ['unit', {'placement-random': ['slow', 'twice'], 'view-size': 'twice'}.get(name, [])], env: ['CK_FORK=no'])
endforeach

foreach name : ['engine', 'leadership', 'reread', 'scale']
  test('engine ' + name,
    executable('test-engine-' + name, 'test-' + name + '.c', 'nodes.c', dependencies: unit_test, link_with: [rig, engine]),
    suite: 'unit', env: ['CK_FORK=no'])
endforeach

# Measures; is no test.
executable('bench-placement', '../../bench/placement.c', link_with: engine, include_directories: root)
executable('bench-leader', '../../bench/leader.c', link_with: engine, include_directories: root)

foreach name : ['alloc', 'ask', 'cli', 'endpoint', 'env-file', 'expand', 'filter', 'flags', 'http-explain', 'live', 'merge', 'plan', 'progress', 'ssh-argv', 'table', 'text', 'timeline', 'time', 'top', 'unit-args', 'unit-check']
  test('fleetctl ' + name,
    executable('test-' + name, 'test-' + name + '.c', dependencies: [unit_test, jansson, libcurl],
      link_with: [fleetctl_parts, model, unit, base]),
    suite: name == 'live' ? ['unit', 'slow'] : 'unit', env: ['CK_FORK=no'])
endforeach

# What reads a folder, on real files.
scratch_tree = static_library('scratch-tree', 'scratch-tree.c', include_directories: root)
foreach name : ['folder', 'folder-names', 'source']
  test('fleetctl ' + name,
    executable('test-' + name, 'test-' + name + '.c', dependencies: [unit_test, jansson, libcurl],
      link_with: [fleetctl_parts, scratch_tree, model, unit, base]),
    suite: 'unit', env: ['CK_FORK=no'])
endforeach

# The program itself, against an API in Python on a socket of its own.
python3 = import('python').find_installation('python3')
foreach name : ['apply', 'commands', 'endpoint', 'events', 'export', 'facts', 'files', 'habits', 'hints', 'import', 'local', 'login', 'plans', 'ports', 'reach', 'remembered', 'remote', 'requests', 'scale', 'scopes', 'scripts', 'secret', 'trouble', 'versions', 'why']
  test('fleetctl ' + name + ' in use', python3, args: [files('test_' + name + '.py'), fleetctl], depends: fleetctl,
    suite: name in ['commands', 'endpoint', 'hints', 'login', 'plans', 'reach', 'remote', 'requests', 'scripts', 'trouble', 'why'] ? ['unit', 'slow'] : 'unit', timeout: 120, priority: 1)
endforeach

# The page of ui, in Chromium.
test('fleetctl page in use', python3, args: [files('test_page.py'), fleetctl], depends: fleetctl,
  env: {'PYTHONPATH': meson.project_source_root() / 'tests/functional'}, suite: ['unit', 'slow'], timeout: 180, priority: 1)

# Plans and rollouts, with folders and clusters in memory.
foreach name : ['changes', 'rollout', 'show']
  test('fleetctl ' + name,
    executable('test-' + name, 'test-' + name + '.c', 'world.c', dependencies: [unit_test, jansson, libcurl],
      link_with: [fleetctl_parts, model, unit, base]),
    suite: 'unit', env: ['CK_FORK=no'])
endforeach

# What the commands do if a request goes wrong, and at the edges of what they meet.
foreach name : ['care', 'edges', 'mishaps']
  test('fleetctl ' + name + ' in use', python3, args: [files('test_' + name + '.py'), fleetctl], depends: fleetctl,
    suite: ['unit', 'slow'], timeout: 120, priority: 1)
endforeach

# Predictions, against the engine. Of fleetctl, only what is tested: the rest has names that the daemon has, too.
test('fleetctl predict',
  executable('test-predict', 'test-predict.c', c_args: stride, dependencies: [unit_test, jansson],
    objects: fleetctl_parts.extract_objects('predict/predict.c', 'predict/simulation.c', 'alloc/alloc.c'), link_with: [view, placement]),
  suite: ['unit', 'slow', 'twice'], env: ['CK_FORK=no'], timeout: 120)

test('fleetctl sets',
  executable('test-sets', 'test-sets.c', dependencies: [unit_test, jansson, libcurl], link_with: [fleetctl_parts, model, unit, base]),
  suite: 'unit', env: ['CK_FORK=no'])

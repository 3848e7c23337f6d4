watcher = static_library('registry_watcher', 'watcher.c', dependencies: check, include_directories: root)
foreach name : ['migrate', 'key', 'registry', 'write', 'follow', 'follow-faults', 'restore-detect', 'lease', 'own-writes', 'scope']
  test('registry ' + name,
    executable('test-registry-' + name, 'test-' + name + '.c', dependencies: unit_test, link_with: [watcher, rig]),
    suite: name == 'migrate' ? ['unit', 'slow'] : 'unit', env: ['CK_FORK=no'])
endforeach

test('registry stored',
  executable('test-registry-stored', 'test-stored.c', dependencies: [unit_test, jansson], link_with: rig),
  suite: 'unit', env: ['CK_FORK=no'], workdir: meson.project_source_root() / 'tests/upgrade/stored')

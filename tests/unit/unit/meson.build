foreach name : ['assignment', 'attached', 'change', 'comparison', 'data', 'domain', 'endpoint', 'exclusive', 'glob', 'health-check', 'names', 'needs', 'once', 'outline', 'ports', 'quadlet', 'reload', 'requirements', 'secret', 'unit-file', 'unit-file-parse', 'unit-name', 'sha1', 'start-order', 'update', 'utf8']
  test('unit ' + name,
    executable('test-' + name, 'test-' + name + '.c', dependencies: unit_test, link_with: [unit, base]),
    suite: 'unit', env: ['CK_FORK=no', 'ASSIGNMENTS=' + meson.current_source_dir() / 'assignments.txt'])
endforeach

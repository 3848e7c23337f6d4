http_fixture = static_library('http_fixture', 'fixture.c', dependencies: check, link_with: [http, loop, base], include_directories: root)

foreach name : ['limits', 'server', 'uri']
  test('http ' + name,
    executable('test-http-' + name, 'test-' + name + '.c', dependencies: unit_test, link_with: [http_fixture, http, loop, base]),
    suite: name == 'limits' ? ['unit', 'slow', 'twice'] : 'unit', env: ['CK_FORK=no'])
endforeach

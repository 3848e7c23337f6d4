etcd_fixture = static_library('etcd_fixture', 'fixture.c', etcd_proto[1],
  dependencies: [nghttp2, protobuf_c, check],
  link_with: fake_server,
  include_directories: root)

foreach name : ['answers', 'bounds', 'busy', 'client', 'codec', 'denied', 'endpoints', 'login', 'members', 'outcome', 'requests', 'survey', 'watches']
  test('etcd ' + name,
    executable('test-etcd-' + name, 'test-' + name + '.c', etcd_proto[1],
      dependencies: [unit_test, nghttp2, protobuf_c],
      link_with: [etcd_fixture, fake_server, etcd, store, loop, base]),
    suite: name == 'watches' ? ['unit', 'twice'] : 'unit', env: ['CK_FORK=no'])
endforeach

# What the client does if a call goes wrong, for each call and each way.
test('etcd mishaps',
  executable('mishaps', 'mishaps.c', '../expected.c', etcd_proto[1], dependencies: [unit_test, nghttp2, protobuf_c],
    link_with: [etcd_fixture, fake_server, etcd, store, loop, base]),
  args: files('mishaps.txt'), suite: 'unit', env: ['CK_FORK=no'])

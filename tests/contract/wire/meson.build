# Stories of the etcd client and the served store, with a faulty network between them; see `stories` --help.
wire_stories = executable('stories',
  'stories.c', 'story.c', 'requests.c', 'watching.c', 'leases.c', 'server.c', 'truth.c', 'wire.c', sqlite_file, etcd_proto[1],
  c_args: '-DFAULT_MODULE="@0@"'.format(sqlite_fault.full_path()),
  dependencies: [nghttp2, protobuf_c],
  link_with: [virtual_env, serve, etcd, store, loop, base],
  link_args: '-Wl,--wrap=stream_connect_tcp',
  include_directories: root)
test('wire stories', wire_stories, args: ['--seeds', '40'], suite: ['contract', 'slow'], timeout: 300, depends: [sqlite_module, sqlite_fault])
test('wire stories replayed', wire_stories, args: ['--replay', '--seeds', '3'], suite: ['contract', 'slow'], timeout: 300,
  depends: [sqlite_module, sqlite_fault])

test('wire many clients',
  executable('many-clients', 'many-clients.c', 'server.c', 'truth.c', 'wire.c', sqlite_file, etcd_proto[1],
    c_args: '-DFAULT_MODULE="@0@"'.format(sqlite_fault.full_path()),
    dependencies: [unit_test, nghttp2, protobuf_c],
    link_with: [virtual_env, serve, etcd, store, loop, base],
    link_args: '-Wl,--wrap=stream_connect_tcp',
    include_directories: root),
  suite: 'contract', timeout: 300, env: ['CK_FORK=no'], depends: [sqlite_module, sqlite_fault])

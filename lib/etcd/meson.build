protoc_c = find_program('protoc-c')

etcd_proto = custom_target('etcd-proto',
  input: 'etcd.proto',
  output: ['etcd.pb-c.c', 'etcd.pb-c.h'],
  command: [protoc_c, '--proto_path=@CURRENT_SOURCE_DIR@', '--c_out=@OUTDIR@', '@INPUT@'])

etcd = static_library('etcd', 'calls.c', 'client.c', 'codec.c', 'endpoints.c', 'leases.c', 'link.c', 'login.c',
  'outcome.c', 'survey.c', 'watches.c', etcd_proto,
  dependencies: protobuf_c,
  link_with: [base, loop, store, grpc],
  include_directories: root)

# The work on the members of a replicated store, which runs in fleet-admin.
admin_proto = custom_target('admin-proto',
  input: 'admin.proto',
  output: ['admin.pb-c.c', 'admin.pb-c.h'],
  command: [protoc_c, '--proto_path=@CURRENT_SOURCE_DIR@', '--c_out=@OUTDIR@', '@INPUT@'])
members_parts = static_library('members-parts', 'admin.c', 'command.c', 'retire.c', 'revoked.c', 'rules.c', 'tasks.c',
  admin_proto, etcd_proto[1],
  dependencies: protobuf_c,
  link_with: [api, etcd, grpc, pki, model, loop, base], include_directories: root)

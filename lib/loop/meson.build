loop = static_library('loop', 'loop.c', 'child.c', 'dial.c', 'lookup.c', 'program.c', 'stream.c', 'stream-socket.c', 'stream-tls.c',
  dependencies: [libevent],
  c_args: '-DFLEET_TLS_MODULE="@0@"'.format(module_dir / 'fleet-tls.so'),
  link_with: base,
  include_directories: root)

loop = static_library('loop', 'loop.c', 'child.c', 'cipher.c', 'lookup.c', 'periodic.c', 'program.c', 'stream.c', 'stream-socket.c', 'stream-tls.c',
  dependencies: [libevent],
  c_args: ['-DFLEET_TLS_MODULE="@0@"'.format(module_dir / 'fleet-tls.so'), '-DFLEET_CIPHER_MODULE="@0@"'.format(module_dir / 'fleet-cipher.so')],
  link_with: base,
  include_directories: root)

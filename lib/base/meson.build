base = static_library('base', 'address.c', 'collections/arena.c', 'collections/array.c', 'buf.c', 'config-text.c', 'system/datagram.c', 'diag.c', 'system/durable.c', 'env.c', 'system/file.c', 'system/ip-route.c', 'collections/hash-map.c',
  'system/keyring.c', 'log.c', 'metrics.c', 'system/module.c', 'number.c', 'option.c', 'collections/pool.c', 'system/spawn.c', 'system/state.c', 'collections/strlist.c', 'text.c', 'timespan.c',
  'system/unix-socket.c',
  'system/local-http.c',
  include_directories: root)

base = static_library('base', 'address.c', 'arena.c', 'array.c', 'boolean.c', 'buf.c', 'config-text.c', 'datagram.c', 'diag.c', 'durable.c', 'env.c', 'file.c', 'hash-map.c',
  'keyring.c', 'log.c', 'metrics.c', 'module.c', 'option.c', 'pool.c', 'rate-limit.c', 'spawn.c', 'state.c', 'strlist.c', 'text.c',
  include_directories: root)

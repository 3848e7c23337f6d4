registry = static_library('registry', 'changes.c', 'migrate.c', 'blocking.c', 'follow.c', 'restore-detect.c', 'key.c', 'lease.c', 'own-writes.c', 'registry.c', 'write.c',
  link_with: [base, loop, model, store],
  include_directories: root)

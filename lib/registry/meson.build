registry = static_library('registry', 'changes.c', 'copy.c', 'copy-side.c', 'follow.c', 'history.c', 'key.c', 'lease.c', 'own-writes.c', 'registry.c', 'write.c',
  link_with: [base, loop, model, store],
  include_directories: root)

store = static_library('store', 'load.c', 'store.c',
  link_with: [base, loop],
  include_directories: root)

# Fake ends of the seams, for tests that need no real ones.
fakes = static_library('fakes', 'host-fake.c', 'host-fake-habits.c', 'host-fake-machine.c', 'host-fake-process.c', 'host-fake-timer.c', 'host-fake-unit.c', 'store-arguments.c', 'store-memory.c', 'store-memory-call.c', 'store-memory-data.c',
  'store-memory-index.c', 'store-memory-lease.c', 'store-memory-txn.c', 'store-memory-watch.c',
  link_with: [host, builtin, store, unit, loop, base],
  include_directories: root)

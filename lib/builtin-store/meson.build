builtin = static_library('builtin', 'batch.c', 'builtin.c', 'call.c', 'client.c', 'command.c', 'lease.c', 'maintenance.c', 'rules.c',
  'watch.c',
  c_args: '-DFLEET_SQLITE_MODULE="@0@"'.format(module_dir / 'fleet-sqlite.so'),
  link_with: [base, loop, store],
  include_directories: root)

sqlite_sources = files('command.c', 'rules.c', 'sqlite-check.c', 'sqlite-command.c', 'sqlite-engine.c', 'sqlite-open.c',
  'sqlite-restore.c', 'sqlite-stamp.c', 'sqlite-statement.c')

# A module of its own, opened by builtin.c: a daemon on etcd has no libsqlite3 in memory.
sqlite_module = shared_module('fleet-sqlite', sqlite_sources,
  name_prefix: '',
  dependencies: sqlite,
  link_with: base,
  link_args: cc.get_supported_link_arguments('-Wl,--exclude-libs,ALL'),
  gnu_symbol_visibility: 'hidden',
  include_directories: root,
  install: true,
  install_dir: module_dir)

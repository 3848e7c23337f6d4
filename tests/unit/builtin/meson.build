# A module that wraps the real one and fails on demand.
sqlite_fault = shared_module('sqlite-fault', 'sqlite-fault.c',
  name_prefix: '',
  c_args: '-DSQLITE_MODULE="@0@"'.format(sqlite_module.full_path()),
  link_with: base,
  gnu_symbol_visibility: 'hidden',
  include_directories: root)

sqlite_file_args = [
  '-DFAULT_MODULE="@0@"'.format(sqlite_fault.full_path()),
  '-DSQLITE_MODULE="@0@"'.format(sqlite_module.full_path()),
]
sqlite_file = files('sqlite-file.c')

# The built-in store with a damaged file, and under kill -9. `crash 200` runs longer.
foreach name : ['command', 'file', 'maintenance']
  test('builtin ' + name,
    executable('test-builtin-' + name, 'test-' + name + '.c', sqlite_file,
      c_args: sqlite_file_args,
      dependencies: [check, sqlite],
      link_with: [builtin, store, loop, base],
      include_directories: root),
    suite: name == 'file' ? ['contract', 'slow'] : 'contract', timeout: 120, depends: [sqlite_module, sqlite_fault])
endforeach
test('builtin oom',
  executable('test-builtin-oom', 'test-oom.c', sqlite_file, sqlite_sources,
    c_args: sqlite_file_args,
    dependencies: [unit_test, sqlite],
    link_args: '-Wl,--wrap=sqlite3_step',
    link_with: [builtin, store, loop, base],
    include_directories: root),
  suite: 'contract', timeout: 120, depends: [sqlite_module, sqlite_fault])
test('builtin crash',
  executable('crash', 'crash.c', sqlite_file,
    c_args: sqlite_file_args,
    link_with: [builtin, store, loop, base],
    include_directories: root),
  args: '8', suite: 'contract', timeout: 120, depends: [sqlite_module, sqlite_fault])

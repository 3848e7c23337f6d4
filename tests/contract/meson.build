# The store's contract, on every backend.
contract_etcd_args = [
  '-DTLS_MODULE="@0@"'.format(tls.full_path()),
  '-DCERTIFICATES="@0@"'.format(meson.project_source_root() / 'tests/lab/certificates'),
]
contract_etcd_args += '-DFAULT_MODULE="@0@"'.format(sqlite_fault.full_path())

# The built-in store, served by a separate process.
store_server = executable('store-server', 'store-server.c',
  c_args: '-DSQLITE_MODULE="@0@"'.format(sqlite_module.full_path()),
  link_with: [serve, store, loop, base],
  include_directories: root)
contract_etcd_args += '-DSTORE_SERVER="@0@"'.format(store_server.full_path())

store_contract = executable('store-contract',
  'store-contract.c', 'harness.c', 'etcd-process.c', sqlite_file,
  'cases-range.c', 'cases-txn.c', 'cases-watch.c', 'cases-watch-history.c', 'cases-lease.c', 'cases-request.c',
  'cases-faults.c', 'cases-etcd.c', 'cases-sqlite.c',
  c_args: contract_etcd_args,
  dependencies: check,
  link_with: [virtual_env, fakes, builtin, etcd, store, loop, base],
  include_directories: root)

foreach backend : ['memory-virtual', 'memory-real', 'sqlite', 'etcd', 'served', 'etcd-tls', 'etcd-auth']
  test('store-contract-' + backend, store_contract, args: backend, suite: backend in ['memory-virtual', 'sqlite'] ? 'contract' : ['contract', 'slow'], timeout: 300,
    priority: 1, # most wait for up to a minute: beside others, not at the end
    depends: [tls, sqlite_module, sqlite_fault, store_server])
endforeach

served_fixture = static_library('served_fixture', 'served-fixture.c', etcd_proto[1],
  dependencies: [check, protobuf_c],
  link_with: [virtual_env, serve],
  include_directories: root)

foreach name : ['served', 'served-limits', 'served-watches']
  test(name,
    executable('test-' + name, 'test-' + name + '.c', sqlite_file, etcd_proto[1],
      c_args: '-DFAULT_MODULE="@0@"'.format(sqlite_fault.full_path()),
      dependencies: [unit_test, protobuf_c],
      link_with: [served_fixture, virtual_env, serve, store, loop, base],
      include_directories: root),
    suite: 'contract', timeout: 180, depends: [sqlite_module, sqlite_fault])
endforeach

# Kills the serving process under load; `served-crash 200` runs longer.
test('served-crash',
  executable('served-crash', 'served-crash.c', 'etcd-process.c',
    c_args: contract_etcd_args,
    dependencies: sqlite,
    link_with: [etcd, store, loop, base],
    include_directories: root),
  args: '8', suite: 'contract', timeout: 120, depends: [sqlite_module, store_server])

# Runs the same etcdctl commands on the built-in store and on etcd.
test('etcdctl', find_program('etcdctl.py'), args: store_server, suite: ['contract', 'slow'], timeout: 300, depends: [sqlite_module])

executable('bench-store-load', '../bench/store-load.c', link_with: [etcd, store, loop, base], include_directories: root)
executable('bench-builtin-store', '../bench/builtin-store.c', sqlite_file,
  c_args: sqlite_file_args,
  link_with: [builtin, store, loop, base],
  include_directories: root)

subdir('wire')

# Since version 253, systemd itself sends the signal to reload, and waits until the service is ready again. A static build is
# for other machines, whose systemd may be older.
knows_reload = libsystemd.version().version_compare('>=253') and not get_option('prefer_static')
configure_file(
  input: 'fleet.service.in',
  output: 'fleet.service',
  configuration: {
    'sbindir': get_option('prefix') / get_option('sbindir'),
    'type': knows_reload ? 'notify-reload' : 'notify',
    'reload': knows_reload ? '# systemd reloads it with SIGHUP, and waits until it is ready again.' : 'ExecReload=kill -HUP $MAINPID',
  },
  install: true,
  install_dir: unitdir)
# Installed for the system's service manager and for users' (systemd_user).
foreach name : ['fleet-guard.service', 'fleet-guard-unbound.service']
  configure_file(input: name + '.in', output: name, configuration: { 'guard': guard_dir / 'fleet-guard' }, install: true, install_dir: unitdir)
  install_data(meson.current_build_dir() / name, install_dir: user_unitdir)
endforeach
foreach name : ['fleet-dns.service', 'fleet-dns.socket']
  configure_file(input: name + '.in', output: name, configuration: { 'dns': guard_dir / 'fleet-dns' }, install: true, install_dir: unitdir)
endforeach
configure_file(
  input: 'fleet-health.service.in',
  output: 'fleet-health.service',
  configuration: { 'health': guard_dir / 'fleet-health' },
  install: true,
  install_dir: unitdir)
install_data(meson.current_build_dir() / 'fleet-health.service', install_dir: user_unitdir)
configure_file(
  input: 'fleet-authority.service.in',
  output: 'fleet-authority.service',
  configuration: { 'admin': guard_dir / 'fleet-admin' },
  install: true,
  install_dir: unitdir)
configure_file(
  input: 'fleet-secure.service.in',
  output: 'fleet-secure.service',
  configuration: { 'admin': guard_dir / 'fleet-admin' },
  install: true,
  install_dir: unitdir)
install_data('exclusive.conf', 'isolation.conf', install_dir: guard_dir)
install_data('fleet.socket', 'fleet-authority.socket', 'fleet-boot.service', 'fleet-networks.service', 'fleet-tunnels.service', install_dir: unitdir)
install_data('wg-quick.conf', rename: 'fleet.conf', install_dir: unitdir / 'wg-quick@.service.d')
install_data('old-address.conf', rename: 'fleet-example.conf', install_dir: unitdir / 'address.service.d')
configure_file(input: 'fleet-names.service.in', output: 'fleet-names.service', configuration: { 'names': guard_dir / 'fleet-names' },
  install: true, install_dir: unitdir)
configure_file(input: 'fleet-net.service.in', output: 'fleet-net.service', configuration: { 'net': guard_dir / 'fleet-net' },
  install: true, install_dir: unitdir)
install_data('fleet-host-names.service', install_dir: unitdir)
foreach name : ['fleet-transfers.service', 'fleet-transfer@.service']
  configure_file(input: name + '.in', output: name, configuration: { 'transfer': guard_dir / 'fleet-transfer' }, install: true, install_dir: unitdir)
endforeach
install_data('fleet-transfers.path', 'fleet-exec.socket', install_dir: unitdir)
configure_file(input: 'fleet-exec@.service.in', output: 'fleet-exec@.service', configuration: { 'exec': guard_dir / 'fleet-exec' },
  install: true, install_dir: unitdir)
configure_file(input: 'fleet-etcd.service.in', output: 'fleet-etcd.service',
  configuration: { 'admin': guard_dir / 'fleet-admin', 'architecture': etcd_architecture },
  install: true, install_dir: unitdir)
configure_file(input: 'fleet-members.service.in', output: 'fleet-members.service', configuration: { 'admin': guard_dir / 'fleet-admin' },
  install: true, install_dir: unitdir)
install_subdir('entry', install_dir: get_option('datadir') / 'fleet', exclude_directories: ['__pycache__'])
configure_file(input: 'monitor/monitor@.service.in', output: 'monitor@.service', configuration: { 'monitor': guard_dir / 'fleet-monitor' },
  install: true, install_dir: get_option('datadir') / 'fleet' / 'monitor')
install_data('monitor/fleet.set', install_dir: get_option('datadir') / 'fleet' / 'monitor')
install_subdir('examples/address', install_dir: get_option('datadir') / 'doc' / 'fleet' / 'examples')

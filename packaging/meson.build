# What other programs of a machine need to know about fleet.
install_data('firewall/fleet.xml', 'firewall/fleet-containers.xml', 'firewall/fleet-entry.xml', 'firewall/fleet-network.xml', 'firewall/fleet-store.xml',
             install_dir: get_option('prefix') / 'lib' / 'firewalld' / 'services')
install_data('firewall/zone.xml', rename: 'fleet.xml', install_dir: get_option('prefix') / 'lib' / 'firewalld' / 'zones')
install_data('firewall/policy.xml', rename: 'fleet-network.xml', install_dir: get_option('prefix') / 'lib' / 'firewalld' / 'policies')
install_data('firewall/fleet.ufw', rename: 'fleet', install_dir: sysconfdir / 'ufw' / 'applications.d')
install_data('selinux/fleet.cil', install_dir: get_option('datadir') / 'selinux' / 'packages')

# The resolver.
resolv = cc.find_library('resolv', static: false) # part of the C library
dns_parts = static_library('dns-parts', 'bridge.c', 'clients.c', 'frame.c', 'message.c', 'port.c',
  'resolver.c', 'span.c', 'table.c', 'upstream.c', 'zone.c',
  dependencies: resolv, link_with: dns_answer, include_directories: root)
dns = executable('fleet-dns', leak_check, 'main.c',
  include_directories: root,
  link_with: [dns_parts, host, loop, base],
  install: true,
  install_dir: guard_dir)

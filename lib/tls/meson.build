# A module of its own, opened by lib/loop/stream-tls.c: a daemon that needs no TLS has no libssl in memory.
tls = shared_module('fleet-tls', 'crl-text.c', 'explain.c', 'files.c', 'holder.c', 'library.c', 'openssl.c',
  name_prefix: '',
  dependencies: openssl,
  link_with: base,
  link_args: cc.get_supported_link_arguments('-Wl,--exclude-libs,ALL'),
  gnu_symbol_visibility: 'hidden',
  include_directories: root,
  install: true,
  install_dir: module_dir)

# Opened only by the children of lib/loop/cipher.c.
cipher = shared_module('fleet-cipher', 'cipher.c',
  name_prefix: '',
  dependencies: openssl,
  link_with: base,
  link_args: cc.get_supported_link_arguments('-Wl,--exclude-libs,ALL'),
  gnu_symbol_visibility: 'hidden',
  include_directories: root,
  install: true,
  install_dir: module_dir)

# Makes the leak check work under systemd; see the file.
leak_check = get_option('b_sanitize').contains('address') ? files('../tests/sanitized/leak-check.c') : []

# On 32-bit ARM, glibc has no static programs that are position-independent.
static_program = {
  'include_directories': root,
  'pie': false,
  'c_args': ['-fPIE', '-fno-sanitize=all'],
  'link_args': [host_machine.cpu_family() == 'arm' ? '-static' : '-static-pie', '-fno-sanitize=all'],
  'install': true,
  'install_dir': guard_dir,
}

foreach directory : ['certs', 'dns', 'entry', 'finish', 'forward', 'guard', 'health', 'exec', 'monitor', 'names', 'net', 'quadlet', 'data', 'secrets-key', 'store', 'admin', 'transfer']
  subdir(directory)
endforeach

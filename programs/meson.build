# Makes the leak check work under systemd; see the file.
leak_check = get_option('b_sanitize').contains('address') ? files('../tests/sanitized/leak-check.c') : []

foreach directory : ['certs', 'dns', 'guard', 'health', 'names', 'quadlet', 'secrets-key', 'store', 'admin']
  subdir(directory)
endforeach

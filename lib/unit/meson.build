unit = static_library('unit', 'activation.c', 'attached.c', 'change.c', 'comparison.c', 'data.c', 'exclusive.c', 'glob.c', 'health-check.c', 'names.c', 'needs.c', 'once.c', 'podman-version.c', 'quadlet.c', 'requirements.c', 'sha1.c', 'specifier.c', 'unit-file.c', 'unit-file-parse.c', 'unit-name.c', 'utf8.c',
  'endpoint.c', 'memory.c', 'ports.c', 'reload.c', 'sandbox.c', 'secret.c', 'update.c', 'start-order.c', 'wait-for.c',
  c_args: await_args,
  include_directories: root)

unit = static_library('unit', 'activation.c', 'assignment.c', 'options/attached.c', 'change.c', 'data/backup.c', 'options/comparison.c', 'data/data.c', 'options/exclusive.c', 'glob.c', 'options/health-check.c', 'options/names.c', 'needs.c', 'outline.c', 'podman-version.c', 'quadlet.c', 'options/requirements.c', 'hash/sha1.c', 'unit-file.c', 'unit-file-parse.c', 'unit-name.c',
  'options/domain.c', 'options/endpoint.c', 'options/forward.c', 'options/memory.c', 'options/ports.c', 'options/reload.c', 'sandbox.c', 'directive.c', 'options/secret.c', 'span.c', 'options/update.c', 'start-order.c', 'options/wait-for.c',
  'data/image-volumes.c', 'data/undeclared.c', 'value.c',
  c_args: await_args,
  include_directories: root)

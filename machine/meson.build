# What fleetd shares with the other programs of a machine. notify.c is compiled into those that use it, since it needs libsystemd.
machine = static_library('machine', 'address.c', 'config.c', 'config-keys.c', 'duration.c', 'identity.c', 'judge.c', 'podman.c',
  'runtime.c', 'store-choice.c', 'witness.c',
  include_directories: root)
dns_answer = static_library('dns-answer', 'dns-answer.c', include_directories: root)
notify_source = files('notify.c')

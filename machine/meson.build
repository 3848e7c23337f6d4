# What fleetd shares with the other programs of a machine. notify.c is compiled into those that use it, since it needs libsystemd.
machine = static_library('machine', 'address.c', 'network.c', 'podman.c',
  'config/config.c', 'config/config-keys.c',
  'state/hardware.c', 'state/identity.c', 'state/judge.c', 'state/runtime.c', 'state/store-choice.c', 'state/witness.c',
  include_directories: root)
dns_answer = static_library('dns-answer', 'dns-answer.c', include_directories: root)
notify_source = files('notify.c')

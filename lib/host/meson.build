host = static_library('host', 'attached-files.c', 'bus-glue.c', 'directory-watch.c', 'guard.c', 'health.c', 'host.c', 'intern.c', 'isolation.c', 'links.c', 'memory-use.c',
  'systemd.c', 'systemd-call.c', 'systemd-end.c', 'systemd-files.c', 'systemd-job.c', 'systemd-load.c', 'systemd-ping.c', 'systemd-probe.c', 'systemd-proof.c',
  'systemd-reboot.c', 'systemd-refresh.c', 'systemd-renew.c', 'systemd-signal.c', 'systemd-stage.c', 'systemd-stop.c', 'systemd-timer.c', 'systemd-why.c', 'stamp.c', 'unit-directory.c',
  'generated.c', 'origin.c', 'systemd-helper.c', 'systemd-outcome.c', 'systemd-quadlet.c',
  c_args: ['-DFLEET_ISOLATION_CONF="@0@"'.format(guard_dir / 'isolation.conf'), '-DFLEET_QUADLET="@0@"'.format(guard_dir / 'fleet-quadlet')],
  dependencies: libsystemd,
  link_with: [base, loop, unit],
  include_directories: root)

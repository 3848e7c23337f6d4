# Reports the findings of doctor runs to a webhook, for units/monitor.
monitor_parts = static_library('monitor-parts', 'alerts.c', 'message.c', include_directories: root, dependencies: jansson, link_with: [model, unit, base])
executable('fleet-monitor', 'daemon.c', 'main.c',
  c_args: '-DFLEET_POST="@0@"'.format(guard_dir / 'fleet-post'),
  include_directories: root,
  link_with: monitor_parts,
  install: true,
  install_dir: guard_dir)
executable('fleet-post', 'post.c', include_directories: root, dependencies: libcurl, link_with: base, install: true, install_dir: guard_dir)

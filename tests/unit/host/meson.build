host_harness = static_library('host_harness', 'fake-systemd.c', 'fake-calls.c', 'fake-manager.c', 'fake-units.c', 'harness.c',
  dependencies: [check, libsystemd],
  link_with: [fakes, virtual_env, host, unit, loop, base],
  include_directories: root)

foreach name : ['attached-files', 'drop-in', 'guard', 'contract', 'host-fake', 'systemd', 'systemd-answers', 'systemd-conflicts', 'systemd-facts', 'systemd-health', 'systemd-link', 'systemd-files', 'systemd-load', 'systemd-probe', 'systemd-quadlet', 'systemd-timer', 'systemd-reload', 'systemd-relations', 'systemd-job', 'isolation', 'links', 'process', 'secret-files', 'sub-slice', 'unit-directory', 'bus-glue']
  test('host ' + name,
    executable('test-host-' + name, 'test-' + name + '.c', dependencies: [unit_test, libsystemd],
      link_with: [host_harness, virtual_env, host, unit, loop, base]),
    suite: 'unit', env: ['CK_FORK=no'])
endforeach

# The agent's answer to what the adapter reports.
test('host refused-start',
  executable('test-host-refused-start', 'test-refused-start.c', dependencies: unit_test, link_with: sim_cluster),
  suite: 'unit', env: ['CK_FORK=no'])

# Plays stories; see story.h.
stories = executable('stories', 'stories.c', 'story.c', 'story-hand.c', 'story-trouble.c', 'story-check.c', dependencies: [check, libsystemd],
  link_with: [host_harness, virtual_env, host, unit, loop, base], include_directories: root)
test('host stories', stories, args: ['--seeds', '100'], suite: ['unit', 'slow'], timeout: 120)

# What fleet asks systemd for each request, and what it does if one of these calls goes wrong.
foreach name : ['transcript', 'mishaps']
  test('host ' + name,
    executable(name, name + '.c', '../expected.c', dependencies: [unit_test, libsystemd],
      link_with: [host_harness, virtual_env, host, unit, loop, base], include_directories: root),
    args: files(name + '.txt'), suite: name == 'mishaps' ? ['unit', 'slow'] : 'unit', env: ['CK_FORK=no'])
endforeach

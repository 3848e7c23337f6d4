agent_fixture = static_library('agent_fixture', 'fixture.c', dependencies: check, link_with: sim_cluster, include_directories: root)

foreach name : ['agent', 'boot', 'boot-copy', 'doctor', 'check', 'claim', 'content', 'data', 'due', 'edges', 'features', 'global-job', 'handover', 'identity', 'interrupted', 'job', 'keeps', 'dependencies', 'pace', 'plan', 'listening', 'membership', 'membership-plan', 'network', 'provisional', 'quadlet', 'reboot', 'refusal', 'rejoin', 'reload', 'reports', 'socket', 'identity-change', 'templates', 'timer', 'try-elsewhere', 'troubles']
  test('agent ' + name,
    executable('test-agent-' + name, 'test-' + name + '.c', dependencies: unit_test, link_with: [agent_fixture, sim_cluster]),
    suite: name == 'global-job' ? ['unit', 'slow'] : 'unit', env: ['CK_FORK=no'], timeout: 120)
endforeach

# Agents and engines together: a daemon that runs out of memory affects the others.
test('agent cluster-memory',
  executable('test-cluster-memory', 'test-cluster-memory.c', dependencies: unit_test, link_with: sim_cluster),
  suite: ['unit', 'slow'], env: ['CK_FORK=no'], timeout: 120)

test('agent usage',
  executable('test-agent-usage', 'test-usage.c', '../fleetctl/scratch-tree.c', dependencies: unit_test, link_with: [agent_fixture, sim_cluster]),
  suite: ['unit', 'twice'], env: ['CK_FORK=no'])

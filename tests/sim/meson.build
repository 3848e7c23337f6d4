# The virtual environment, for every test that runs on a virtual clock.
virtual_env = static_library('virtual_env', 'virtual-env.c',
  link_with: [loop, base],
  include_directories: root)

# An in-memory store with clients, for tests of the parts that use the registry.
rig = static_library('rig', 'rig.c',
  dependencies: check,
  link_with: [virtual_env, fakes, registry, store, model, unit, loop, base],
  include_directories: root)

# Whole machines in one process. exchange.c replaces lib/http.
sim_cluster = static_library('sim_cluster', 'cluster.c', 'disk.c', 'exchange.c', 'history.c', 'scene.c',
  dependencies: check,
  link_with: [rig, fakes, agent, engine, api],
  include_directories: root)

foreach name : ['announce', 'cluster', 'drain', 'leave', 'moves', 'brake', 'late', 'overload', 'epochs', 'exclusive', 'failover', 'gone', 'history', 'jobs', 'reread', 'restored', 'restored-data',
                'rollout', 'saved-data', 'socket-moves', 'standby', 'ttl', 'unhealthy', 'wait-for']
  test('sim ' + name,
    executable('test-' + name, 'test-' + name + '.c', c_args: stride, dependencies: unit_test, link_with: sim_cluster, include_directories: root),
    suite: ['sim', {'cluster': 'slow', 'jobs': ['slow', 'twice'], 'overload': ['slow', 'twice']}.get(name, [])], env: ['CK_FORK=no'], timeout: 120)
endforeach

# Plays stories; see `simulate --help`.
story = static_library('story', 'mirror.c', 'story.c', 'story-boot.c', 'story-calm.c', 'story-check.c', 'story-endpoints.c', 'story-events.c', 'story-hand.c', 'story-history.c', 'story-jobs.c', 'story-journal.c', 'story-life.c', 'story-look.c', 'story-orders.c', 'story-past.c', 'story-spread.c', 'story-strain.c', 'story-surroundings.c', 'story-timers.c', 'story-trouble.c', 'story-user.c', 'story-wait-for.c',
  dependencies: check, link_with: [sim_cluster, fleetd_parts], include_directories: root)
simulate = executable('simulate', 'simulate.c', dependencies: check, link_with: story, include_directories: root)
# A story takes four times as long with sanitizers, and CI has time for half as many.
slowness = get_option('b_sanitize') == 'none' ? 1 : 8
test('sim stories', simulate, args: ['--seeds', (100 / slowness).to_string(), '--steps', '8000'], suite: ['sim', 'slow', 'twice'], timeout: 120)
# Seeds of stories that once broke a promise.
foreach seed : ['366', '10000000002043', '373', '1958', '5230', '6172', '9391', '81781', '107119', '202550', '504677', '1221062523', '1566074156', '5000001295', '5000002017', '5000003178', '5000003788', '5000005018', '5000012812', '5000013196', '5000014268', '20261222258', '1003237747922', '1271828191665', '2002769172476', '3000000010609', '7000000700250', '10000000000751']
  test('sim story ' + seed, simulate, args: ['--seed', seed, '--steps', '8000'], suite: 'sim', timeout: 120)
endforeach
# Two machines change their IDs while evictions are paused, late in the story.
test('sim story 68', simulate, args: ['--seed', '68'], suite: 'sim', timeout: 120)
# Strained stories: a slow and full store, and configurations that change (story-strain.h).
test('sim strained stories', simulate, args: ['--seed', '5000000000', '--seeds', (60 / slowness).to_string(), '--steps', '8000'], suite: ['sim', 'slow'], timeout: 240)
# Lifelike stories: machines with more than fleet on them (story-life.h).
test('sim lifelike stories', simulate, args: ['--seed', '1000000000000', '--seeds', (60 / slowness).to_string(), '--steps', '8000'], suite: ['sim', 'slow'], timeout: 240)
# Stories with instances that are spread (story-spread.h).
test('sim spread stories', simulate, args: ['--seed', '2000000000000', '--seeds', (20 / slowness).to_string(), '--steps', '8000'], suite: ['sim', 'slow'], timeout: 240)
# Stories with persistent timers (story-timers.h).
test('sim timer stories', simulate, args: ['--seed', '9000000000000', '--seeds', (20 / slowness).to_string(), '--steps', '8000'], suite: ['sim', 'slow'], timeout: 240)
# Stories with WaitFor= and power cuts (story-wait-for.h).
test('sim stories with WaitFor', simulate, args: ['--seed', '8000000000000', '--seeds', (20 / slowness).to_string(), '--steps', '8000'], suite: ['sim', 'slow'], timeout: 240)
# Stories with the schedule on disk, and boots without the store (story-boot.h).
test('sim stories with boots', simulate, args: ['--seed', '10000000000000', '--seeds', (20 / slowness).to_string(), '--steps', '8000'], suite: ['sim', 'slow'], timeout: 240)
# Stories with memory, drains and rebalancing (story-orders.h).
test('sim ordered stories', simulate, args: ['--seed', '3000000000000', '--seeds', (40 / slowness).to_string(), '--steps', '8000'], suite: ['sim', 'slow'], timeout: 240)
# Stories whose units have Port= (story-endpoints.h).
test('sim announced stories', simulate, args: ['--seed', '4000000000', '--seeds', (32 / slowness).to_string(), '--steps', '8000'], suite: ['sim', 'slow'], timeout: 240)
test('sim announced stories with drains', simulate, args: ['--seed', '7000000000000', '--seeds', (12 / slowness).to_string(), '--steps', '8000'], suite: ['sim', 'slow'], timeout: 240)
# Leaders keep the history (story-events.h).
test('sim stories with history', simulate, args: ['--history', '--seeds', (24 / slowness).to_string(), '--steps', '8000'], suite: ['sim', 'slow'], timeout: 240)
test('sim stories with a standby', simulate, args: ['--standby', '--seeds', (24 / slowness).to_string(), '--steps', '8000'], suite: ['sim', 'slow'], timeout: 240)
test('sim replayed stories', simulate, args: ['--replay', '--seeds', '5', '--steps', '8000'], suite: ['sim', 'slow'], timeout: 120)
# A copy that was surplus before a restore hands over after it.
test('sim handover across a restore', simulate, args: ['--seed', '803350300', '--steps', '8000'], suite: 'sim', timeout: 120)
# Rare stories that the checks must accept.
foreach title, arguments : {
  'a successor fails while its old machine leaves': ['--seed', '700184'],
  'a late renewal prolongs the lease of a former ID': ['--seed', '803350236', '--steps', '8000'],
  'a surplus copy stays for one that is tied to it': ['--seed', '10000000000092', '--steps', '8000'],
}
  test('sim story, ' + title, simulate, args: arguments, suite: 'sim', timeout: 120)
endforeach

# Tests of the checks that the stories are judged by.
foreach name : ['mirror', 'checks', 'story-check']
  test('sim ' + name,
    executable('test-' + name, 'test-' + name + '.c', dependencies: unit_test, link_with: story, include_directories: root),
    suite: 'sim', env: ['CK_FORK=no'], timeout: 120)
endforeach

# The real fleetctl in a simulated cluster. ctl-http.c replaces its transport, and ctl.c what it asks of the system.
fleetctl_main = static_library('fleetctl_main', '../../fleetctl/main.c',
  c_args: ['-Dmain=fleetctl_main', '-Wno-missing-prototypes'], include_directories: root)
sim_ctl = declare_dependency(
  link_whole: static_library('sim_ctl', 'ctl.c', 'ctl-http.c', 'fiber.c', 'seeds.c', 'shop.c', 'site.c', dependencies: check, include_directories: root),
  link_with: [sim_cluster, fleetctl_main, fleetctl_parts],
  link_args: ['-Wl,--wrap=env_system,--wrap=poll,--wrap=isatty,--wrap=getenv,--wrap=tail_print_failure,--wrap=analyze_list_keys'],
  dependencies: check)

test('sim update-table',
  executable('test-update-table', 'test-update-table.c', c_args: stride, dependencies: [unit_test, sim_ctl], include_directories: root),
  suite: ['sim', 'slow', 'twice'], env: ['CK_FORK=no'], timeout: 240)

foreach name, timeout : {'deploy': 240, 'deploy-kept': 480, 'set-record': 120}
  test('sim ' + name,
    executable('test-' + name, 'test-' + name + '.c', 'deploy.c', c_args: stride, dependencies: [unit_test, sim_ctl], include_directories: root),
    suite: ['sim', 'slow', 'twice'], env: ['CK_FORK=no'], timeout: timeout)
endforeach

simulate_outages = executable('simulate-outages', 'simulate-outages.c', dependencies: sim_ctl, include_directories: root)
test('sim outage stories', simulate_outages, args: ['--seeds', (100 / slowness).to_string()], suite: ['sim', 'slow'], timeout: 240)
foreach seed, title : {
  '547': 'a crash loop fails a rollback that changes nothing',
  '907': 'a start that hangs stays among the retries',
  '911': 'a crash after a restart with the proxy is reported in time',
  '1004': 'a former owner gives no verdict',
  '1085': 'a copy that has only just started is no proof',
  '1344': 'a copy has just started on the broken machine',
  '10171': 'an unwatched start leaves the copy listed',
  '11727': 'a restart beside an update',
  '21218': 'the canary is the instance that has not passed',
  '24401': 'instances that a retry has just started go first',
  '24551': 'a start that has passed excuses no later failure',
  '26745': 'the service begins before its second proxy',
  '30430': 'an instance that was just reverted goes first',
  '40521': 'an update keeps what a restart has listed meanwhile',
  '50704': 'a copy that has just started on the broken machine is not the one that is left',
  '91000017': 'a copy that has yet to pass is not stopped while the others are down',
  '94000171': 'the revert of a proxy that has exited restarts the service beside it',
  '96100797': 'a way back that only awaits a dependent ends without the cluster',
}
  test('sim outage, ' + title, simulate_outages, args: ['--seed', seed], suite: ['sim', 'slow'], timeout: 240)
endforeach

foreach name : ['takeover', 'after-failure']
  test('sim ' + name,
    executable('test-' + name, 'test-' + name + '.c', c_args: stride, dependencies: [unit_test, sim_ctl], include_directories: root),
    suite: ['sim', 'slow', 'twice'], env: ['CK_FORK=no'], timeout: 240)
endforeach

test('sim wait-for commands',
  executable('test-wait-for-commands', 'test-wait-for-commands.c', dependencies: [unit_test, sim_ctl], include_directories: root),
  suite: 'sim', env: ['CK_FORK=no'], timeout: 120)

foreach name : ['damage', 'data', 'first-apply', 'last-read', 'pace', 'take-down', 'values']
  test('sim ' + name,
    executable('test-' + name, 'test-' + name + '.c', dependencies: [unit_test, sim_ctl], include_directories: root),
    suite: 'sim', env: ['CK_FORK=no'], timeout: 120)
endforeach

test('sim large plans',
  executable('test-large-plans', 'test-large-plans.c', dependencies: [unit_test, sim_ctl], include_directories: root),
  suite: ['sim', 'slow'], env: ['CK_FORK=no'], timeout: 240)

# Plays stories of updates; see `simulate-updates --help`.
simulate_updates = executable('simulate-updates', 'simulate-updates.c', 'update-story.c', 'update-check.c',
  dependencies: sim_ctl, include_directories: root)
test('sim update stories', simulate_updates, args: ['--seeds', (200 / slowness).to_string()], suite: ['sim', 'slow'], timeout: 240)
foreach fault, seed : {
  'an apply reads its folder again': '8621',
  'an instance fails beside the canaries': '459697201',
  'two commands begin the update of a global unit': '459696702',
  'a global copy has recovered before the revert': '459701135',
  'the former content of a global unit had ended': '459700843',
  'a machine returns during the update of a global unit': '459701417',
  'a restarted copy fails with other content': '459704553',
  'a new unit fails while others start': '501059021',
  'no machine has reported a new global unit yet': '501061121',
  'another apply runs the job meanwhile': '501064827',
  'a reverted replica fails while others are reverted': '1397200550',
  'a machine has not reported the update by another apply': '1397197710',
  'a job succeeds after its deadline': '7976',
  'a job is between two machines': '90283819',
  'another apply launches what was loaded': '90286993',
  'a reverted replica ends while others are reverted': '90281106',
  'a replica has found a machine before the revert': '537284798',
  'a machine is lost while canaries are taken back': '537285159',
  'a socket\'s service fails without a healthy period': '39299043',
  'an instance beside the canaries is starting': '39301259',
  'an instance that a rollback leaves alone fails': '1333029259',
  'another apply has taken a replica down': '1333032857',
  'a canary that was taken back ends': '1673702327',
  'a revert is due while a job runs': '1052288965',
  'a move is taken back to a machine that is cut off': '21140759',
  'a socket\'s service fails after its revert': '475940015',
  'the former content fails before new canaries': '475945086',
  'fleetd ends between the claim of a job and its start': '406911667',
}
  test('sim update story, ' + fault, simulate_updates, args: ['--seed', seed], suite: 'sim')
endforeach

simulate_releases = executable('simulate-releases', 'simulate-releases.c', 'release-members.c', dependencies: sim_ctl, include_directories: root)
test('sim release stories', simulate_releases, args: ['--seeds', (150 / slowness).to_string()], suite: ['sim', 'slow'], timeout: 240)
foreach fault, seed : {
  'a job has failed since a release that was rolled back': '3244936549',
  'the successor in an interrupted swap gives up its port': '3244937355',
  'a rollback takes over after the last heartbeat of an apply': '3604986842',
  'the second plan of an update has another swap': '1577146771',
}
  test('sim release story, ' + fault, simulate_releases, args: ['--seed', seed], suite: 'sim')
endforeach

# What a cluster writes in a few scenes, line by line. It must be the same with both compilers.
test('sim transcripts',
  executable('transcripts', 'transcripts.c', 'transcript-scenes.c', '../unit/expected.c', dependencies: unit_test, link_with: sim_cluster, include_directories: root),
  args: files('transcripts.txt'), suite: ['sim', 'twice'], env: ['CK_FORK=no'])

# For tests/bench/hollow; is no test.
executable('bench-hollow-machines', '../bench/hollow-machines.c', link_with: [fakes, agent, engine, etcd], include_directories: root)

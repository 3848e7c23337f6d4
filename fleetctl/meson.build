ui_page = custom_target(input: ['ui/page.html', 'ui/page.css', 'ui/page.js', 'ui/parts.js', 'ui/timeline.js'], output: 'ui-page.c',
  command: [find_program('ui/embed'), '@INPUT@'], capture: true)

exec_script = custom_target(input: 'commands/exec.sh', output: 'exec-script.c', command: [find_program('ui/embed'), '@INPUT@'], capture: true)

# verify makes services with the code of fleet-quadlet, also where the daemon is not built.
generation = static_library('generation', '../programs/quadlet/adapt.c', '../programs/quadlet/files.c', '../programs/quadlet/generate.c', '../machine/podman.c',
  '../programs/quadlet/names.c', '../programs/quadlet/secrets.c', '../lib/host/files/drop-in.c', '../lib/host/files/secret-files.c',
  '../programs/quadlet/task.c', '../programs/quadlet/tidy.c', '../lib/host/files/generated.c',
  c_args: ['-DFLEET_QUADLET="@0@"'.format(guard_dir / 'fleet-quadlet'), '-DFLEET_ENV="@0@"'.format(guard_dir / 'fleet-env')],
  include_directories: root, link_with: [unit, base])

# Everything but main(), so that unit tests link what the program links.
fleetctl_parts = static_library('fleetctl-parts',
  'alloc/alloc.c', 'cli.c', 'commands.c',
  'options/flags.c', 'options/settings.c', 'options/suggest.c',
  'print/label.c', 'print/progress.c', 'print/table.c', 'print/text.c',
  'client/api.c', 'client/http/endpoint.c', 'client/http/http.c', 'client/http/explain.c', 'client/http/tls.c',
  'client/events.c', 'client/lists.c', 'client/machines.c', 'client/operations.c', 'client/deadline.c', 'client/logs.c', 'client/wait.c',
  'client/history.c', 'live/news-history.c', 'options/time.c',
  'commands/backup.c',
  'client/http/post.c', 'client/secrets.c', 'client/selection.c', 'client/sets.c',
  'client/access.c', 'client/login.c', 'client/login-refresh.c', 'print/date.c',
  'commands/access/login.c', 'commands/access/people.c', 'commands/machines/remove.c',
  'ssh/argv.c', 'ssh/ask.c', 'ssh/child.c', 'ssh/scratch.c', 'ssh/ssh.c', 'ssh/unix-socket.c',
  'folder/beside.c', 'folder/drop-ins.c', 'folder/env-file.c', 'folder/faults.c', 'folder/folder.c', 'folder/instances.c',
  'folder/checkout.c', 'folder/set.c', 'folder/source.c', 'folder/tree.c', 'folder/variables.c',
  'units/analyze.c', 'units/args.c', 'units/check.c', 'units/expand.c', 'units/filter.c', 'units/former.c', 'units/found.c',
  'units/offer.c', 'units/plan.c', 'units/remove.c', 'units/service-name.c', 'units/services.c',
  'units/wait.c',
  'remote/entry-format.c', 'remote/fan.c', 'remote/former.c', 'remote/journals.c', 'remote/place.c', 'remote/remote.c', 'remote/tail.c', 'remote/way.c',
  'export/disk.c', 'export/set.c', 'export/unit.c', 'commands/export.c',
  'predict/predict.c', 'predict/simulation.c',
  'plan/apart.c', 'plan/changes.c', 'plan/contents.c', 'plan/difference.c', 'plan/domains.c', 'plan/forecast.c',
  'plan/intent.c', 'plan/linked.c', 'plan/plan-file.c', 'plan/scaled.c', 'plan/scope.c', 'plan/show.c',
  'plan/values.c', 'plan/wait-for.c',
  'release/deployment.c', 'release/log.c', 'release/rollback-set.c', 'release/rollback-units.c', 'release/set-log.c', 'release/versions.c',
  'update/carry-out.c', 'update/description.c', 'update/secret.c', 'update/update.c',
  'commands/deploy.c', 'commands/resume-update.c', 'commands/exec.c', exec_script,
  'rollout/await.c', 'rollout/change.c', 'rollout/copies.c', 'rollout/dependencies.c', 'rollout/global.c', 'rollout/graph.c', 'rollout/interrupt.c', 'rollout/make.c', 'rollout/newer.c', 'rollout/observe.c',
  'rollout/resume.c', 'rollout/rollout.c', 'rollout/room.c', 'rollout/run.c', 'rollout/send.c', 'rollout/snapshot.c', 'rollout/step.c', 'rollout/summary.c', 'rollout/trace.c', 'rollout/unwatched.c',
  'maintenance/maintenance.c', 'maintenance/moves.c', 'maintenance/quorum.c', 'maintenance/reboot.c', 'maintenance/healthy.c',
  'live/applications.c', 'live/feed.c', 'live/live.c', 'live/news.c', 'live/overview.c', 'live/picture.c', 'live/verdict.c',
  'top/act.c', 'top/frame.c', 'top/terminal.c', 'top/view.c',
  'ui/data.c', 'ui/gate.c', 'ui/site.c', ui_page,
  'why/lines.c', 'why/machine.c', 'why/unit.c', 'why/why.c', 'commands/why.c',
  'commands/machines/drain.c', 'commands/machines/reboot.c',
  'commands/apply.c', 'commands/bring-up.c', 'commands/doctor.c', 'commands/machines/evict.c', 'commands/fd-forward.c', 'commands/help.c',
  'commands/list/list-machines.c', 'commands/list/list-unit-files.c', 'commands/list/list-units.c', 'commands/list/listing.c',
  'commands/list/list-services.c', 'commands/list/list-timers.c',
  'commands/list/list-endpoints.c', 'commands/events.c', 'commands/contents.c', 'commands/top.c', 'commands/ui.c',
  'commands/restart.c', 'commands/rollback.c', 'commands/ssh.c', 'commands/status.c',
  'commands/scale.c', 'commands/secret.c', 'commands/secrets-key.c', 'commands/take-down.c', 'commands/verify.c',
  c_args: '-DFLEET_ADMIN="@0@"'.format(guard_dir / 'fleet-admin'),
  include_directories: root, link_with: [http, placement, generation, backup, pki], dependencies: libcurl)

fleetctl = executable('fleetctl', 'main.c', include_directories: root,
  link_with: [fleetctl_parts, model, unit, base], dependencies: [libcurl, jansson], install: true)

ui_page = custom_target(input: ['ui/page.html', 'ui/page.css', 'ui/page.js'], output: 'ui-page.c',
  command: [find_program('ui/embed'), '@INPUT@'], capture: true)

# verify makes services with the code of fleet-quadlet, also where the daemon is not built.
generation = static_library('generation', '../fleetd/quadlet/adapt.c', '../fleetd/quadlet/files.c', '../fleetd/quadlet/generate.c', '../fleetd/quadlet/podman.c',
  '../fleetd/quadlet/names.c', '../fleetd/quadlet/secrets.c', '../lib/host/files/drop-in.c', '../lib/host/files/secret-files.c',
  '../fleetd/quadlet/task.c', '../fleetd/quadlet/tidy.c', '../lib/host/files/generated.c',
  c_args: ['-DFLEET_QUADLET="@0@"'.format(guard_dir / 'fleet-quadlet'), '-DFLEET_ENV="@0@"'.format(guard_dir / 'fleet-env')],
  include_directories: root, link_with: [unit, base])

# Everything but main(), so that unit tests link what the program links.
fleetctl_parts = static_library('fleetctl-parts',
  'cli.c', 'commands.c', 'help.c',
  'options/flags.c', 'options/settings.c', 'options/suggest.c',
  'print/label.c', 'print/progress.c', 'print/table.c', 'print/text.c',
  'client/api.c', 'client/attached.c', 'client/endpoint.c', 'client/http-curl.c', 'client/http-explain.c', 'client/http-sender.c', 'client/http-tls.c',
  'client/events.c', 'client/lines.c', 'client/lists.c', 'client/local.c', 'client/machines.c', 'client/sort.c', 'client/operations.c', 'client/deadline.c', 'client/logs.c', 'client/wait.c',
  'client/backup.c', 'commands/backup.c',
  'client/announced.c', 'client/crl.c', 'client/secrets.c', 'client/sets.c',
  'client/access.c', 'client/login.c', 'client/login-refresh.c', 'print/date.c',
  'commands/access.c', 'commands/clusters.c', 'commands/login.c', 'commands/people.c', 'commands/remove.c', 'commands/tokens.c',
  'ssh/argv.c', 'ssh/ask.c', 'ssh/child.c', 'ssh/escaper.c', 'ssh/scratch.c', 'ssh/ssh.c', 'ssh/unix-socket.c', 'ssh/user.c',
  'folder/attached.c', 'folder/beside.c', 'folder/drop-ins.c', 'folder/faults.c', 'folder/folder.c', 'folder/instances.c', 'folder/names.c',
  'folder/checkout.c', 'folder/set.c', 'folder/source.c', 'folder/states.c', 'folder/tree.c', 'folder/tree-check.c',
  'units/analyze.c', 'units/args.c', 'units/check.c', 'units/expand.c', 'units/filter.c', 'units/former.c', 'units/found.c',
  'units/offer.c', 'units/plan.c', 'units/remove.c', 'units/resolve.c', 'units/services.c',
  'units/take-down.c', 'units/wait.c',
  'remote/entry-format.c', 'remote/fan.c', 'remote/journals.c', 'remote/merge.c', 'remote/place.c', 'remote/remote.c', 'remote/tail.c', 'remote/way.c',
  'export/disk.c', 'export/paths.c', 'export/set.c', 'export/unit.c', 'commands/export.c',
  'predict/predict.c', 'predict/simulation.c',
  'apply/changes.c', 'apply/difference.c', 'apply/intent.c', 'apply/plan-file.c',
  'apply/plan-json.c', 'apply/scaled.c', 'apply/show.c', 'apply/versions.c', 'apply/wait-for.c',
  'apply/apart.c', 'apply/canary.c', 'apply/forecast.c', 'apply/secret-update.c', 'apply/set-log.c',
  'rollout/await.c', 'rollout/change.c', 'rollout/copies.c', 'rollout/global.c', 'rollout/make.c', 'rollout/names.c', 'rollout/observe.c',
  'rollout/policy.c', 'rollout/rollout.c', 'rollout/run.c', 'rollout/send.c', 'rollout/snapshot.c', 'rollout/step.c', 'rollout/summary.c',
  'maintenance/maintenance.c', 'maintenance/moves.c', 'maintenance/quorum.c', 'maintenance/reboot.c', 'maintenance/healthy.c',
  'live/feed.c', 'live/live.c', 'live/news.c', 'live/overview.c', 'live/picture.c', 'live/verdict.c',
  'top/frame.c', 'top/terminal.c', 'top/view.c',
  'ui/data.c', 'ui/gate.c', 'ui/site.c', ui_page,
  'commands/drain.c', 'commands/rebalance.c', 'commands/reboot.c', 'commands/undrain.c',
  'commands/apply.c', 'commands/bring-up.c', 'commands/cat.c', 'commands/destroy.c', 'commands/doctor.c', 'commands/evict.c', 'commands/fd-forward.c', 'commands/help.c',
  'commands/journal.c', 'commands/list-machines.c', 'commands/list-unit-files.c', 'commands/list-units.c', 'commands/listing.c',
  'commands/list-endpoints.c', 'commands/diff.c', 'commands/events.c', 'commands/history.c', 'commands/top.c', 'commands/ui.c',
  'commands/load.c', 'commands/plan.c', 'commands/restart.c', 'commands/rollback.c', 'commands/ssh.c', 'commands/ssh-all.c', 'commands/start.c', 'commands/status.c', 'commands/status-json.c',
  'commands/scale.c', 'commands/secret.c', 'commands/secrets-key.c', 'commands/stop.c', 'commands/submit.c', 'commands/unload.c', 'commands/verify.c', 'commands/verify-folder.c', 'commands/version.c',
  include_directories: root, link_with: [http, placement, generation, backup, pki], dependencies: libcurl)

fleetctl = executable('fleetctl', 'main.c', include_directories: root,
  link_with: [fleetctl_parts, model, unit, base], dependencies: [libcurl, jansson], install: true)

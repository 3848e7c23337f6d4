# For speed, not size: only the leader has these pages in memory.
engine_options = get_option('optimization') == 's' ? ['optimization=2'] : []

# What decides where units run. It does no I/O, and fleetctl predicts placement with it.
placement = static_library('placement', [
    'schedule/activation-pairs.c',
    'schedule/candidates.c',
    'schedule/fit.c',
    'schedule/group.c',
    'schedule/layout.c',
    'schedule/placement.c',
    'schedule/ranking.c',
    'schedule/reasons.c',
    'schedule/switched-data.c',
    'schedule/start-first.c',
    'view/cluster-apply.c',
    'view/cluster-data.c',
    'view/cluster-wanted.c',
    'view/cluster.c',
    'view/data-affinity.c',
    'view/data-record.c',
    'view/data-rename.c',
    'view/memory.c',
    'view/records.c',
  ],
  override_options: engine_options,
  link_with: [base, unit, model],
  include_directories: root)

if not get_option('daemon')
  subdir_done()
endif

engine = static_library('engine', [
    'catch-up.c',
    'election.c',
    'engine.c',
    'follow.c',
    'reread.c',
    'set-index.c',
    'standby.c',
    'turn.c',
    'drain/balance.c',
    'drain/moves.c',
    'drain/operation-step.c',
    'drain/operations.c',
    'failure/eviction-pause.c',
    'failure/eviction-rule.c',
    'failure/failover.c',
    'failure/lease-probe.c',
    'failure/locks.c',
    'failure/missing-machines.c',
    'failure/takeover.c',
    'failure/ttl-choice.c',
    'gc/compact.c',
    'gc/stopped-copies.c',
    'gc/unused-blobs.c',
    'gc/unused-files.c',
    'gc/unused-secrets.c',
    'history/batches.c',
    'history/entries.c',
    'history/recorder.c',
    'view/cluster-refresh.c',
    'view/commit.c',
    'view/long-list.c',
  ],
  override_options: engine_options,
  link_with: [placement, base, loop, unit, model, store, registry],
  include_directories: root)

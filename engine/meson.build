engine = static_library('engine', 'brake.c', 'candidates.c', 'catch-up.c', 'census.c', 'cluster.c', 'cluster-apply.c', 'cluster-present.c', 'cluster-wishes.c', 'commit.c', 'election.c', 'engine.c', 'evict.c', 'failover.c', 'fit.c', 'gone.c', 'holds.c', 'home.c', 'kept.c', 'layout.c', 'left.c', 'placement.c', 'pulse.c', 'ranking.c', 'roll.c', 'sweep.c', 'why.c',
  'balance.c', 'movable.c', 'moves.c', 'order.c', 'orders.c', 'room.c', 'target.c',
  # For speed, not size: only the leader has these pages in memory.
  override_options: get_option('optimization') == 's' ? ['optimization=2'] : [],
  link_with: [base, loop, unit, model, store, registry],
  include_directories: root)

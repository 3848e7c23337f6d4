model = static_library('model', 'entity-checkup.c', 'entity-event.c', 'entity-metadata.c', 'entity-page.c', 'entity-state.c', 'entity-unit.c', 'entity-versions.c', 'entity-wait.c', 'dump.c', 'job-state.c',
  'json-in.c', 'json-out.c', 'json-plain.c', 'metadata.c', 'record-brake.c', 'record-checkup.c', 'record-cluster.c', 'record-job.c', 'record-move.c', 'record-reboot.c', 'record-schedule.c', 'record-unit.c', 'record-versions.c',
  'journal-entry.c', 'readout.c', 'record-tries.c', 'refusals.c', 'restarts.c', 'usage.c',
  'record-order.c', 'record-set.c', 'health.c', 'level.c',
  dependencies: jansson, include_directories: root)

# SPDX-License-Identifier: Apache-2.0
# For `promtool test rules`: ten good minutes raise no alert of units/examples/monitoring, and ten bad ones raise all.
rule_files: [../../units/examples/monitoring/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="fleet"}', values: 1x10 0x10}
      - {series: fleet_ready, values: 1x10 0x10}
      - {series: 'fleet_service_wanted_copies{service="db.service",set="shop"}', values: 1x20}
      - {series: 'fleet_service_healthy_copies{service="db.service",set="shop"}', values: 1x10 0x10}
      - {series: 'fleet_service_wanted_copies{service="stopped.service"}', values: 0x20}
      - {series: 'fleet_service_healthy_copies{service="stopped.service"}', values: 0x20}
      - {series: fleet_unit_failed, values: _x11 1x10}
      - {series: fleet_unit_ended, values: _x11 1x10}
      - {series: fleet_unit_restarts_total, values: 9x10 9+1x10}
      - {series: fleet_heartbeat_age_seconds, values: 5x10 11x10}
      - {series: fleet_heartbeat_ttl_seconds, values: 15x20}
      - {series: fleet_certificate_left_seconds, values: 1300000x10 1200000x10}
      - {series: fleet_engine_leading, values: 1x20}
      - {series: 'fleet_engine_leading{job="fleet-2"}', values: 1x10 0x10}
      - {series: fleet_engine_unplaced_units, values: 0x10 1x10}
      - {series: fleet_engine_data_backups_failed, values: 0x20}
      - {series: fleet_engine_data_backups_overdue, values: 0x10 1x10}
      - {series: fleet_engine_data_check_failed, values: 0x10 1x10}
      - {series: fleet_engine_evictions_held, values: 0x10 1x10}
      - {series: fleet_entry_faults, values: 0x10 1x10}
      - {series: fleet_store_full, values: 0x10 1x10}
      - {series: fleet_store_size_bytes, values: 79x10 80x10}
      - {series: fleet_store_quota_bytes, values: 100x20}
      - {series: 'fleet_store_size_bytes{job="built-in"}', values: 79x20}
      - {series: 'fleet_store_quota_bytes{job="built-in"}', values: 0x20}
      - {series: fleet_store_disk_free_bytes, values: 21x10 20x10}
      - {series: fleet_store_disk_size_bytes, values: 100x20}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 10m, exp_samples: []}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 20m, exp_samples: [{labels: '{}', value: 17}]}

# Alert rules for Prometheus. docs/reference/metrics.md describes the series.
groups:
  - name: fleet
    rules:
      # Without the instance, so that a new leader does not begin the alert again.
      - alert: FleetServiceDown
        expr: max by (job, set, service) (fleet_service_healthy_copies) == 0 and max by (job, set, service) (fleet_service_wanted_copies) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.service }}{{ with $labels.set }} of the set {{ . }}{{ end }} has no healthy copy'
          description: 'fleetctl doctor says why, and what to do.'

      - alert: FleetUnitFailed
        expr: fleet_unit_failed == 1
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.unit }} has failed on {{ $labels.instance }}'
          description: 'fleetctl journal {{ $labels.unit }} says why; fleetctl start starts it again.'

      - alert: FleetUnitEnded
        expr: fleet_unit_ended == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.unit }} no longer runs on {{ $labels.instance }}'
          description: 'It ended by itself, or somebody stopped it there. Use fleetctl start or stop; a job should have Type=oneshot.'

      - alert: FleetUnitKeepsRestarting
        expr: increase(fleet_unit_restarts_total[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: 'systemd starts {{ $labels.unit }} again and again on {{ $labels.instance }}'
          description: 'fleetctl journal {{ $labels.unit }} says why.'

      - alert: FleetDataBackupsMissing
        expr: fleet_engine_data_backups_failed + fleet_engine_data_backups_overdue > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'the backups of {{ $value }} units have failed or are overdue'
          description: 'fleetctl doctor names them, with the reasons.'

      - alert: FleetDataRepositoryDamaged
        expr: fleet_engine_data_check_failed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'the check of the repository of backups has failed'
          description: 'fleetctl doctor has the reason.'

      - alert: FleetUnitsUnplaced
        expr: fleet_engine_unplaced_units > 0 and fleet_engine_leading == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} units fit on no machine'
          description: 'fleetctl doctor names them, with the reasons.'

      - alert: FleetMachineDown
        expr: up{job=~"fleet.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'fleetd on {{ $labels.instance }} does not answer'
          description: 'fleetctl top shows whether its units run elsewhere.'

      - alert: FleetMachineNotReady
        expr: fleet_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} cannot do its work in the cluster'
          description: 'http://{{ $labels.instance }}/readyz says why.'

      - alert: FleetHeartbeatLate
        expr: max_over_time(fleet_heartbeat_age_seconds[5m]) > fleet_heartbeat_ttl_seconds * 2 / 3
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has missed a heartbeat'
          description: 'The store or the network is slow. After agent_ttl without one, its units move.'

      - alert: FleetNoLeader
        expr: sum by (job) (fleet_engine_leading) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'No machine leads {{ $labels.job }}, so no unit is placed'
          description: 'fleetctl doctor says what to do.'

      - alert: FleetTooManyMachinesLost
        expr: fleet_engine_evictions_held == 1 and fleet_engine_leading == 1
        labels: {severity: critical}
        annotations:
          summary: 'So many machines vanished at once that their units are not moved'
          description: 'Repair the network, or give the machines up with fleetctl evict.'

      - alert: FleetStoreFull
        expr: max by (job) (fleet_store_full) == 1
        labels: {severity: critical}
        annotations:
          summary: 'The store of {{ $labels.job }} is full, so nothing is placed or reported'
          description: 'fleetctl doctor says what to do.'

      - alert: FleetStoreNearQuota
        expr: max by (job) (fleet_store_size_bytes / (fleet_store_quota_bytes > 0)) >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The etcd of {{ $labels.job }} uses {{ $value | humanizePercentage }} of its quota'
          description: 'Compact and defragment it, and set --auto-compaction-retention.'

      - alert: FleetStoreDiskLow
        expr: fleet_store_disk_free_bytes / (fleet_store_disk_size_bytes > 0) <= 0.2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The disk of the built-in store on {{ $labels.instance }} has {{ $value | humanizePercentage }} free'
          description: 'Free some space on the file system of /var/lib/fleet.'

      - alert: FleetCertificateExpires
        expr: fleet_certificate_left_seconds / 86400 < 14
        labels: {severity: warning}
        annotations:
          summary: 'The {{ $labels.key }} of {{ $labels.instance }} has {{ printf "%.0f" $value }} days left'
          description: 'Renew it: see fleet-certs --help.'

      # Also a certificate that expires, or is not renewed. An order takes less than these five minutes.
      - alert: FleetEntryFault
        expr: fleet_entry_faults > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The entry on {{ $labels.instance }} has {{ $value }} faults'
          description: 'fleetctl doctor names them.'

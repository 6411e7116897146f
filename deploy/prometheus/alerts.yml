# Alert rules for akt nodes. docs/metrics.md says what to check; adjust the thresholds to your load.
groups:
  - name: akt
    rules:
      - alert: AktMemberSuspected
        expr: akt_cluster_members{status="suspected"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A cluster member is not responding
      - alert: AktMemberDown
        expr: increase(akt_cluster_member_events_total{event="down"}[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: A cluster member was declared down
      - alert: AktVoterMissing
        expr: akt_cluster_missing_voters > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The control log is missing a voter
      - alert: AktDataDirFailed
        expr: akt_cluster_data_dir_failed > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: A node cannot write to its data directory
      - alert: AktNodeLostOwnership
        expr: increase(akt_cluster_leases_lost_total[10m]) > 0 or increase(akt_grain_fences_total[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: A node stopped its grains after a pause or a partition
      - alert: AktNodeNotReady
        expr: akt_node_not_ready{reason!="draining"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: A node cannot reach other members or the store
      - alert: AktStoreErrors
        expr: rate(akt_store_errors_total{operation!="conflict"}[2m]) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Durable actors cannot load or commit their state
      - alert: AktOverloaded
        expr: rate(akt_admission_refusals_total[2m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Durable grains are refusing calls that cannot meet their deadline
      - alert: AktAdmissionSlow
        expr: histogram_quantile(0.5, rate(akt_admission_delay_seconds_bucket[2m])) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Durable grains wait over a second for a saturated store
      - alert: AktDurableCallsFailing
        expr: increase(akt_durable_call_errors_total[20m]) > 0 or increase(akt_durable_calls_postponed_total[20m]) > 0
        labels: { severity: warning }
        annotations:
          summary: Reminders or durable sends are failing
      - alert: AktDurableCallsOverdue
        expr: akt_durable_call_wait_seconds > 600
        labels: { severity: warning }
        annotations:
          summary: A reminder or durable send is long overdue
      - alert: AktTasksFailing
        expr: akt_tasks_failing > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Durable tasks keep failing or crashing their nodes
      - alert: AktTaskFailed
        expr: increase(akt_tasks_failed_total[20m]) > 0
        labels: { severity: warning }
        annotations:
          summary: A durable task was given up
      - alert: AktTasksWaiting
        expr: akt_task_wait_seconds > 600
        labels: { severity: warning }
        annotations:
          summary: A durable task has waited over 10 minutes for capacity
      - alert: AktSagaSuspended
        expr: akt_sagas_suspended > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A saga is suspended and needs an operator
      - alert: AktStoreRestored
        expr: increase(akt_store_errors_total{operation="restore"}[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: The store went back in time and lost committed changes
      - alert: AktStoreShared
        expr: akt_store_shared_kinds > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Another cluster hosts the same durable kinds on this store
      - alert: AktProjectionStuck
        expr: akt_projection_failing_slices > 0 or akt_projection_halted > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A projection is stuck at a failing event or has halted
      - alert: AktProjectionStalled
        expr: akt_projection_stalled_slices > 0 and akt_projection_failing_slices == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A projection has unread events but makes no progress
      - alert: AktMemoryPressure
        expr: akt_grain_memory_pressure > 1.15
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Evicting grains does not keep a node's memory down
      - alert: AktRestartLoop
        expr: rate(akt_actor_restarts_total[5m]) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Actors keep restarting
      - alert: AktMailboxBacklog
        expr: akt_mailbox_max_messages > 1000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: An actor is not keeping up with its messages
      - alert: AktDeadLetters
        expr: rate(akt_dead_letters_total[5m]) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Messages are not reaching their handlers
      - alert: AktWorkerBlocked
        expr: increase(akt_workers_blocked_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: A handler blocked a worker

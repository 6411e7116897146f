# Run with `promtool test rules alerts_test.yml`. Each alert must fire for one node and not for the other.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'akt_cluster_members{status="suspected",instance="faulty"}', values: 1x20 }
      - { series: 'akt_cluster_members{status="suspected",instance="healthy"}', values: 0x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktMemberSuspected
        exp_alerts:
          - exp_labels: { status: suspected, instance: faulty, severity: warning }
            exp_annotations: { summary: A cluster member is not responding }
  - interval: 1m
    input_series:
      - { series: 'akt_cluster_member_events_total{event="down",instance="faulty"}', values: 0x10 1x10 }
      - { series: 'akt_cluster_member_events_total{event="down",instance="healthy"}', values: 1x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktMemberDown
        exp_alerts:
          - exp_labels: { event: down, instance: faulty, severity: warning }
            exp_annotations: { summary: A cluster member was declared down }
  - interval: 1m
    input_series:
      - { series: 'akt_grain_memory_pressure{instance="faulty"}', values: 1.2x20 }
      - { series: 'akt_grain_memory_pressure{instance="healthy"}', values: 1.03x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktMemoryPressure
        exp_alerts:
          - exp_labels: { instance: faulty, severity: warning }
            exp_annotations: { summary: Evicting grains does not keep a node's memory down }
  - interval: 1m
    input_series:
      - { series: 'akt_cluster_missing_voters{instance="faulty"}', values: 1x20 }
      - { series: 'akt_cluster_missing_voters{instance="healthy"}', values: 0x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktVoterMissing
        exp_alerts:
          - exp_labels: { instance: faulty, severity: warning }
            exp_annotations: { summary: The control log is missing a voter }
  - interval: 1m
    input_series:
      - { series: 'akt_cluster_data_dir_failed{instance="faulty"}', values: 1x20 }
      - { series: 'akt_cluster_data_dir_failed{instance="healthy"}', values: 0x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktDataDirFailed
        exp_alerts:
          - exp_labels: { instance: faulty, severity: critical }
            exp_annotations: { summary: A node cannot write to its data directory }
  - interval: 1m
    input_series:
      - { series: 'akt_cluster_leases_lost_total{instance="faulty"}', values: 0x10 1x10 }
      - { series: 'akt_cluster_leases_lost_total{instance="healthy"}', values: 1x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktNodeLostOwnership
        exp_alerts:
          - exp_labels: { instance: faulty, severity: critical }
            exp_annotations: { summary: A node stopped its grains after a pause or a partition }
  - interval: 1m
    input_series:
      - { series: 'akt_store_errors_total{operation="write",instance="faulty"}', values: 0+1x20 }
      - { series: 'akt_store_errors_total{operation="write",instance="healthy"}', values: 5x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktStoreErrors
        exp_alerts:
          - exp_labels: { operation: write, instance: faulty, severity: critical }
            exp_annotations: { summary: Durable actors cannot load or commit their state }
  - interval: 1m
    input_series:
      - { series: 'akt_projection_failing_slices{projection="balances",instance="faulty"}', values: 1x20 }
      - { series: 'akt_projection_failing_slices{projection="balances",instance="healthy"}', values: 1 0x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktProjectionStuck
        exp_alerts:
          - exp_labels: { projection: balances, instance: faulty, severity: warning }
            exp_annotations: { summary: A projection is stuck at a failing event or has halted }
  - interval: 1m
    input_series:
      - { series: 'akt_projection_halted{projection="balances",instance="faulty"}', values: 1x20 }
      - { series: 'akt_projection_failing_slices{projection="balances",instance="faulty"}', values: 0x20 }
      - { series: 'akt_projection_halted{projection="balances",instance="healthy"}', values: 1 0x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktProjectionStuck
        exp_alerts:
          - exp_labels: { projection: balances, instance: faulty, severity: warning }
            exp_annotations: { summary: A projection is stuck at a failing event or has halted }
  - interval: 1m
    input_series:
      - { series: 'akt_projection_stalled_slices{projection="balances",instance="faulty"}', values: 1x20 }
      - { series: 'akt_projection_failing_slices{projection="balances",instance="faulty"}', values: 0x20 }
      - { series: 'akt_projection_stalled_slices{projection="balances",instance="healthy"}', values: 1 0x20 }
      - { series: 'akt_projection_failing_slices{projection="balances",instance="healthy"}', values: 0x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktProjectionStalled
        exp_alerts:
          - exp_labels: { projection: balances, instance: faulty, severity: warning }
            exp_annotations: { summary: A projection has unread events but makes no progress }
  - interval: 1m
    input_series:
      - { series: 'akt_actor_restarts_total{kind="Cart",instance="faulty"}', values: 0+60x20 }
      - { series: 'akt_actor_restarts_total{kind="Cart",instance="healthy"}', values: 0+1x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktRestartLoop
        exp_alerts:
          - exp_labels: { kind: Cart, instance: faulty, severity: warning }
            exp_annotations: { summary: Actors keep restarting }
  - interval: 1m
    input_series:
      - { series: 'akt_mailbox_max_messages{kind="Cart",instance="faulty"}', values: 5000x20 }
      - { series: 'akt_mailbox_max_messages{kind="Cart",instance="healthy"}', values: 10x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktMailboxBacklog
        exp_alerts:
          - exp_labels: { kind: Cart, instance: faulty, severity: warning }
            exp_annotations: { summary: An actor is not keeping up with its messages }
  - interval: 1m
    input_series:
      - { series: 'akt_dead_letters_total{reason="stopped",instance="faulty"}', values: 0+600x20 }
      - { series: 'akt_dead_letters_total{reason="stopped",instance="healthy"}', values: 0+1x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktDeadLetters
        exp_alerts:
          - exp_labels: { reason: stopped, instance: faulty, severity: warning }
            exp_annotations: { summary: Messages are not reaching their handlers }
  - interval: 1m
    input_series:
      - { series: 'akt_workers_blocked_total{instance="faulty"}', values: 0x10 1x10 }
      - { series: 'akt_workers_blocked_total{instance="healthy"}', values: 1x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktWorkerBlocked
        exp_alerts:
          - exp_labels: { instance: faulty, severity: warning }
            exp_annotations: { summary: A handler blocked a worker }
  - interval: 1m
    input_series:
      - { series: 'akt_node_not_ready{reason="withdrawn",instance="faulty"}', values: 1x20 }
      - { series: 'akt_node_not_ready{reason="draining",instance="healthy"}', values: 1x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktNodeNotReady
        exp_alerts:
          - exp_labels: { reason: withdrawn, instance: faulty, severity: critical }
            exp_annotations: { summary: A node cannot reach other members or the store }
  - interval: 1m
    input_series:
      - { series: 'akt_durable_calls_postponed_total{kind="Cart",instance="faulty"}', values: 0x10 1x10 }
      - { series: 'akt_durable_call_errors_total{kind="Cart",instance="healthy"}', values: 3x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktDurableCallsFailing
        exp_alerts:
          - exp_labels: { kind: Cart, instance: faulty, severity: warning }
            exp_annotations: { summary: Reminders or durable sends are failing }
  - interval: 1m
    input_series:
      - { series: 'akt_admission_refusals_total{kind="Cart",instance="faulty"}', values: 0+100x20 }
      - { series: 'akt_admission_refusals_total{kind="Cart",instance="healthy"}', values: 500x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktOverloaded
        exp_alerts:
          - exp_labels: { kind: Cart, instance: faulty, severity: warning }
            exp_annotations: { summary: Durable grains are refusing calls that cannot meet their deadline }
  - interval: 1m
    input_series:
      - { series: 'akt_admission_delay_seconds_bucket{kind="Cart",instance="faulty",le="1"}', values: 0x20 }
      - { series: 'akt_admission_delay_seconds_bucket{kind="Cart",instance="faulty",le="10"}', values: 0+100x20 }
      - { series: 'akt_admission_delay_seconds_bucket{kind="Cart",instance="faulty",le="+Inf"}', values: 0+100x20 }
      - { series: 'akt_admission_delay_seconds_bucket{kind="Cart",instance="healthy",le="1"}', values: 0+100x20 }
      - { series: 'akt_admission_delay_seconds_bucket{kind="Cart",instance="healthy",le="+Inf"}', values: 0+100x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktAdmissionSlow
        exp_alerts:
          - exp_labels: { kind: Cart, instance: faulty, severity: warning }
            exp_annotations: { summary: Durable grains wait over a second for a saturated store }
  - interval: 1m
    input_series:
      - { series: 'akt_durable_call_wait_seconds{instance="faulty"}', values: 900x20 }
      - { series: 'akt_durable_call_wait_seconds{instance="healthy"}', values: 2x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktDurableCallsOverdue
        exp_alerts:
          - exp_labels: { instance: faulty, severity: warning }
            exp_annotations: { summary: A reminder or durable send is long overdue }
  - interval: 1m
    input_series:
      - { series: 'akt_tasks_failing{instance="faulty"}', values: 1x20 }
      - { series: 'akt_tasks_failing{instance="healthy"}', values: 0x12 1x8 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktTasksFailing
        exp_alerts:
          - exp_labels: { instance: faulty, severity: warning }
            exp_annotations: { summary: Durable tasks keep failing or crashing their nodes }
  - interval: 1m
    input_series:
      - { series: 'akt_tasks_failed_total{instance="faulty"}', values: 0x10 1x10 }
      - { series: 'akt_tasks_failed_total{instance="healthy"}', values: 3x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktTaskFailed
        exp_alerts:
          - exp_labels: { instance: faulty, severity: warning }
            exp_annotations: { summary: A durable task was given up }
  - interval: 1m
    input_series:
      - { series: 'akt_task_wait_seconds{instance="faulty"}', values: 900x20 }
      - { series: 'akt_task_wait_seconds{instance="healthy"}', values: 2x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktTasksWaiting
        exp_alerts:
          - exp_labels: { instance: faulty, severity: warning }
            exp_annotations: { summary: A durable task has waited over 10 minutes for capacity }
  - interval: 1m
    input_series:
      - { series: 'akt_sagas_suspended{instance="faulty"}', values: 1x20 }
      - { series: 'akt_sagas_suspended{instance="healthy"}', values: 0x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktSagaSuspended
        exp_alerts:
          - exp_labels: { instance: faulty, severity: warning }
            exp_annotations: { summary: A saga is suspended and needs an operator }
  - interval: 1m
    input_series:
      - { series: 'akt_store_errors_total{operation="restore",instance="faulty"}', values: 0x10 1x10 }
      - { series: 'akt_store_errors_total{operation="restore",instance="healthy"}', values: 1x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktStoreRestored
        exp_alerts:
          - exp_labels: { operation: restore, instance: faulty, severity: critical }
            exp_annotations: { summary: The store went back in time and lost committed changes }
  - interval: 1m
    input_series:
      - { series: 'akt_store_shared_kinds{instance="faulty"}', values: 1x20 }
      - { series: 'akt_store_shared_kinds{instance="healthy"}', values: 0x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: AktStoreShared
        exp_alerts:
          - exp_labels: { instance: faulty, severity: critical }
            exp_annotations: { summary: Another cluster hosts the same durable kinds on this store }

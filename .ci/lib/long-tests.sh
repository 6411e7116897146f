# shellcheck shell=bash
# The tests that `.ci/run` leaves to `.ci/full long`, because it must fit 40 minutes on two cores.

# These need no server. `.ci/run` still opens the SQLite store of each release.
LONG_TESTS=(
  ::sqlite_imports:: compat::in_flight::first_sweep_deletes
  admin::stuck::operator_ends
  datacenter::homes::burst_of_calls durable::gate::tells_to_a_stuck_actor
  deploy::killed_node_rejoins deploy::overlapping_joins deploy::paused_node_discards
  deploy::smaller_side_of_a_partition deploy::soak:: deploy::unanswered_join
  durable::busy_nodes:: durable::hang_ups::
  durable::fresh_reads::forgotten_node_that_alone durable::fresh_reads::histories_are_linearizable_under_other_faults
  durable::fresh_reads::reads_do_not_use_the_store durable::fresh_reads::second_cluster_waits
  durable::identity::each_thing_against_each_change_ durable::identity::each_thing_that_needs_a_cluster
  durable::isolation::table::admission durable::isolation::table::bulk_job durable::isolation::table::reminder_passes
  durable::lost_keys::pending_send_outlasts
  durable::model::sqlite_matches_the_model
  durable::overload::backlog_of_new_grains durable::overload::cold_restart durable::overload::spike
  saga::processes::sqlite_transfers
  durable::task_isolation::rolling_restart_counts
  grain::eviction::memory::
  simulation::consistency::checker_rejects_a_ simulation::control::rolling_voter_restart
  simulation::crashes::restarted_node_joins simulation::liveness::every_key_replies
  simulation::disk::voter_that_cannot_install simulation::partial_faults::waiting_callers
  simulation::references::each_cell_matches_the_manual
  simulation::processes::five_processes_are_linearizable
  simulation::residents::host_that_has_not_read simulation::residents::kept_grains_cost_no_writes
  simulation::start_hooks::one_of_each_after_lost_leases simulation::start_hooks::one_of_each_after_moves
  simulation::stores::members_join_and_restart_while
  simulation::stores::only_seed_restarts simulation::stores::partition_and_restarts
  simulation::stores::node_without_its_key_store_hands_over
)

# These are in `storage`. `.ci/run` still opens the PostgreSQL stores of the latest release.
LONG_POSTGRES_TESTS=(
  ::postgres_imports::
  v0_1_1::postgres:: v0_1_2::postgres:: v0_1_3::postgres:: v0_1_4::postgres:: v0_1_5_v1::postgres:: v0_1_5_v2::postgres::
  durable::fresh_reads::processes_are_linearizable_on_postgres
  durable::model::postgres_matches_the_model
  durable::locks:: durable::postgres_budget:: durable::postgres_cost:: durable::postgres_failover::
  durable::postgres_maintenance:: durable::postgres_urls::
)

# Prints the arguments that make a test binary skip the given filters.
skipping() {
  printf -- '--skip %s ' "$@"
}

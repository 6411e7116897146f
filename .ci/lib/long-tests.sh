# shellcheck shell=bash
# The tests that `.ci/run` leaves to `.ci/full long`, so that it stays well within an hour on two cores.

# These need no server. `.ci/run` still opens the SQLite store of each release.
LONG_TESTS=(
  ::sqlite_imports::
  datacenter::homes::burst_of_calls durable::gate::tells_to_a_stuck_actor
  durable::busy_nodes:: durable::hang_ups:: durable::overload::spike
  durable::model::sqlite_matches_the_model
  durable::processes::sqlite_loses_nothing_to_kills saga::processes::sqlite_transfers
  grain::eviction::memory::
  remote::processes::faults_cause_no_duplicates
  simulation::crashes::restarted_node_joins simulation::liveness::every_key_replies
  simulation::references::each_cell_matches_the_manual
  simulation::processes::five_processes_are_linearizable
  simulation::start_hooks::one_of_each_after_lost_leases simulation::start_hooks::one_of_each_after_moves
  simulation::stores::members_join_and_restart_while
  simulation::stores::only_seed_restarts simulation::stores::partition_and_restarts
  simulation::stores::node_without_its_key_store_hands_over
)

# These are in `storage`. `.ci/run` still opens the PostgreSQL stores of the latest release.
LONG_POSTGRES_TESTS=(
  ::postgres_imports::
  v0_1_1::postgres:: v0_1_2::postgres:: v0_1_3::postgres:: v0_1_4::postgres::
  durable::fresh_reads::processes_are_linearizable_on_postgres
  durable::model::postgres_matches_the_model
  durable::locks:: durable::postgres_budget:: durable::postgres_cost:: durable::postgres_failover::
  durable::postgres_maintenance:: durable::postgres_urls::
)

# Prints the arguments that make a test binary skip the given filters.
skipping() {
  printf -- '--skip %s ' "$@"
}

# shellcheck shell=bash
# The tests that `.ci/run` leaves to `.ci/full long`, so that it stays well within an hour on two cores.

# These need no server. `.ci/run` still opens the SQLite store of each release.
LONG_TESTS=(
  ::sqlite_imports::
  durable::model::sqlite_matches_the_model
  simulation::processes::five_processes_are_linearizable
  simulation::start_hooks::one_of_each_after_lost_leases
  simulation::stores::members_join_and_restart_while
  simulation::stores::node_without_its_key_store_hands_over
)

# These are in `storage`. `.ci/run` still opens the PostgreSQL stores of the latest release.
LONG_POSTGRES_TESTS=(
  ::postgres_imports::
  v0_1_1::postgres:: v0_1_2::postgres:: v0_1_3::postgres:: v0_1_4::postgres::
  durable::fresh_reads::processes_are_linearizable_on_postgres
  durable::model::postgres_matches_the_model
  durable::postgres_cost::dead_records
  durable::postgres_cost::no_plan_depends_on_the_statistics
  durable::postgres_cost::quiet_cluster
)

# Prints the arguments that make a test binary skip the given filters.
skipping() {
  printf -- '--skip %s ' "$@"
}

//! Checks that data written by the releases is still readable.
//!
//! `.ci/compat` checks the upgrade of a running cluster. The unit tests of `akt::integration::redb`
//! read `delivery-format-2.redb`, and the tests of each subsystem read the other files.

mod beacons;
mod bookings;
mod data_directory;
mod delivery_queue;
mod in_flight;
mod mailers;
mod orders;
mod queue_contents;
mod samples;
mod shelves;
mod shipments;
mod workload;

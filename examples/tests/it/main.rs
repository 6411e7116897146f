//! End-to-end tests of the example programs, in one binary so that they link once and run in
//! parallel.

mod dashboard;
mod durable;
mod flights;
mod nodes;
mod small;
mod tickets;

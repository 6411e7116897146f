//! Checks that data written by the released version is still readable.
//!
//! `.ci/compat` checks API and network compatibility.

mod delivery_queue;
mod queue_contents;

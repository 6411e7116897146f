//! Checks that data written by the released version is still readable.
//!
//! `.ci/compat` checks API and network compatibility. The unit tests of `akt::integration::redb`
//! read `delivery-format-2.redb`.

mod delivery_queue;
mod queue_contents;

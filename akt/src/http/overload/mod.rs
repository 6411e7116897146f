//! Keeps requests that cannot succeed from displacing those that can.
//!
//! [Admission control](crate::actor::admission) refuses calls by their timeouts, but an HTTP client
//! usually reveals its timeout only by hanging up. So each route learns its clients' [`patience`].
//! Refusals are not free either, and the server [paces](pacer) them.

mod pacer;
mod patience;
mod waiting;

pub(super) use self::pacer::Pacer;
pub(super) use self::waiting::{Client, ClientGuard, PendingCall, Waiting};

//! Keeps requests that cannot succeed from displacing those that can.
//!
//! [Admission control](crate::actor::admission) refuses calls by their timeouts, but an HTTP client
//! usually reveals its timeout only by hanging up. So each call has a [record](waiting) of when its
//! client left, by which the grain's node recognizes an overloaded queue.
//!
//! A call's time includes the [wait](read_delay) until the server has read its request.
//!
//! Refusals are not free either, and the server [paces](pacer) them.

mod pacer;
mod read_delay;
mod waiting;

pub(super) use self::pacer::Pacer;
pub(super) use self::read_delay::{ReadDelay, Wakeups};
pub(super) use self::waiting::{ClientGuard, PendingCall};
pub(super) use crate::actor::call::requester::Client;

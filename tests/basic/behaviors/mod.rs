//! States, stash, timers, pipes and requests.

mod attached;
mod attributes;
mod deferred;
mod exclusive;
mod in_flight;
mod ordering;
mod pending;
mod requests;
mod states;

//! Decides which of chitchat's gossip exchanges take place.
//!
//! chitchat starts an exchange with three members in each round, which is most of an idle node's
//! work. One is enough while all heartbeats are recent. Exchanges that the driver requests always
//! take place, and in a simulation only those do, because chitchat's choice cannot be seeded.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use crate::base::{is_simulated, time};

/// Exchanges that start within this time belong to one round. It is half the shortest interval.
const ROUND: Duration = Duration::from_millis(5);

#[derive(Debug, Default)]
pub(super) struct Rounds {
    /// The partners that chitchat has been given and has not contacted yet.
    pub(super) requested: VecDeque<SocketAddr>,
    pub(super) is_quiet: bool,
    last_round: Option<time::Instant>,
}

impl Rounds {
    /// Returns `true` if the exchange that chitchat is starting with `to` should take place.
    pub(super) fn admit(&mut self, to: SocketAddr) -> bool {
        if self.requested.pop_front_if(|next| *next == to).is_some() {
            return true;
        }
        let is_first = self.last_round.is_none_or(|last| last.elapsed() >= ROUND);
        if is_first {
            self.last_round = Some(time::now());
        }
        (is_first || !self.is_quiet) && !is_simulated()
    }
}

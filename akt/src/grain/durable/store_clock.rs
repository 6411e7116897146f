//! The clock of the database server, which is read rarely and extrapolated in between.

use std::sync::Arc;
use std::time::Duration;

use super::clock::{TIMEOUT, wall_time};
use crate::actor::StoreError;
use crate::base::time::{self, Anchor, Instant};
use crate::persistence::journal::Journal;
use crate::persistence::store::{bounded, unix_millis};
use crate::system::ActorSystem;

/// How long a reading is reused. It bounds the queries of a node whose clock stays wrong.
const MAX_AGE: Duration = Duration::from_secs(10);

/// The first query may be too slow only because it opens a connection.
const ATTEMPTS: usize = 2;

pub(super) struct StoreClock {
    journal: Arc<Journal>,
    may_exist: bool,
    reading: Option<Anchor>,
    stale_at: Instant,
}

impl StoreClock {
    pub(super) fn new(system: &ActorSystem) -> Self {
        Self {
            journal: Journal::of(system),
            // A time that the program has chosen differs from the store's on purpose.
            may_exist: system.wall_clock().follows_machine(),
            reading: None,
            stale_at: time::now(),
        }
    }

    /// Returns `false` once it is known that there is no clock to compare with.
    pub(super) fn may_exist(&self) -> bool {
        self.may_exist
    }

    pub(super) fn is_stale(&self) -> bool {
        self.stale_at <= time::now()
    }

    /// Returns the milliseconds since the Unix epoch, if the clock was ever read.
    pub(super) fn now(&self) -> Option<u64> {
        self.reading
            .map(|anchor| unix_millis(anchor.at(time::now())))
    }

    /// Reads the clock. If the store fails or is slow, the last reading stays.
    pub(super) async fn refresh(&mut self) -> Result<(), StoreError> {
        self.stale_at = time::now() + MAX_AGE;
        let store = Arc::clone(&self.journal.connect().await?.unencrypted);
        for _ in 0..ATTEMPTS {
            let sent = time::now();
            let shown = bounded(store.server_time()).await?;
            self.may_exist = shown.is_some();
            if time::now() <= sent + TIMEOUT {
                self.reading = shown.and_then(wall_time).map(Anchor::new);
                break;
            }
        }
        Ok(())
    }
}

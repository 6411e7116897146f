//! Lists the reminders and durable sends whose handlers returned an error.

use std::time::SystemTime;

use crate::grain::spec::kind_of;
use crate::grain::{Grain, Grains};
use crate::persistence::jobs::expiry;
use crate::persistence::journal::Journal;
use crate::persistence::store::unix_millis;
use crate::persistence::{Durable, FailedCall, StoreError};

impl Grains {
    /// Returns the first `limit` reminders and durable sends for which a grain of this kind returned
    /// `Err` at or after `since`, oldest first. They are kept for seven days. No grain is activated.
    ///
    /// # Errors
    /// Fails if the store does.
    pub async fn failed_calls<G: Grain + Durable>(
        &self,
        since: SystemTime,
        limit: usize,
    ) -> Result<Vec<FailedCall>, StoreError> {
        let journal = Journal::of(self.cluster().system());
        let calls = expiry::failed_calls(&journal, kind_of::<G>().text, unix_millis(since), limit);
        calls.await.map_err(StoreError::unwritten)
    }
}

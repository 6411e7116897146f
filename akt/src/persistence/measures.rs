//! The counters and histograms of durable actors and their store.

use crate::actor::meter::Measure;

impl Measure {
    pub(crate) const CALL_ERROR: Self = Self::new("call_error");
    pub(crate) const CALL_POSTPONED: Self = Self::new("call_postponed");
    pub(crate) const KEY_REUSE: Self = Self::new("key_reuse");
    pub(crate) const STATE_MISMATCH: Self = Self::new("state_mismatch");
    pub(crate) const STORE_ERROR: Self = Self::new("store_error");
    pub(crate) const STORE_LOAD: Self = Self::new("store_load");
    pub(crate) const STORE_WRITE: Self = Self::new("store_write");
    pub(crate) const TASK_ATTEMPT: Self = Self::new("task_attempt");
    pub(crate) const TASK_FAILURE: Self = Self::new("task_failure");
    pub(crate) const TASK_RETRY: Self = Self::new("task_retry");
    pub(crate) const TRANSACTION: Self = Self::new("transaction");
    pub(crate) const TRANSACTION_LOCK_WAIT: Self = Self::new("transaction_lock_wait");
}

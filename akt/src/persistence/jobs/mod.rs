//! The runner of all background jobs on a store, and the jobs that clean it up. None of those activates an entity.

mod due_tasks;
pub(crate) mod expiry;
pub(crate) mod generations;
pub(crate) mod key_sweep;
pub(crate) mod progress;
mod runner;

pub(crate) use self::progress::JobProgress;
pub(crate) use self::runner::{Job, run};

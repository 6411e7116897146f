//! Finds the running tasks that have reported nothing for a long time.
//!
//! A long task looks like one that hangs, so this is a warning only if others wait for its capacity, and
//! if no task of its type has finished after nearly as long. A type with a timeout ends its own.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

use super::attempt::Attempt;
use super::protocol::Stage;
use crate::base::time::{self, Instant};
use crate::persistence::records::task::name_in;
use crate::system::Recurring;

const SILENCE: Duration = Duration::from_mins(5);

/// When an attempt was last known to work.
pub(super) struct Liveness {
    began: Instant,
    /// When it last reported progress or a checkpoint.
    last_report: Mutex<Instant>,
    is_logged: AtomicBool,
}

impl Liveness {
    pub(super) fn new() -> Self {
        let now = time::now();
        Self {
            began: now,
            last_report: Mutex::new(now),
            is_logged: AtomicBool::new(false),
        }
    }

    pub(super) fn note_report(&self) {
        *self.last_report.lock() = time::now();
    }
}

impl Attempt {
    /// Returns the attempt's age if it is silent.
    fn silent_age(&self) -> Option<Duration> {
        let now = time::now();
        let is_silent = self.kind.spec.timeout.is_none()
            && *self.stage.borrow() == Stage::Running
            && now >= *self.liveness.last_report.lock() + SILENCE;
        is_silent.then(|| now - self.liveness.began)
    }

    pub(super) fn note_finished(&self) {
        let mut longest = self.kind.longest_attempt.lock();
        *longest = longest.max(time::now() - self.liveness.began);
    }

    pub(super) fn log_if_silent(&self) {
        let Some(age) = self.silent_age() else {
            return;
        };
        let waiting = self.kind.queue.lock().len();
        let key = self.entry.limit_key;
        let is_full = !self.kind.slots.has_room_for(key)
            || !self
                .kind
                .queue
                .lock()
                .has_room_for(key, self.kind.spec.share, usize::MAX);
        let is_unusual = age > *self.kind.longest_attempt.lock() * 2;
        let is_in_the_way = waiting > 0 && is_full && is_unusual;
        if !is_in_the_way && self.liveness.is_logged.load(Ordering::Relaxed) {
            return;
        }
        let task = self.kind.spec.policy.name;
        let problem = Recurring {
            topic: "silent task",
            subject: task,
            lines_per_minute: 1,
        };
        if self.system().line_for(problem).is_none() {
            return;
        }
        self.liveness.is_logged.store(true, Ordering::Relaxed);

        let entity = (self.kind.spec.owner_path)(&self.entity.key);
        let name = name_in(&self.id.name);
        let seconds = age.as_secs();
        if is_in_the_way {
            tracing::warn!(
                ?entity,
                task,
                name,
                seconds,
                waiting,
                "a task has reported no progress for a long time, and others wait for its capacity; set \
                 `Task::TIMEOUT` if it can hang"
            );
        } else {
            tracing::info!(
                ?entity,
                task,
                name,
                seconds,
                "a task has reported no progress for a long time; set `Task::TIMEOUT` if it can hang"
            );
        }
    }
}

#[cfg(feature = "admin")]
pub(crate) use listing::silent_tasks;

#[cfg(feature = "admin")]
mod listing {
    use std::fmt;
    use std::sync::Arc;
    use std::time::Duration;

    use super::super::registry::Registry;
    use super::name_in;
    use crate::actor::ActorPath;
    use crate::system::ActorSystem;

    /// The most silent tasks that a node lists.
    const LISTED: usize = 100;

    pub(crate) struct SilentTask {
        pub(crate) owner: ActorPath,
        pub(crate) owner_kind: &'static str,
        kind: &'static str,
        name: String,
        age: Duration,
    }

    impl fmt::Display for SilentTask {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(
                f,
                "The {} task `{}` has been running for {} min, without recent progress",
                self.kind,
                self.name,
                self.age.as_secs() / 60
            )
        }
    }

    pub(crate) fn silent_tasks(system: &ActorSystem) -> Vec<SilentTask> {
        let Some(registry) = system.extension::<Registry>() else {
            return Vec::new();
        };
        // Copied first, because formatting a key runs user code.
        let attempts: Vec<_> = {
            let jobs = registry.jobs.lock();
            jobs.values().map(|job| Arc::clone(&job.attempt)).collect()
        };
        let silent = attempts.iter().filter_map(|attempt| {
            let spec = &attempt.kind.spec;
            Some(SilentTask {
                age: attempt.silent_age()?,
                owner: (spec.owner_path)(&attempt.entity.key),
                owner_kind: spec.owner,
                kind: spec.policy.name,
                name: name_in(&attempt.id.name).unwrap_or_default().to_owned(),
            })
        });
        silent.take(LISTED).collect()
    }
}

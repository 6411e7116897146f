//! Keeps this node's most recent dead letters.

use std::collections::VecDeque;

use parking_lot::Mutex;
use serde_json::json;

use crate::actor::{ActorPath, DeadLetter};
use crate::admin::rows::Rows;
use crate::base::{limits, time};
use crate::system::{ActorSystem, DeadLetters};

/// The dead letters that are buffered between two updates.
const BUFFER: usize = 1024;

struct Entry {
    letter: DeadLetter,
    time: u64,
    count: u64,
}

pub(super) struct RecentDeadLetters {
    subscription: DeadLetters,
    /// The newest first.
    entries: Mutex<VecDeque<Entry>>,
}

impl RecentDeadLetters {
    pub(super) fn new(system: &ActorSystem) -> Self {
        Self {
            subscription: system.dead_letters(BUFFER),
            entries: Mutex::default(),
        }
    }

    /// Moves the buffered dead letters into the list.
    pub(super) fn update(&self) {
        let mut entries = self.entries.lock();
        let time = time::unix_millis();
        for letter in std::iter::from_fn(|| self.subscription.try_recv()).take(BUFFER) {
            let same = entries.iter().position(|entry| entry.letter == letter);
            let count = same
                .and_then(|at| entries.remove(at))
                .map_or(1, |entry| entry.count + 1);
            entries.truncate(limits::ADMIN_RECENT_ROWS - 1);
            entries.push_front(Entry {
                letter,
                time,
                count,
            });
        }
    }

    pub(super) fn rows(&self) -> Rows {
        self.update();
        let row = |Entry {
                       letter,
                       time,
                       count,
                   }: &Entry| {
            json!({
                "time": time,
                "path": letter.path.as_str(),
                "method": letter.method,
                "reason": letter.reason.to_string(),
                "sender": letter.sender.as_ref().map(ActorPath::as_str),
                "count": count,
            })
        };
        let missed = self.subscription.missed();
        Rows {
            rows: self.entries.lock().iter().map(row).collect(),
            note: (missed > 0).then(|| format!("{missed} more arrived too quickly to be listed")),
        }
    }
}

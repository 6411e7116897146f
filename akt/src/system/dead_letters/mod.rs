//! Dead letters: messages that never reached a handler. They are counted, logged with a rate limit,
//! and published on the event stream.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tracing::Level;

use crate::actor::DeadLetter;
use crate::base::limits::DEAD_LETTER_LOGS_PER_SECOND;
use crate::base::panic::contain;
use crate::base::sync::wide::{AtomicBool, AtomicU64, Ordering};
use crate::base::text::Sanitized;
use crate::base::time::{self, Instant};
use crate::base::window::Window;
use crate::dispatch::task;
use crate::system::events::{EventStream, Publisher, Subscribe, Subscription};

/// The window of the log rate limit.
const SECOND: Duration = Duration::from_secs(1);

/// Dead letter logging options, passed to `ActorSystemBuilder::dead_letter_log`.
///
/// The default level is `warn`, because each dead letter is a message that was sent but never
/// handled. The first 10 per second are logged individually, and the number suppressed is logged a
/// second later. Dead letters are expected while actors stop during shutdown, so they are then
/// logged at `debug`.
///
/// ```
/// use akt::system::{ActorSystem, DeadLetterLog};
/// use tracing::Level;
///
/// let quieter = DeadLetterLog::at(Level::INFO).per_second(1);
/// let options = ActorSystem::builder("shop").dead_letter_log(quieter);
/// # drop(options);
/// assert_eq!(DeadLetterLog::default(), DeadLetterLog::at(Level::WARN).per_second(10));
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeadLetterLog {
    level: Option<Level>,
    per_second: u32,
}

impl DeadLetterLog {
    /// Logs up to 10 dead letters per second at `level`.
    #[must_use]
    pub const fn at(level: Level) -> Self {
        Self {
            level: Some(level),
            per_second: DEAD_LETTER_LOGS_PER_SECOND,
        }
    }

    /// Logs nothing. Dead letters are still counted and published.
    #[must_use]
    pub const fn off() -> Self {
        Self {
            level: None,
            per_second: 0,
        }
    }

    /// Sets how many dead letters are logged individually per second. The rest are only counted.
    /// With 0, only the counts are logged.
    #[must_use]
    pub const fn per_second(mut self, count: u32) -> Self {
        self.per_second = count;
        self
    }
}

impl Default for DeadLetterLog {
    fn default() -> Self {
        Self::at(Level::WARN)
    }
}

/// Logs at a level chosen at run time. Takes the same fields as the `tracing` macros.
macro_rules! log_at {
    ($level:expr, $($fields:tt)+) => {
        match $level {
            Level::ERROR => tracing::error!($($fields)+),
            Level::WARN => tracing::warn!($($fields)+),
            Level::INFO => tracing::info!($($fields)+),
            Level::DEBUG => tracing::debug!($($fields)+),
            Level::TRACE => tracing::trace!($($fields)+),
        }
    };
}

/// The rate limiter's decision for one dead letter.
#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    Logged,
    /// Counted but not logged. The first one after a summary schedules the next summary.
    Suppressed {
        first: bool,
    },
}

/// The log rate limiter.
struct Limit {
    window: Window,
    suppressed: u64,
}

impl Limit {
    fn note(&mut self, now: Instant) -> Verdict {
        if self.window.admit(now) {
            return Verdict::Logged;
        }
        self.suppressed += 1;
        Verdict::Suppressed {
            first: self.suppressed == 1,
        }
    }

    /// Returns and resets the number of suppressed dead letters.
    fn summary(&mut self) -> u64 {
        std::mem::take(&mut self.suppressed)
    }
}

struct Log {
    level: Level,
    limit: Mutex<Limit>,
    /// Whether dead letters are expected because the system is stopping its actors.
    expected: AtomicBool,
}

impl Log {
    fn level(&self) -> Level {
        if self.expected.load(Ordering::Relaxed) {
            Level::DEBUG
        } else {
            self.level
        }
    }

    fn summarise(&self) {
        let suppressed = self.limit.lock().summary();
        if suppressed > 0 {
            log_at!(self.level(), suppressed, "more dead letters");
        }
    }
}

thread_local! {
    /// Whether this thread is publishing a dead letter.
    static POSTING: Cell<bool> = const { Cell::new(false) };
}

/// Clears `POSTING` on drop.
struct Posting;

impl Drop for Posting {
    fn drop(&mut self) {
        POSTING.set(false);
    }
}

/// Counts, logs and publishes the dead letters of one system.
pub(super) struct DeadLetterSink {
    total: AtomicU64,
    log: Option<Arc<Log>>,
    events: Publisher<DeadLetter>,
    runtime: task::Handle,
}

impl DeadLetterSink {
    pub(super) fn new(options: DeadLetterLog, events: &EventStream, runtime: task::Handle) -> Self {
        let log = options.level.map(|level| Log {
            level,
            limit: Mutex::new(Limit {
                window: Window::new(options.per_second, SECOND),
                suppressed: 0,
            }),
            expected: AtomicBool::new(false),
        });
        Self {
            total: AtomicU64::new(0),
            log: log.map(Arc::new),
            events: events.publisher(),
            runtime,
        }
    }

    pub(super) fn total(&self) -> u64 {
        self.total.load(Ordering::Relaxed)
    }

    #[cold]
    pub(super) fn post(&self, letter: DeadLetter) {
        self.total.fetch_add(1, Ordering::Relaxed);
        if let Some(log) = &self.log {
            // The `tracing` subscriber may panic, for example if its thread-locals have been
            // destroyed on an exiting thread.
            contain(|| self.log(log, &letter));
        }
        // A user's filter can cause a dead letter while another is being published. Skip the nested
        // one to avoid infinite recursion.
        if POSTING.replace(true) {
            return;
        }
        let _posting = Posting;
        self.events.publish(letter);
    }

    fn log(&self, log: &Arc<Log>, letter: &DeadLetter) {
        let verdict = log.limit.lock().note(time::now());
        match verdict {
            Verdict::Logged => log_at!(
                log.level(),
                actor.path = ?letter.path,
                method = letter.method,
                reason = %Sanitized(&letter.reason),
                sender = letter.sender.as_ref().map(tracing::field::debug),
                "dead letter"
            ),
            Verdict::Suppressed { first: true } => {
                let log = Arc::clone(log);
                // At most one summary task is pending. Using a task ensures that the count is
                // logged even if no more dead letters arrive.
                task::spawn_on(&self.runtime, async move {
                    time::sleep(SECOND).await;
                    log.summarise();
                });
            }
            Verdict::Suppressed { first: false } => {}
        }
    }

    /// Treats further dead letters as an expected result of shutdown.
    pub(super) fn expect(&self) {
        if let Some(log) = &self.log {
            log.summarise();
            log.expected.store(true, Ordering::Relaxed);
        }
    }

    /// Logs the pending summary at the end of shutdown.
    pub(super) fn finish(&self) {
        if let Some(log) = &self.log {
            log.summarise();
        }
    }
}

/// A subscription to a system's dead letters. Created by `ActorSystem::dead_letters`.
///
/// Shorthand for `system.events().subscribe(Subscribe::<DeadLetter>::lagging(capacity))`. When the
/// buffer is full, the oldest dead letter is dropped and counted in [`DeadLetters::missed`]. Drop
/// this value to unsubscribe.
#[derive(Debug)]
pub struct DeadLetters(Subscription<DeadLetter>);

impl DeadLetters {
    pub(super) fn new(events: &EventStream, capacity: usize) -> Self {
        Self(events.subscribe(Subscribe::lagging(capacity)))
    }

    /// Waits for the next dead letter. Returns `None` once the buffer is empty and the system has
    /// shut down or been dropped.
    ///
    /// # Cancellation
    /// This method is cancel safe.
    pub async fn recv(&self) -> Option<DeadLetter> {
        self.0.recv().await.ok()
    }

    /// Returns the next dead letter, if any, without waiting.
    #[must_use]
    pub fn try_recv(&self) -> Option<DeadLetter> {
        self.0.try_recv().ok().flatten()
    }

    /// Returns the number of dead letters dropped because the buffer was full.
    #[must_use]
    pub fn missed(&self) -> u64 {
        self.0.missed()
    }
}

#[cfg(test)]
mod tests;

//! Captures logs from the test's thread. Opt-in, because it overrides any `tracing` subscriber that
//! the test has installed.

use std::fmt::{self, Write as _};
use std::future::Future;
use std::panic::Location;
use std::sync::Arc;

use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};

use crate::testkit::inbox::Inbox;
use crate::testkit::kit::TestKit;

/// One line of the log.
pub(super) struct Line {
    level: Level,
    text: String,
}

/// A `tracing` subscriber that records events in an inbox.
pub(super) struct Capture(Arc<Inbox<Line>>);

impl Capture {
    pub(super) fn new() -> (Self, Arc<Inbox<Line>>) {
        let describe = |line: &Line| format!("{} {}", line.level, line.text);
        let inbox = Arc::new(Inbox::new("the log", describe));
        (Self(Arc::clone(&inbox)), inbox)
    }
}

impl Subscriber for Capture {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn event(&self, event: &Event<'_>) {
        let mut text = Text(String::new());
        event.record(&mut text);
        self.0.push(Line {
            level: *event.metadata().level(),
            text: text.0,
        });
    }

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}

/// Formats an event's message and fields as one string.
struct Text(String);

impl Visit for Text {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let gap = if self.0.is_empty() { "" } else { " " };
        // Writing to a string does not fail.
        let _ = match field.name() {
            "message" => write!(self.0, "{gap}{value:?}"),
            name => write!(self.0, "{gap}{name}={value:?}"),
        };
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.record_debug(field, &format_args!("{value}"));
    }
}

impl TestKit {
    /// Consumes a log line at `level` that contains `part`, waiting for one if necessary.
    ///
    /// A line consists of the message and its fields, formatted as `name=value`. Requires
    /// [`capture_logs`](crate::testkit::TestKitBuilder::capture_logs).
    ///
    /// # Panics
    /// Panics if logs are not captured or no matching line arrives before the timeout.
    #[track_caller]
    #[allow(clippy::panic, reason = "this is how a test fails")]
    pub fn expect_log(&self, level: Level, part: &str) -> impl Future<Output = ()> {
        let at = Location::caller();
        let limit = self.expect_timeout();
        let part = part.to_owned();
        async move {
            let Some(inbox) = &self.shared.logs else {
                panic!("logs are not captured: call `capture_logs` on the test builder\n  at {at}");
            };
            let fits = |line: &Line| line.level == level && line.text.contains(&part);
            if inbox.find(limit, fits).await.is_none() {
                let expected = format!("a line at {level} containing `{part}`");
                inbox.fail(at, &expected, &Inbox::<Line>::nothing(limit));
            }
        }
    }
}

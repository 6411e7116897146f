//! The progress bar.

use std::fmt;
use std::io::{self, Write};
use std::time::{Duration, Instant};

use indicatif::{HumanFloatCount, ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle};

use crate::row::Scheduled;

/// The minimum time between two updates.
const PAUSE: Duration = Duration::from_millis(100);
/// The bar during the replay. Its message is the date.
const BAR: &str = "{bar:20} {percent:>3} %  {msg}  {human_pos} of {human_len} flights  {rate}/s";

/// Measures elapsed wall-clock time.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Stopwatch(Instant);

impl Stopwatch {
    /// Starts now.
    #[expect(
        clippy::disallowed_methods,
        reason = "the replay never runs in virtual time"
    )]
    pub(crate) fn start() -> Self {
        Self(Instant::now())
    }

    /// Returns the time since the start.
    pub(crate) fn elapsed(self) -> Duration {
        self.0.elapsed()
    }
}

/// The bar on stderr. Dropping it clears the line.
#[derive(Debug)]
pub(crate) struct Progress(ProgressBar);

impl Progress {
    /// Creates a bar for `total` flights. It is hidden unless `is_wanted` and stderr is a terminal.
    pub(crate) fn new(total: u64, is_wanted: bool) -> Self {
        let target = if is_wanted {
            ProgressDrawTarget::stderr()
        } else {
            ProgressDrawTarget::hidden()
        };
        Self(ProgressBar::with_draw_target(Some(total), target))
    }

    /// Shows a status message until the replay begins.
    pub(crate) fn note(&self, text: String) {
        self.0.set_style(style("{msg}"));
        self.0.set_message(text);
    }

    /// Prints a line to stdout, above the bar.
    pub(crate) fn print(&self, line: &str) {
        // A broken stdout is reported when the result is printed.
        let _ = self.0.suspend(|| writeln!(io::stdout(), "{line}"));
    }

    /// Replaces the status message with the bar, and starts to measure the rate.
    pub(crate) fn begin(&self) {
        self.0.set_style(style(BAR).with_key("rate", write_rate));
        self.0.set_message("");
        self.0.reset();
    }

    /// Reports that `done` flights are processed, the latest one scheduled at `at`.
    pub(crate) fn update(&self, done: u64, at: Scheduled) {
        self.0.set_message(at.date().to_string());
        self.0.set_position(done);
    }
}

fn style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).expect("the template is valid")
}

/// Writes the mean rate, because the library's smoothed rate lags too much in a run of a few seconds.
fn write_rate(state: &ProgressState, out: &mut dyn fmt::Write) {
    let rate = state.pos() as f64 / state.elapsed().max(PAUSE).as_secs_f64();
    // The library passes a buffer, which cannot fail.
    let _ = write!(out, "{:.0}", HumanFloatCount(rate));
}

/// Returns a function that is cheap enough to call for each flight, because it calls `report` at
/// most ten times a second.
pub(crate) fn throttled(mut report: impl FnMut(u64, Scheduled)) -> impl FnMut(u64, Scheduled) {
    let watch = Stopwatch::start();
    let mut due = Duration::ZERO;
    move |done, at| {
        let elapsed = watch.elapsed();
        if elapsed >= due {
            due = elapsed + PAUSE;
            report(done, at);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::row::{Flight, tests::ROW};

    #[test]
    fn bar_replaces_the_note_with_the_date_and_the_count() {
        let progress = Progress::new(10, false);
        progress.note("starting".to_owned());
        progress.begin();
        assert_eq!(progress.0.message(), "");

        progress.update(5, Flight::parse(ROW.as_bytes()).unwrap().scheduled);
        assert_eq!(progress.0.message(), " 1 Jan 2013");
        assert_eq!(progress.0.position(), 5);
    }
}

//! The top-level sequence: load, replay, verify and print.

use std::io::{self, Write};
use std::num::NonZeroU64;

use crate::args::Args;
use crate::data::{self, DataError, Flights};
use crate::interrupt::Interrupt;
use crate::json::{JsonError, JsonFile};
use crate::names::{Names, NamesError};
use crate::progress::Progress;
use crate::reference;
use crate::replay::{self, ReplayError};
use crate::report;
use crate::tally::{Totals, TotalsError};
use crate::verify::{self, Differences};

/// An error that fails a run.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RunError {
    /// The flights cannot be read.
    #[error(transparent)]
    Data(#[from] DataError),
    /// The names cannot be read.
    #[error(transparent)]
    Names(#[from] NamesError),
    /// The replay ended early.
    #[error(transparent)]
    Replay(#[from] ReplayError),
    /// The totals are inconsistent.
    #[error(transparent)]
    Totals(#[from] TotalsError),
    /// The result differs from the reference.
    #[error("the result differs from the single-threaded reference:\n{0}")]
    Verify(Differences),
    /// The result cannot be written as JSON.
    #[error(transparent)]
    Json(#[from] JsonError),
    /// The tables cannot be printed.
    #[error("cannot print the result: {0}")]
    Print(#[source] io::Error),
}

/// Runs the replay and prints the result if it passes all checks.
pub(crate) fn run(args: &Args, interrupt: Interrupt) -> Result<(), RunError> {
    let json = args.json.as_deref().map(JsonFile::prepare).transpose()?;
    let names = Names::load()?;
    let flights = open(args)?;
    let progress = Progress::new(flights.total(), !args.no_progress);
    let (replayed, dashboard) = replay::replay(args, flights, &progress, interrupt)?;
    // Clear the bar before printing anything else.
    drop(progress);

    let mut totals = Totals::default();
    replayed.parts.iter().for_each(|part| totals.merge(part));
    totals.check(replayed.rows)?;
    if args.verify {
        let differences = verify::differences(&totals, &reference::recompute(open(args)?)?);
        if !differences.is_empty() {
            return Err(RunError::Verify(differences));
        }
    }
    if let Some(json) = json {
        json.write(&totals, replayed.stats.seconds, replayed.stats.nodes.len())?;
    }
    let mut out = io::BufWriter::new(io::stdout().lock());
    let mut printed = report::write(&mut out, &totals, &names, &replayed.stats);
    if args.is_shortened && printed.is_ok() {
        printed = writeln!(
            out,
            "this debug build replayed a part of the year; use `cargo run --release` for all of it"
        )
        .and_then(|()| out.flush());
    }
    if args.verify && printed.is_ok() {
        printed = writeln!(
            out,
            "verified: the result matches the single-threaded reference"
        )
        .and_then(|()| out.flush());
    }
    if let (Some(dashboard), Ok(())) = (dashboard, &printed) {
        printed = writeln!(out, "the dashboard stays up until you press Ctrl-C")
            .and_then(|()| out.flush());
        dashboard.wait();
    }
    match printed {
        // A reader such as `head` may close the pipe early.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        printed => printed.map_err(RunError::Print),
    }
}

fn open(args: &Args) -> Result<Flights, DataError> {
    Flights::open(
        &data::path(args.data.as_deref()),
        args.rows.map(NonZeroU64::get),
    )
}

//! Computes the mean departure delay of each New York airport for every hour of 2013, with a
//! stream, and checks the result against a plain loop.
//!
//! ```sh
//! cargo run --bin streams --features stream
//! ```
//!
//! It prints:
//!
//! ```text
//! EWR: worst busy hour 2013-03-08T17:00:00Z, mean delay 224 minutes
//! JFK: worst busy hour 2013-04-11T00:00:00Z, mean delay 197 minutes
//! LGA: worst busy hour 2013-09-02T20:00:00Z, mean delay 250 minutes
//! parse: 336776 in, 328521 out, 8255 dropped
//! sum: 328521 in, 19434 out, 0 dropped
//! matches a plain loop: true
//! ```
#![expect(clippy::print_stdout, reason = "example program")]

use std::collections::BTreeMap;
use std::io::Cursor;
use std::path::Path;

use akt::prelude::*;
use akt::stream::codec::LinesCodec;
use akt::stream::{BoxError, Flow, Source, sink};
use akt_examples::input;

const FLIGHTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/data/flights.csv.zst");

/// The departures of one airport in one hour.
#[derive(Debug, Default, PartialEq)]
struct Delays {
    airport: String,
    hour: String,
    flights: i32,
    minutes: i32,
}

impl Delays {
    /// Parses one flight. Fails for a canceled flight, whose delay is `NA`.
    fn parse(line: &str) -> Result<Self, BoxError> {
        let fields: Vec<_> = line.split(',').collect();
        let field = |index| fields.get(index).copied().ok_or("missing column");
        Ok(Self {
            airport: field(12)?.to_owned(),
            hour: field(18)?.to_owned(),
            flights: 1,
            minutes: field(5)?.parse()?,
        })
    }

    fn add(self, other: Self) -> Self {
        Self {
            flights: self.flights + other.flights,
            minutes: self.minutes + other.minutes,
            ..other
        }
    }

    fn mean(&self) -> i32 {
        self.minutes / self.flights
    }
}

/// Parses lines on two threads, and skips canceled flights.
fn parse() -> Flow<String, Delays> {
    Flow::new(|lines: Source<String>| {
        lines
            .batch(1024)
            .par_map(2, |lines| {
                Vec::from_iter(lines.iter().map(|line| Delays::parse(line)))
            })
            .flatten()
            .skip_errors()
    })
}

/// Sums each hour's flights, which are adjacent because the file is sorted by time.
fn hourly(flights: Source<Delays>) -> Source<Delays> {
    let mut hour = None;
    flights.split_when(
        move |flight| hour.replace(flight.hour.clone()) != hour,
        |flights| flights.fold(Delays::default(), Delays::add),
    )
}

fn with_a_loop(csv: &str) -> Vec<Delays> {
    let mut hours = BTreeMap::<_, Delays>::new();
    for flight in csv.lines().skip(1).flat_map(Delays::parse) {
        let total = hours
            .entry((flight.airport.clone(), flight.hour.clone()))
            .or_default();
        *total = std::mem::take(total).add(flight);
    }
    hours.into_values().collect()
}

#[akt::main]
async fn main() -> Result<(), BoxError> {
    let csv = input::decode(input::read(Path::new(FLIGHTS))?, "flights.csv")?;
    let expected = with_a_loop(&csv);

    let system = ActorSystem::builder("streams").start()?;
    let mut hours = Source::framed(Cursor::new(csv), LinesCodec::new_with_max_length(1024))
        .skip(1)
        .via(&parse().named("parse"))
        .group_by(
            3,
            |flight| flight.airport.clone(),
            |_, flights| flights.named("sum", hourly),
        )
        .run(&system, sink::collect())
        .await?;

    hours.sort_by(|a, b| a.airport.cmp(&b.airport));
    for airport in hours.chunk_by(|a, b| a.airport == b.airport) {
        let busy = airport.iter().filter(|hour| hour.flights >= 10);
        let worst = busy.max_by_key(|hour| hour.mean()).ok_or("no busy hour")?;
        println!(
            "{}: worst busy hour {}, mean delay {} minutes",
            worst.airport,
            worst.hour,
            worst.mean()
        );
    }
    for (name, stage) in system.stream_metrics() {
        println!(
            "{name}: {} in, {} out, {} dropped",
            stage.elements_in, stage.elements_out, stage.dropped
        );
    }
    println!("matches a plain loop: {}", hours == expected);
    system.shutdown().await;
    Ok(())
}

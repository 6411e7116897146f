//! Reads the counters of the durable grains once their durable sends have been handled.

use std::collections::{BTreeMap, BTreeSet};

use akt::actor::Ask;
use akt::prelude::*;
use futures_util::future::try_join_all;

use super::grains::{Aircraft, Airport, Carrier};
use super::{RETRY_INTERVAL, RETRY_TIMEOUT, Reader, retry};
use crate::code::{self, Tail};
use crate::collect::CollectError;
use crate::grains::Calls;
use crate::node::{self, NodeError};
use crate::progress::Stopwatch;
use crate::replay::Replayed;
use crate::report::{NodeStats, RunStats};
use crate::row::Flight;
use crate::tally::Totals;

/// The grains that the flights refer to.
#[derive(Default)]
pub(super) struct Keys {
    aircraft: BTreeSet<Tail>,
    airports: BTreeSet<code::Airport>,
    carriers: BTreeSet<code::Carrier>,
}

impl Keys {
    pub(super) fn add(&mut self, flight: &Flight) {
        self.aircraft.insert(flight.tail);
        self.airports.extend([flight.origin, flight.dest]);
        self.carriers.insert(flight.carrier);
    }
}

/// The counters of one kind of grain.
struct Counted<K, T> {
    tallies: BTreeMap<K, T>,
    calls: Calls,
    /// The node of each grain.
    nodes: Vec<u16>,
}

impl<K: Copy + Ord, T> Counted<K, T> {
    async fn read(
        keys: &BTreeSet<K>,
        ask: impl Fn(K) -> Ask<(T, Calls, u16)>,
    ) -> Result<Self, NodeError> {
        let replies = try_join_all(keys.iter().map(|key| retry(|| ask(*key)))).await?;
        let mut all = Self {
            tallies: BTreeMap::new(),
            calls: Calls::default(),
            nodes: Vec::new(),
        };
        for (key, (tally, calls, node)) in keys.iter().zip(replies) {
            all.tallies.insert(*key, tally);
            all.calls.add(calls);
            all.nodes.push(node);
        }
        Ok(all)
    }

    fn on(&self, number: u16) -> u64 {
        self.nodes.iter().filter(|node| **node == number).count() as u64
    }
}

pub(super) async fn collect(
    reader: &Reader<'_>,
    keys: &Keys,
    watch: Stopwatch,
) -> Result<Replayed, NodeError> {
    let system = reader.cluster.system();
    let run = reader.run;
    let rows = reader.sent.get();
    let aircraft = |key| system.grain::<Aircraft>((run, key)).counted().into_future();
    let airport = |key| system.grain::<Airport>((run, key)).counted().into_future();
    let carrier = |key| system.grain::<Carrier>((run, key)).counted().into_future();
    let aircraft = Counted::read(&keys.aircraft, aircraft).await?;
    let mut pause = tokio::time::interval(RETRY_INTERVAL);
    let mut unchanged = Stopwatch::start();
    let mut before = Calls::default();
    loop {
        pause.tick().await;
        let airports = Counted::read(&keys.airports, airport).await?;
        let carriers = Counted::read(&keys.carriers, carrier).await?;
        let mut calls = aircraft.calls;
        calls.add(airports.calls);
        calls.add(carriers.calls);
        let nodes = (1..=reader.args.of).map(|number| NodeStats {
            name: node::name(number),
            aircraft: aircraft.on(number),
            airports: airports.on(number),
            carriers: carriers.on(number),
        });
        let stats = RunStats {
            nodes: nodes.collect(),
            messages: calls.all,
            remote_messages: calls.remote,
            seconds: watch.elapsed().as_secs_f64(),
        };
        let totals = Totals {
            aircraft: aircraft.tallies.clone(),
            airports: airports.tallies,
            carriers: carriers.tallies,
        };
        match totals.check(rows) {
            Ok(()) => {
                return Ok(Replayed {
                    rows,
                    parts: vec![totals],
                    stats,
                });
            }
            Err(_) if calls != before => {
                unchanged = Stopwatch::start();
                before = calls;
            }
            Err(error) if unchanged.elapsed() > RETRY_TIMEOUT => {
                return Err(CollectError::Lost(error).into());
            }
            Err(_) => {}
        }
    }
}

//! The replay through durable grains, for `--chaos` and `--store`. It runs on the first node.
//!
//! The reader sends each flight once, with its row number as the idempotency key, and retries it
//! only until it is acknowledged. With `--chaos`, another node is killed in each of the last three
//! quarters of the flights.

mod collect;
pub(crate) mod grains;

use std::cell::{Cell, RefCell};
use std::time::Duration;

use akt::prelude::*;
use futures_util::{StreamExt, TryStreamExt, stream};
use tokio::sync::watch;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep_until, timeout};

use self::collect::Keys;
use self::grains::Aircraft;
use crate::args::NodeArgs;
use crate::data::{self, DataError, Flights};
use crate::node::{self, NodeError};
use crate::orders::Report;
use crate::pace::Pace;
use crate::progress::Stopwatch;
use crate::replay::Replayed;
use crate::row::Flight;

/// The maximum distance between the oldest unacknowledged flight and the newest.
const WINDOW: usize = 2048;
const KILLS: u16 = 3;
/// With `--dashboard`, how long a killed node stays away after it is marked down.
const DOWNTIME: Duration = Duration::from_secs(10);
const REJOIN_TIMEOUT: Duration = Duration::from_secs(60);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);

struct Reader<'a> {
    args: &'a NodeArgs,
    cluster: &'a Cluster,
    run: u64,
    keys: RefCell<Keys>,
    sent: Cell<u64>,
    /// The number of leading rows that are acknowledged.
    acknowledged: watch::Sender<u64>,
}

/// Returns the first field of this run's keys. Only the first node knows it.
pub(crate) fn run_id(cluster: &Cluster) -> u64 {
    cluster.local_node().incarnation
}

/// Sends all flights and collects the result.
pub(crate) async fn replay(args: &NodeArgs, cluster: &Cluster) -> Result<Replayed, NodeError> {
    let mut flights = Flights::open(&data::path(args.data.as_deref()), args.rows)?;
    let reader = Reader {
        args,
        cluster,
        run: run_id(cluster),
        keys: RefCell::default(),
        sent: Cell::new(0),
        acknowledged: watch::Sender::new(0),
    };
    let watch = Stopwatch::start();
    if args.chaos {
        let part = flights.total() / u64::from(KILLS + 1);
        let length = usize::try_from(part).unwrap_or(usize::MAX);
        reader.send(flights.by_ref().take(length)).await?;
        for kill in 0..KILLS {
            let crash = reader.crash(2 + kill % (args.of - 1), reader.sent.get() + part / 4);
            tokio::try_join!(reader.send(flights.by_ref().take(length)), crash)?;
        }
    }
    reader.send(flights).await?;
    collect::collect(&reader, &reader.keys.take(), watch).await
}

impl Reader<'_> {
    async fn send(
        &self,
        flights: impl Iterator<Item = Result<Flight, DataError>>,
    ) -> Result<(), NodeError> {
        let mut pace = self.args.rate.map(Pace::begin);
        let mut report = node::progress_reporter();
        let calls = stream::iter(flights).map(|flight| {
            let pause = pace.as_mut().and_then(Pace::rest);
            async move {
                if let Some(pause) = pause {
                    pause.await;
                }
                let flight = flight?;
                let row = self.sent.replace(self.sent.get() + 1);
                self.keys.borrow_mut().add(&flight);
                let aircraft = self
                    .cluster
                    .system()
                    .grain::<Aircraft>((self.run, flight.tail));
                retry(|| {
                    aircraft
                        .take(self.args.number, flight)
                        .idempotency_key(row.to_be_bytes())
                })
                .await?;
                Ok::<_, NodeError>(flight.scheduled)
            }
        });
        let mut calls = calls.buffered(WINDOW);
        while let Some(scheduled) = calls.try_next().await? {
            self.acknowledged.send_modify(|count| *count += 1);
            report(*self.acknowledged.borrow(), scheduled);
        }
        Ok(())
    }

    async fn reach(&self, rows: u64) {
        let _ = self
            .acknowledged
            .subscribe()
            .wait_for(|count| *count >= rows)
            .await;
    }

    /// Has the launcher kill and restart a node. The cluster has recovered when the node is a member
    /// again and every flight sent until then is acknowledged.
    async fn crash(&self, number: u16, after_rows: u64) -> Result<(), NodeError> {
        let name = node::name(number);
        let find = || {
            self.cluster
                .members()
                .iter()
                .find(|member| *member.name == name)
                .map(|member| member.node)
        };
        self.reach(after_rows).await;
        let old = find().ok_or_else(|| NodeError::Missing(name.clone()))?;
        let mut events = self.cluster.events();
        let watch = Stopwatch::start();
        node::say(&Report::Kill { number, after_rows });
        if self.args.dashboard.is_some() {
            while find().is_some() && events.recv().await.is_some() {}
            sleep_until(Instant::now() + DOWNTIME).await;
        }
        let addr = old.addr;
        node::say(&Report::Restart { number, addr });
        let rejoined = async {
            while find().is_none_or(|node| node == old) && events.recv().await.is_some() {}
        };
        timeout(REJOIN_TIMEOUT, rejoined)
            .await
            .map_err(|_| NodeError::Missing(name.clone()))?;
        self.reach(self.sent.get()).await;
        node::say(&Report::Recovered {
            number,
            after: watch.elapsed(),
        });
        Ok(())
    }
}

/// Repeats a call until it is acknowledged.
async fn retry<T, C: IntoFuture<Output = Result<T, AskError>>>(
    call: impl Fn() -> C,
) -> Result<T, NodeError> {
    let watch = Stopwatch::start();
    let mut pause = interval(RETRY_INTERVAL);
    pause.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        match call().await {
            Err(error) if error.is_transient() && watch.elapsed() < RETRY_TIMEOUT => {
                pause.tick().await
            }
            result => return result.map_err(NodeError::Call),
        };
    }
}

//! The actors with the deepest mailboxes and the most restarts, and the grains with the most messages.
//!
//! Ranking them means reading every actor, so a request starts a scan on the blocking pool and waits
//! only briefly. If the scan takes longer, the request gets the previous result and its age.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use futures_core::future::BoxFuture;
use serde_json::{Value, json};
use tokio::sync::watch;

use crate::actor::AnyRef;
use crate::admin::error::ApiResult;
use crate::admin::rows::Rows;
use crate::admin::tree;
use crate::base::limits;
use crate::base::time::{self, Instant};
use crate::dispatch::task;
use crate::grain::directory::failures;
use crate::system::ActorSystem;

/// How long a request waits for a scan of the queues.
const WAIT: Duration = Duration::from_millis(40);

/// The time over which the messages of grains are counted.
const TRAFFIC_WINDOW: Duration = Duration::from_millis(500);

/// The shortest pause between scans.
const PAUSE: Duration = Duration::from_millis(500);

/// The pause after a scan is at least this many times its duration, which bounds the CPU share.
const PAUSE_FACTOR: u32 = 10;

#[derive(Default)]
pub(super) struct Rankings {
    queues: Scanner<Queues>,
    /// The rows of the busiest grains.
    traffic: Scanner<Vec<Value>>,
}

/// Runs one kind of scan on demand, and keeps its last result.
#[derive(Default)]
struct Scanner<T>(watch::Sender<Progress<T>>);

#[derive(Default)]
struct Progress<T> {
    is_scanning: bool,
    last: Option<Scan<T>>,
}

struct Scan<T> {
    found: T,
    actors: u64,
    began: Instant,
    /// The time spent on reading actors.
    took: Duration,
    ended: Instant,
}

#[derive(Default)]
pub(super) struct Queues {
    pub(super) mailboxes: Vec<Value>,
    pub(super) restarts: Vec<Value>,
}

/// The actors with the highest scores, by score and incarnation.
#[derive(Default)]
struct Top(BTreeMap<(usize, u64), AnyRef>);

impl Top {
    fn offer(&mut self, score: usize, actor: &AnyRef) {
        let is_full = self.0.len() == limits::ADMIN_RECENT_ROWS;
        let lowest = self
            .0
            .keys()
            .next()
            .filter(|_| is_full)
            .map_or(0, |key| key.0);
        if score > lowest {
            self.0.insert((score, actor.uid()), actor.clone());
            if is_full {
                self.0.pop_first();
            }
        }
    }

    /// Reports the scores that were ranked, since the actors have moved on by now.
    fn rows(&self, key: &str, show: impl Fn(usize) -> Value) -> Vec<Value> {
        let rows = self.0.iter().map(|((score, _), actor)| {
            let mut row = tree::describe(actor);
            if let Some(fields) = row.as_object_mut() {
                fields.insert(key.to_owned(), show(*score));
            }
            row
        });
        rows.collect()
    }
}

/// Calls `read` on the blocking pool. Returns `None` if it panics, because a grain's key is formatted by user code.
async fn blocking<T: Send + 'static>(
    system: &ActorSystem,
    read: impl FnOnce(&ActorSystem) -> T + Send + 'static,
) -> Option<T> {
    let scanned = system.clone();
    let reading = task::spawn_blocking_on(system.runtime(), move || read(&scanned));
    reading.await.ok()
}

/// Shows each actor to `visit`, with the result so far.
fn scan<T: Default>(system: &ActorSystem, mut visit: impl FnMut(&mut T, &AnyRef)) -> Scan<T> {
    let began = time::now();
    let mut found = T::default();
    let mut actors = 0;
    system.for_each_actor(&mut |actor| {
        actors += 1;
        visit(&mut found, actor);
    });
    Scan {
        found,
        actors,
        began,
        took: began.elapsed(),
        ended: time::now(),
    }
}

impl<T> Scan<T> {
    fn map<U>(self, convert: impl FnOnce(T) -> U) -> Scan<U> {
        Scan {
            found: convert(self.found),
            actors: self.actors,
            began: self.began,
            took: self.took,
            ended: self.ended,
        }
    }
}

fn scan_queues(system: &ActorSystem) -> Scan<Queues> {
    let ranked = scan(system, |(mailboxes, restarts): &mut (Top, Top), actor| {
        mailboxes.offer(actor.mailbox_len(), actor);
        restarts.offer(actor.restarts() as usize, actor);
    });
    ranked.map(|(mailboxes, restarts)| Queues {
        mailboxes: mailboxes.rows("mailbox", Value::from),
        restarts: with_failed_grains(system, restarts.rows("restarts", Value::from)),
    })
}

/// Reads each grain's count of messages twice, so that handling a message costs nothing more.
async fn scan_traffic(system: ActorSystem) -> Option<Scan<Vec<Value>>> {
    let before = blocking(&system, |system| {
        scan(system, |counts: &mut HashMap<u64, u64>, actor| {
            if actor.base().owner().is_some() {
                counts.insert(actor.uid(), actor.processed());
            }
        })
    });
    let before = before.await?;
    time::sleep(TRAFFIC_WINDOW).await;

    let after = blocking(&system, move |system| {
        let mut ranked = scan(system, |busiest: &mut Top, actor| {
            if actor.base().owner().is_some() {
                let earlier = before.found.get(&actor.uid()).copied().unwrap_or(0);
                let handled = actor.processed().saturating_sub(earlier);
                busiest.offer(usize::try_from(handled).unwrap_or(usize::MAX), actor);
            }
        });
        ranked.took += before.took;
        let seconds = (ranked.began - before.began).as_secs_f64();
        ranked.map(|busiest| busiest.rows("rate", |handled| (handled as f64 / seconds).into()))
    });
    after.await
}

/// Counts a grain across its activations, each of which has started it again after a failure.
fn with_failed_grains(system: &ActorSystem, mut rows: Vec<Value>) -> Vec<Value> {
    let failed = failures::recent(system);
    rows.retain(|row| {
        let path = row.get("path").and_then(Value::as_str);
        path.is_none_or(|path| !failed.contains_key(path))
    });
    rows.extend(failed.iter().map(|(path, failures)| {
        json!({
            "path": path,
            "kind": failures.kind,
            "is_grain": true,
            "restarts": failures.count,
            "failures": failures.count,
        })
    }));
    rows
}

impl Rankings {
    pub(super) async fn queues(
        &self,
        system: &ActorSystem,
        select: fn(&Queues) -> &Vec<Value>,
    ) -> ApiResult<Rows> {
        let scanned = system.clone();
        let scan = Box::pin(async move { blocking(&scanned, scan_queues).await });
        self.queues.read(system, scan, WAIT, select).await
    }

    pub(super) async fn traffic(&self, system: &ActorSystem) -> ApiResult<Rows> {
        let scan = Box::pin(scan_traffic(system.clone()));
        let wait = 2 * TRAFFIC_WINDOW;
        self.traffic.read(system, scan, wait, |rows| rows).await
    }
}

impl<T: Send + Sync + 'static> Scanner<T> {
    /// Starts `scan` if the last one is old, and waits up to `wait` for any that is running.
    async fn read(
        &self,
        system: &ActorSystem,
        scan: BoxFuture<'static, Option<Scan<T>>>,
        wait: Duration,
        select: fn(&T) -> &Vec<Value>,
    ) -> ApiResult<Rows> {
        let progress = &self.0;
        let is_due = progress.send_if_modified(|progress| {
            let is_old = progress
                .last
                .as_ref()
                .is_none_or(|last| last.ended.elapsed() >= PAUSE.max(last.took * PAUSE_FACTOR));
            is_old && !std::mem::replace(&mut progress.is_scanning, true)
        });
        if is_due {
            let result = progress.clone();
            task::spawn_on(system.runtime(), async move {
                result.send_replace(Progress {
                    is_scanning: false,
                    last: scan.await,
                });
            });
        }
        let mut changes = progress.subscribe();
        let finished = async {
            changes
                .wait_for(|progress| !progress.is_scanning)
                .await
                .is_ok()
        };
        time::within(wait, finished).await;
        let progress = progress.borrow();
        Ok(match &progress.last {
            Some(last) => Rows {
                rows: select(&last.found).clone(),
                note: Some(format!(
                    "background scan of {} actors, {:.1} s ago",
                    last.actors,
                    last.began.elapsed().as_secs_f64()
                )),
            },
            None => Rows {
                rows: Vec::new(),
                note: Some("the first background scan is still running".into()),
            },
        })
    }
}

//! The actors with the deepest mailboxes and the most restarts.
//!
//! Ranking them means reading every actor, so a request starts a scan on the blocking pool and waits
//! only briefly. If the scan takes longer, the request gets the previous result and its age.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::sync::watch;

use crate::actor::AnyRef;
use crate::admin::error::ApiResult;
use crate::admin::rows::Rows;
use crate::admin::tree;
use crate::base::limits;
use crate::base::panic::contain;
use crate::base::time::{self, Instant};
use crate::dispatch::task;
use crate::grain::directory::failures;
use crate::system::ActorSystem;

/// How long a request waits for a scan.
const WAIT: Duration = Duration::from_millis(40);

/// The shortest pause between scans.
const PAUSE: Duration = Duration::from_millis(500);

/// The pause after a scan is at least this many times its duration, which bounds the CPU share.
const PAUSE_FACTOR: u32 = 10;

#[derive(Default)]
pub(super) struct Rankings(watch::Sender<Progress>);

#[derive(Default)]
struct Progress {
    is_scanning: bool,
    last: Option<Scan>,
}

pub(super) struct Scan {
    pub(super) mailboxes: Vec<Value>,
    pub(super) restarts: Vec<Value>,
    actors: u64,
    began: Instant,
    next: Instant,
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
    fn rows(&self, key: &str) -> Vec<Value> {
        let rows = self.0.iter().map(|((score, _), actor)| {
            let mut row = tree::describe(actor);
            if let Some(value) = row.get_mut(key) {
                *value = (*score).into();
            }
            row
        });
        rows.collect()
    }
}

fn scan(system: &ActorSystem) -> Scan {
    let began = time::now();
    let mut actors = 0;
    let mut mailboxes = Top::default();
    let mut restarts = Top::default();
    system.for_each_actor(&mut |actor| {
        actors += 1;
        mailboxes.offer(actor.mailbox_len(), actor);
        restarts.offer(actor.restarts() as usize, actor);
    });
    Scan {
        mailboxes: mailboxes.rows("mailbox"),
        restarts: with_failed_grains(system, restarts.rows("restarts")),
        actors,
        began,
        next: time::now() + PAUSE.max(began.elapsed() * PAUSE_FACTOR),
    }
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
    pub(super) async fn read(
        &self,
        system: &ActorSystem,
        select: fn(&Scan) -> &Vec<Value>,
    ) -> ApiResult<Rows> {
        let progress = &self.0;
        let is_due = progress.send_if_modified(|progress| {
            let is_old = progress
                .last
                .as_ref()
                .is_none_or(|last| last.next <= time::now());
            is_old && !std::mem::replace(&mut progress.is_scanning, true)
        });
        if is_due {
            let scanned = system.clone();
            let result = progress.clone();
            task::spawn_blocking_on(system.runtime(), move || {
                // Formatting a grain's key runs user code.
                let mut last = None;
                contain(|| last = Some(scan(&scanned)));
                result.send_replace(Progress {
                    is_scanning: false,
                    last,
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
        time::within(WAIT, finished).await;
        let progress = progress.borrow();
        Ok(match &progress.last {
            Some(last) => Rows {
                rows: select(last).clone(),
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

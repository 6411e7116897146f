//! Finds the grains that keep their callers waiting, and logs them.
//!
//! It compares the message counts of busy activations between scans, so handlers pay nothing for it. Only
//! an activation that is suspicious is asked which handler is suspended, and replies by the next scan.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::actor::cell::SuspendedHandler;
use crate::actor::cell::deadlock::remote::{Awaited, awaited_by};
use crate::actor::cell::services::Owner;
use crate::actor::{ActorPath, AnyRef};
use crate::base::panic::contain;
use crate::base::time::{self, Instant};
use crate::grain::directory::entry::Entry;
use crate::grain::service::Service;
use crate::remote::RemoteCallee;
use crate::system::Recurring;

const SCAN_INTERVAL: Duration = Duration::from_secs(5);

/// The interval is at least this long for each active grain, which keeps scans below 1 % of a core.
const INTERVAL_PER_GRAIN: Duration = Duration::from_micros(20);

/// A handler is stuck if messages wait, and it has been suspended for this long.
const STUCK_WITH_MESSAGES: Duration = Duration::from_secs(10);

/// It is also stuck after this long without messages, unless its grain has an open stream.
const STUCK_ALONE: Duration = Duration::from_mins(1);

/// A grain is behind if its mailbox would take this long, by two measurements in a row.
const BEHIND: Duration = Duration::from_secs(30);

/// The most findings that a node lists.
const FINDINGS: usize = 100;

const WARNINGS_PER_MINUTE: u32 = 10;

/// A grain that keeps its callers waiting.
#[derive(Clone)]
pub(crate) struct Finding {
    pub(crate) path: ActorPath,
    pub(crate) trouble: Trouble,
    messages: usize,
    /// The target of the ask that the handler waits for.
    awaited: Option<String>,
    #[cfg(feature = "admin")]
    call: RunningCall,
}

#[derive(Clone, Copy)]
pub(crate) enum Trouble {
    /// The handler has been suspended for at least `age`.
    Stuck {
        handler: &'static str,
        age: Duration,
    },
    /// At the current rate, the mailbox takes `wait`. `handler` was suspended at the last scan.
    Behind {
        handler: Option<&'static str>,
        wait: Duration,
    },
}

/// Identifies one call of a handler.
#[cfg(feature = "admin")]
#[derive(Clone)]
struct RunningCall {
    entry: std::sync::Weak<Entry>,
    activation: u64,
    processed: u64,
}

#[cfg(feature = "admin")]
impl Finding {
    /// Ends the activation without its stop hook, and leaves its mailbox to the next one. Returns `false`
    /// unless the same call is still stuck.
    pub(crate) fn end_activation(&self) -> bool {
        let Some(entry) = self.call.entry.upgrade() else {
            return false;
        };
        let is_same_call = entry.activation().is_some_and(|actor| {
            actor.uid() == self.call.activation
                && actor.processed() == self.call.processed
                && !actor.is_idle()
        });
        if !is_same_call || !matches!(self.trouble, Trouble::Stuck { .. }) {
            return false;
        }
        tracing::warn!(grain = ?self.path, "ending a stuck activation at an operator's request");
        entry.discard();
        true
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.trouble {
            Trouble::Stuck { handler, age } => {
                write!(f, "`{handler}` has been running for {} s", age.as_secs())?;
            }
            Trouble::Behind { handler, wait } => {
                write!(f, "A new call would wait for {} s", wait.as_secs())?;
                if let Some(handler) = handler {
                    write!(f, ". `{handler}` is running")?;
                }
            }
        }
        if let Some(awaited) = &self.awaited {
            write!(f, ", and waits for {awaited}")?;
        }
        write!(f, ". Waiting messages: {}", self.messages)
    }
}

/// An activation that was busy at the last scan.
struct Busy {
    processed: u64,
    /// When a scan first saw that count.
    since: Instant,
    /// Set if it had made no progress, or was behind.
    handler: Option<SuspendedHandler>,
    /// Set if it was behind when it last made progress.
    backlog: Option<Backlog>,
    /// The log has a line about the current call.
    is_logged: bool,
}

#[derive(Clone, Copy)]
struct Backlog {
    wait: Duration,
    /// The measurement before also found the grain behind.
    is_confirmed: bool,
    is_logged: bool,
}

/// One pass over the activations. The maps are by incarnation.
struct Scan<'a> {
    service: &'a Service,
    now: Instant,
    before: BTreeMap<u64, Busy>,
    busy: BTreeMap<u64, Busy>,
    findings: Vec<Finding>,
}

pub(in crate::grain) async fn monitor(service: Arc<Service>) {
    let mut busy = BTreeMap::new();
    let mut interval = SCAN_INTERVAL;
    loop {
        time::sleep(interval).await;
        let mut scan = Scan {
            service: &service,
            now: time::now(),
            before: busy,
            busy: BTreeMap::new(),
            findings: Vec::new(),
        };

        let entries = service.entries();
        let count = u32::try_from(entries.len()).unwrap_or(u32::MAX);
        for entry in entries {
            tokio::task::consume_budget().await;
            if let Some(activation) = entry.activation()
                && !activation.is_idle()
            {
                // Formatting a grain's key runs user code.
                contain(|| scan.visit(&entry, &activation));
            }
        }

        *service.findings.lock() = scan.findings;
        busy = scan.busy;
        interval = SCAN_INTERVAL.max(INTERVAL_PER_GRAIN * count);
    }
}

impl Scan<'_> {
    fn visit(&mut self, entry: &Arc<Entry>, activation: &AnyRef) {
        let processed = activation.processed();
        let mut busy = Busy {
            processed,
            since: self.now,
            handler: None,
            backlog: None,
            is_logged: false,
        };
        if let Some(before) = self.before.remove(&activation.uid()) {
            let messages = activation.mailbox_len() + entry.slot.held();
            let handler = before.handler.as_ref().and_then(SuspendedHandler::name);
            let handled = processed.saturating_sub(before.processed);
            let age = self.now - before.since;
            if handled == 0 {
                busy.since = before.since;
                busy.is_logged = before.is_logged;
                // A handler can take longer than the interval between scans.
                busy.backlog = before.backlog;
            } else {
                let wait = time_for(messages, handled, age);
                busy.backlog = (wait >= BEHIND).then(|| Backlog {
                    wait,
                    is_confirmed: before.backlog.is_some(),
                    is_logged: before.backlog.is_some_and(|backlog| backlog.is_logged),
                });
            }
            if handled == 0 || busy.backlog.is_some() {
                busy.handler = Some(activation.request_suspended_handler());
            }

            let mut report = |trouble, is_logged: &mut bool| {
                let finding = self.describe(entry, activation, trouble, messages);
                *is_logged = *is_logged || self.log(entry, &finding);
                if self.findings.len() < FINDINGS {
                    self.findings.push(finding);
                }
            };
            if let Some(handler) = handler
                && handled == 0
                && is_stuck(entry, age, messages)
            {
                report(Trouble::Stuck { handler, age }, &mut busy.is_logged);
            } else if let Some(backlog) = &mut busy.backlog
                && backlog.is_confirmed
            {
                let wait = backlog.wait;
                report(Trouble::Behind { handler, wait }, &mut backlog.is_logged);
            }
        }
        self.busy.insert(activation.uid(), busy);
    }

    fn describe(
        &self,
        entry: &Arc<Entry>,
        activation: &AnyRef,
        trouble: Trouble,
        messages: usize,
    ) -> Finding {
        Finding {
            path: entry.path(),
            trouble,
            messages,
            awaited: self.awaited(activation),
            #[cfg(feature = "admin")]
            call: RunningCall {
                entry: Arc::downgrade(entry),
                activation: activation.uid(),
                processed: activation.processed(),
            },
        }
    }

    fn awaited(&self, activation: &AnyRef) -> Option<String> {
        let callee = match awaited_by(activation)? {
            Awaited::Local(path) => return Some(path.to_string()),
            Awaited::Remote(ask) => RemoteCallee::of(&ask)?,
        };
        let grain = callee.grain.as_ref();
        let path = grain.and_then(|(kind, key)| self.service.path_of(*kind, key));
        Some(match path {
            Some(path) => format!("{path} on {}", callee.node),
            None => format!("an actor on {}", callee.node),
        })
    }

    /// Returns `false` if the log has had too many such lines, so that a later scan tries again.
    fn log(&self, entry: &Entry, finding: &Finding) -> bool {
        let system = self.service.coordinator().cluster.system();
        let problem = Recurring {
            topic: "stuck grain",
            subject: entry.key.kind().text,
            lines_per_minute: WARNINGS_PER_MINUTE,
        };
        if system.line_for(problem).is_none() {
            return false;
        }
        let grain = &finding.path;
        let messages = finding.messages;
        let waits_for = finding.awaited.as_deref();
        match finding.trouble {
            Trouble::Stuck { handler, age } => tracing::warn!(
                ?grain,
                handler,
                seconds = age.as_secs(),
                waits_for,
                messages,
                "a handler has not returned, so its grain handles nothing else"
            ),
            Trouble::Behind { handler, wait } => tracing::warn!(
                ?grain,
                handler,
                seconds = wait.as_secs(),
                waits_for,
                messages,
                "a grain is far behind with its messages"
            ),
        }
        true
    }
}

fn is_stuck(entry: &Entry, age: Duration, messages: usize) -> bool {
    if messages > 0 {
        return age >= STUCK_WITH_MESSAGES;
    }
    age >= STUCK_ALONE && entry.open_streams().load(Ordering::Relaxed) == 0
}

/// Returns how long `messages` take, if `handled` have taken `elapsed`.
fn time_for(messages: usize, handled: u64, elapsed: Duration) -> Duration {
    let micros = elapsed.as_micros() * messages as u128 / u128::from(handled);
    Duration::from_micros(u64::try_from(micros).unwrap_or(u64::MAX))
}

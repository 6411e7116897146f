//! Cluster-wide schedules. The control log's leader claims each tick in the log, and then calls.
//!
//! Pausing claims the next tick without making its call, and sets the one after it to [`PAUSED`].
//! A pause has no command of its own, and the logs in data directories hold it in this form.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use futures_util::future::BoxFuture;

use crate::actor::call::origin::Origin;
use crate::actor::refs::address::Address;
use crate::actor::remoting::loopback::Loopback;
use crate::actor::{Call, WireProtocol};
use crate::base::catch_up::next_tick_millis;
use crate::base::join::try_join_all;
use crate::base::text::Sanitized;
use crate::base::{limits, time};
use crate::cluster::control::state::{Job, Op, Rejection, Timing};
use crate::dispatch::task;
use crate::grain::directory::keep_alive;
use crate::grain::handle::Grains;
use crate::grain::named::{RawReply, raw_ask};
use crate::grain::service::Service;
use crate::remote::OperationError;
use crate::system::Recurring;
use crate::wire::{Encoding, MethodId};

const MIN_INTERVAL: Duration = Duration::from_millis(100);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The next tick of a schedule that has none left.
pub(super) const NEVER: u64 = u64::MAX;
/// The next tick of a paused schedule.
const PAUSED: u64 = NEVER - 1;
/// The number of upcoming ticks that one attempt to pause covers.
const PAUSE_LOOKAHEAD: usize = 8;

const NO_CRON: &str = "cannot run a cron schedule; enable akt's `cron` feature on every node";

/// A schedule that belongs to the cluster. Created by [`Grains::schedule`].
///
/// Each tick calls a grain or an actor with a cluster-wide name at most once. Ticks missed during
/// an outage or a slow call are merged into one. A tick is lost if a node crashes while sending or
/// handling it; use a durable grain's reminder if that matters.
#[derive(Debug)]
#[must_use]
pub struct ClusterSchedule {
    grains: Grains,
    name: String,
}

/// The state of a cluster-wide schedule, returned by [`Grains::schedules`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClusterScheduleInfo {
    /// The schedule's name.
    pub name: String,
    /// The interval, unless it is a cron schedule.
    pub interval: Option<Duration>,
    /// The expression of a cron schedule, in the form in which it is stored.
    pub cron: Option<String>,
    /// The time zone of a cron schedule.
    pub zone: Option<String>,
    /// The next tick, unless the schedule is paused or has none left.
    pub next: Option<SystemTime>,
    /// Whether the schedule is paused.
    pub is_paused: bool,
}

impl ClusterScheduleInfo {
    fn new(name: String, timing: Timing, next: u64) -> Self {
        let mut info = Self {
            name,
            interval: None,
            cron: None,
            zone: None,
            next: SystemTime::UNIX_EPOCH
                .checked_add(Duration::from_millis(next))
                .filter(|_| next < PAUSED),
            is_paused: next == PAUSED,
        };
        match timing {
            Timing::Every { millis } => info.interval = Some(Duration::from_millis(millis)),
            Timing::Cron { expression, zone } => {
                info.cron = Some(expression);
                info.zone = Some(zone);
            }
        }
        info
    }
}

impl Grains {
    /// Lists the cluster-wide schedules, sorted by name.
    ///
    /// # Errors
    /// Fails if there is no quorum.
    pub async fn schedules(&self) -> Result<Vec<ClusterScheduleInfo>, OperationError> {
        let all = self.cluster().control().schedules().await?.into_iter();
        Ok(all
            .filter(|(_, (job, _))| job.method != keep_alive::METHOD.0)
            .map(|(name, (job, next))| ClusterScheduleInfo::new(name, job.timing, next))
            .collect())
    }

    /// Refers to the cluster-wide schedule with this name.
    pub fn schedule(&self, name: impl Into<String>) -> ClusterSchedule {
        ClusterSchedule {
            grains: self.clone(),
            name: name.into(),
        }
    }
}

impl ClusterSchedule {
    /// Makes `call` every `interval`, which is at least 100 ms. Replaces the schedule, but keeps its
    /// next tick if the interval is unchanged, so every node can do this at startup.
    ///
    /// # Errors
    /// Fails if the call cannot be stored or there is no quorum.
    pub async fn every<P: WireProtocol, T, E>(
        self,
        interval: Duration,
        call: Call<'_, P, T, E>,
    ) -> Result<(), OperationError> {
        if interval < MIN_INTERVAL {
            return Err(invalid("the interval must be at least 100 ms"));
        }
        self.set(
            Timing::Every {
                millis: u64::try_from(interval.as_millis()).unwrap_or(u64::MAX),
            },
            call,
        )
        .await
    }

    /// Like [`every`](Self::every), at each time that matches `cron`. All nodes need the `cron` feature.
    ///
    /// # Errors
    /// Fails if the call cannot be stored or there is no quorum.
    #[cfg(feature = "cron")]
    pub async fn cron<P: WireProtocol, T, E>(
        self,
        cron: &crate::cron::Cron,
        call: Call<'_, P, T, E>,
    ) -> Result<(), OperationError> {
        self.set(
            Timing::Cron {
                expression: cron.stored(),
                zone: cron.zone().to_owned(),
            },
            call,
        )
        .await
    }

    /// Removes the schedule. Returns `false` if it did not exist.
    ///
    /// # Errors
    /// Fails if there is no quorum.
    pub async fn cancel(self) -> Result<bool, OperationError> {
        commit(&self.grains.service, Op::Unschedule(self.name)).await
    }

    /// Stops the ticks until [`resume`](Self::resume). Returns `false` if the schedule does not
    /// exist. A tick that is already being delivered still arrives.
    ///
    /// Setting the schedule again leaves it paused, unless that changes its timing.
    ///
    /// # Errors
    /// Fails if there is no quorum.
    pub async fn pause(self) -> Result<bool, OperationError> {
        self.set_paused(true).await
    }

    /// Continues a paused schedule as if it had just been set, without the ticks that it missed.
    /// Returns `false` if the schedule does not exist.
    ///
    /// # Errors
    /// Fails if there is no quorum, or for a cron schedule if this node lacks the `cron` feature.
    pub async fn resume(self) -> Result<bool, OperationError> {
        self.set_paused(false).await
    }

    fn set_paused(self, is_paused: bool) -> BoxFuture<'static, Result<bool, OperationError>> {
        Box::pin(async move {
            let service = &self.grains.service;
            let control = service.coordinator().cluster.control();
            let began = time::now();
            while began.elapsed() < limits::CONTROL_TIMEOUT {
                let Some((job, due)) = control.schedules().await?.remove(&self.name) else {
                    return Ok(false);
                };
                if (due == PAUSED) == is_paused {
                    return Ok(true);
                }
                let now = now(service);
                let next = if is_paused {
                    PAUSED
                } else {
                    next_tick(&job.timing, now, now).ok_or_else(|| invalid(NO_CRON))?
                };
                // The leader may claim ticks before this is applied, so it also tries later ones.
                // At most one of them matches.
                let dues = std::iter::successors(Some(due), |due| {
                    (*due < PAUSED).then(|| next_tick(&job.timing, *due, *due))?
                });
                let attempts = dues.take(PAUSE_LOOKAHEAD).map(|due| {
                    let name = self.name.clone();
                    commit(service, Op::Tick { name, due, next })
                });
                if try_join_all(attempts).await?.contains(&true) {
                    return Ok(true);
                }
            }
            Err(OperationError::NoQuorum)
        })
    }

    async fn set<P: WireProtocol, T, E>(
        self,
        timing: Timing,
        call: Call<'_, P, T, E>,
    ) -> Result<(), OperationError> {
        if crate::actor::call::message_context::is_reading() {
            return Err(invalid(crate::actor::SendFault::InRead));
        }
        let (target, message) = call.into_parts();
        let mut loopback = Loopback::new(Encoding::Named);
        let service = &self.grains.service;
        let Some(Address::Grain { kind, key }) = target.address() else {
            return Err(invalid(
                "the target must be a grain or have a cluster-wide name",
            ));
        };
        service
            .directory
            .within(|| message.encode(&mut loopback))
            .map_err(|unsent| invalid(unsent.fault))?;
        let call = loopback.into_call();
        let now = now(service);
        let job = Job {
            kind,
            key: key.into(),
            method: call.method.0,
            body: call.body.clone(),
            timing,
        };
        let bytes = job.bytes() + self.name.len();
        let limit = limits::CONTROL_ENTRY_BYTES;
        if bytes > limit {
            return Err(invalid(format!(
                "the call has {bytes} bytes, limit {limit}"
            )));
        }
        let next = next_tick(&job.timing, now, now)
            .filter(|next| *next < PAUSED)
            .ok_or_else(|| invalid("the schedule never fires"))?;
        commit(
            service,
            Op::Schedule {
                name: self.name,
                job,
                next,
            },
        )
        .await
        .map(drop)
    }
}

pub(super) fn invalid(reason: impl ToString) -> OperationError {
    OperationError::Arguments(reason.to_string())
}

pub(super) async fn commit(service: &Service, op: Op) -> Result<bool, OperationError> {
    match service.coordinator().sessions.get().await?.run(op).await {
        Ok(_) => Ok(true),
        Err(Rejection::Conflict | Rejection::Split) => Ok(false),
        Err(Rejection::Full) => Err(OperationError::Full),
        Err(Rejection::NoSession) => Err(OperationError::NoQuorum),
    }
}

fn millis(time: SystemTime) -> u64 {
    u64::try_from(
        time.duration_since(SystemTime::UNIX_EPOCH)
            .unwrap_or_default()
            .as_millis(),
    )
    .unwrap_or(u64::MAX)
}

fn now(service: &Service) -> u64 {
    millis(service.coordinator().cluster.system().wall_time())
}

/// Returns the first tick after `now`, or `None` if this node cannot evaluate the timing.
fn next_tick(timing: &Timing, due: u64, now: u64) -> Option<u64> {
    match timing {
        Timing::Every { millis } => Some(next_tick_millis(due, *millis, now)),
        #[cfg(feature = "cron")]
        Timing::Cron { expression, zone } => {
            let cron = crate::cron::Cron::from_stored(expression, zone).ok()?;
            Some(cron.next_millis(now).unwrap_or(NEVER))
        }
        #[cfg(not(feature = "cron"))]
        Timing::Cron { .. } => None,
    }
}

pub(super) async fn run(service: Arc<Service>) {
    let service = &service;
    service
        .coordinator()
        .cluster
        .control()
        .while_leading(|mut applied| async move {
            // These tasks outlive the leadership, because a claimed tick must still be delivered.
            let mut firing = BTreeMap::<String, task::JoinHandle<()>>::new();
            loop {
                firing.retain(|_, task| !task.is_finished());
                let now = now(service);
                let mut wait = POLL_INTERVAL;
                for (name, (job, due)) in &applied.borrow_and_update().state.catalog.schedules {
                    wait = wait.min(if *due > now {
                        Duration::from_millis(due - now)
                    } else {
                        MIN_INTERVAL
                    });
                    if *due <= now {
                        firing.entry(name.clone()).or_insert_with(|| {
                            task::spawn(fire(Arc::clone(service), name.clone(), job.clone(), *due))
                        });
                    }
                }
                if time::within(wait, applied.changed())
                    .await
                    .is_some_and(|changed| changed.is_err())
                {
                    return;
                }
            }
        })
        .await;
}

async fn fire(service: Arc<Service>, name: String, job: Job, due: u64) {
    let Some(next) = next_tick(&job.timing, due, now(&service).max(due)) else {
        tracing::error!(name, "{NO_CRON}");
        return time::sleep(limits::GRAIN_HANDOFF_TIMEOUT).await;
    };
    let _firing = service.firing.subscribe();
    if commit(
        &service,
        Op::Tick {
            name: name.clone(),
            due,
            next,
        },
    )
    .await
        != Ok(true)
    {
        return;
    }
    let began = time::now();
    let send = |mut call: crate::actor::InboundCall| {
        call.origin = Origin::Service;
        drop(service.call(service.coordinator().me, job.kind, &job.key, call));
    };
    loop {
        match raw_ask(MethodId(job.method), job.body.clone(), send).await {
            Ok(RawReply::Ok) => return,
            Ok(RawReply::Err(error)) => {
                return warn(&service, &name, &job, "returned an error", &error);
            }
            Err(error) => {
                let may_repeat = error.not_delivered() && error.is_transient();
                if !may_repeat || began.elapsed() > limits::GRAIN_HANDOFF_TIMEOUT {
                    return warn(&service, &name, &job, "failed", &error.to_string());
                }
            }
        }
        time::sleep(MIN_INTERVAL).await;
    }
}

fn warn(service: &Service, name: &str, job: &Job, outcome: &'static str, error: &str) {
    let problem = Recurring {
        topic: "scheduled call",
        subject: outcome,
        lines_per_minute: 10,
    };
    let Some(line) = service.coordinator().cluster.system().line_for(problem) else {
        return;
    };
    let host = service.any_host(job.kind);
    tracing::warn!(
        name,
        grain = service.path_of(job.kind, &job.key).map(tracing::field::debug),
        method = host.and_then(|host| (host.vtable.method_name)(MethodId(job.method))),
        error = %Sanitized(&error),
        omitted = line.omitted,
        "a scheduled call {outcome}"
    );
}

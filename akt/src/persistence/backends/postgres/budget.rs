//! Decides how many connections a node keeps to one database, and who uses them next.
//!
//! All jobs take connections in the order in which they ask. A connection is added only after
//! callers have waited, so statements that merely overlap share one.
//!
//! Statements with [`Profile::Server`] can run for seconds, so they leave one connection to the others.
//!
//! The holder of a [`Lease`] must not ask for another, because the budget may be one connection.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::connection::{Connection, Profile};
use super::warning::Warning;
use crate::base::time::{self, Instant};

/// The waiting time within one [`WAIT_WINDOW`] that justifies another connection.
const GROW_AFTER: Duration = Duration::from_millis(20);
const WAIT_WINDOW: Duration = Duration::from_secs(1);

/// How long a login keeps the next one from starting. Its server may be frozen.
const LOGIN_INTERVAL: Duration = Duration::from_millis(500);

/// How long a server is assumed to stay full, or nearly full.
const FULL_FOR: Duration = Duration::from_secs(5);

/// A caller that has waited this long may take one of the server's last free connections.
const STARVED_AFTER: Duration = Duration::from_secs(1);

/// The connections that are kept for each one that is in use on average.
const HEADROOM: u32 = 4;

const STARVED: &str = "this node is starved of PostgreSQL connections (SQLSTATE 53300); raise the \
    server's `max_connections`, lower `pool_max` on the nodes, or use a pooler";

pub(super) struct Budget {
    max: usize,
    /// Held by the first of the waiting callers. This lock is fair.
    queue: tokio::sync::Mutex<()>,
    changed: Notify,
    /// Callers with [`Profile::Server`] wait here first, so that they do not block `queue`.
    server_queue: tokio::sync::Mutex<()>,
    server_released: Notify,
    state: Mutex<State>,
    pub(super) starvation: Warning,
}

struct State {
    /// The most recently used is last.
    idle: Vec<Idle>,
    /// Includes the `logins`.
    leases: usize,
    /// The `leases` with [`Profile::Server`].
    server_leases: usize,
    logins: usize,
    last_login: Instant,
    waited: Duration,
    window_end: Instant,
    /// The total duration of the leases since the last [`Budget::trim`].
    busy: Duration,
    /// The limit until `full_until`.
    reduced_max: usize,
    full_until: Instant,
    nearly_full_until: Instant,
}

struct Idle {
    connection: Connection,
    since: Instant,
}

/// The right to one connection. Dropping the lease returns its connection, if it has one.
pub(super) struct Lease<'a> {
    budget: &'a Budget,
    profile: Profile,
    /// If a new lease has none, its holder opens one.
    pub(super) connection: Option<Connection>,
    pub(super) since: Instant,
    /// The holder could also wait for one of the node's other connections.
    pub(super) is_optional: bool,
    is_logging_in: bool,
}

impl State {
    fn size(&self) -> usize {
        self.idle.len() + self.leases
    }

    fn limit(&self, max: usize, now: Instant) -> usize {
        if now < self.full_until {
            self.reduced_max
        } else {
            max
        }
    }

    fn needs_more(&self, now: Instant, is_starved: bool) -> bool {
        now < self.window_end
            && self.waited >= GROW_AFTER
            && (self.logins == 0 || now >= self.last_login + LOGIN_INTERVAL)
            && (is_starved || now >= self.nearly_full_until)
    }

    /// Closes the least recently used of the idle connections.
    fn keep_idle(&mut self, count: usize) {
        let excess = self.idle.len().saturating_sub(count);
        self.idle.drain(..excess);
    }
}

impl Budget {
    pub(super) fn new(max: usize) -> Self {
        let now = time::now();
        Self {
            max,
            queue: tokio::sync::Mutex::new(()),
            changed: Notify::new(),
            server_queue: tokio::sync::Mutex::new(()),
            server_released: Notify::new(),
            state: Mutex::new(State {
                idle: Vec::new(),
                leases: 0,
                server_leases: 0,
                logins: 0,
                last_login: now,
                waited: Duration::ZERO,
                window_end: now,
                busy: Duration::ZERO,
                reduced_max: max,
                full_until: now,
                nearly_full_until: now,
            }),
            starvation: Warning::default(),
        }
    }

    /// Returns how many connections the node has, or can expect to get.
    pub(super) fn capacity(&self) -> usize {
        let now = time::now();
        let state = self.state.lock();
        let limit = state.limit(self.max, now);
        if now < state.nearly_full_until {
            limit.min(state.size().max(1))
        } else {
            limit
        }
    }

    /// Waits for a lease, preferably of a connection with `profile`. The caller first `asked` then.
    pub(super) async fn lease(&self, profile: Profile, asked: Instant) -> Lease<'_> {
        let _first_of_profile = match profile {
            Profile::Server => Some(self.server_queue.lock().await),
            Profile::Own => None,
        };
        loop {
            while !self.is_below_limit(profile) {
                self.check_starvation(asked);
                // A reduced limit expires without a notification.
                time::within(GROW_AFTER, self.server_released.notified()).await;
            }
            let _first = self.queue.lock().await;
            // The budget may shrink meanwhile.
            while self.is_below_limit(profile) {
                let now = time::now();
                if let Some(lease) = self.try_lease(profile, self.check_starvation(asked)) {
                    return lease;
                }
                time::within(GROW_AFTER, self.changed.notified()).await;
                self.note_wait(now);
            }
        }
    }

    fn is_below_limit(&self, profile: Profile) -> bool {
        if profile == Profile::Own {
            return true;
        }
        let state = self.state.lock();
        state.server_leases == 0 || state.server_leases + 1 < state.limit(self.max, time::now())
    }

    /// Returns `true` if the caller is starved, and warns if a full server is the cause.
    fn check_starvation(&self, asked: Instant) -> bool {
        let now = time::now();
        let is_starved = now >= asked + STARVED_AFTER;
        if is_starved && now < self.state.lock().full_until {
            self.starvation.raise(STARVED.to_owned());
        }
        is_starved
    }

    fn try_lease(&self, profile: Profile, is_starved: bool) -> Option<Lease<'_>> {
        let mut state = self.state.lock();
        let now = time::now();
        state
            .idle
            .retain(|idle| !idle.connection.client.is_closed());
        let size = state.size();
        let may_grow = size < state.limit(self.max, now) && state.needs_more(now, is_starved);
        let is_optional = size > state.logins && !is_starved;
        // Reusing the latest connection lets the others time out.
        let has_profile = |idle: &Idle| idle.connection.profile == Some(profile);
        let matching = state.idle.iter().rposition(has_profile);
        let connection = match matching {
            Some(index) => Some(state.idle.remove(index).connection),
            None if size == 0 || may_grow => {
                state.logins += 1;
                state.last_login = now;
                None
            }
            None => Some(state.idle.pop()?.connection),
        };
        state.leases += 1;
        state.server_leases += usize::from(profile == Profile::Server);
        Some(Lease {
            budget: self,
            profile,
            is_logging_in: connection.is_none(),
            connection,
            since: now,
            is_optional,
        })
    }

    /// Counts the time since `began` as a delay that another connection would have avoided.
    pub(super) fn note_wait(&self, began: Instant) {
        let now = time::now();
        let mut state = self.state.lock();
        if now >= state.window_end {
            state.waited = Duration::ZERO;
            state.window_end = now + WAIT_WINDOW;
        }
        state.waited += now - began;
    }

    /// Gives up one connection, except the last, after the server has refused another. Returns
    /// `false` if the node has none to wait for.
    pub(super) fn shrink(&self) -> bool {
        let mut state = self.state.lock();
        let open = state.size() - state.logins;
        state.reduced_max = open.saturating_sub(1).max(1);
        state.full_until = time::now() + FULL_FOR;
        let idle = state
            .reduced_max
            .saturating_sub(state.leases - state.logins);
        state.keep_idle(idle);
        drop(state);
        if open == 0 {
            self.starvation.raise(STARVED.to_owned());
        }
        open > 0
    }

    pub(super) fn note_nearly_full(&self) {
        self.state.lock().nearly_full_until = time::now() + FULL_FOR;
    }

    pub(super) fn close_idle_for(&self, duration: Duration) {
        let mut state = self.state.lock();
        let now = time::now();
        state.idle.retain(|idle| now - idle.since < duration);
    }

    /// Closes the connections that the load of the last `period` does not justify. A timeout alone
    /// would keep each one that is used now and then.
    pub(super) fn trim(&self, period: Duration) {
        let mut state = self.state.lock();
        let busy = std::mem::take(&mut state.busy) * HEADROOM;
        let needed = busy.as_micros() / period.as_micros() + 1;
        state.keep_idle(usize::try_from(needed).unwrap_or(usize::MAX));
    }
}

impl Lease<'_> {
    /// Adds the connection that the holder has opened.
    pub(super) fn fill(&mut self, connection: Connection) {
        debug_assert!(self.is_logging_in, "the lease has had a connection");
        self.connection = Some(connection);
        self.is_logging_in = false;
        self.since = time::now();
        let mut state = self.budget.state.lock();
        state.logins -= 1;
        state.waited = Duration::ZERO;
    }
}

impl Drop for Lease<'_> {
    fn drop(&mut self) {
        let now = time::now();
        let mut state = self.budget.state.lock();
        state.leases -= 1;
        state.server_leases -= usize::from(self.profile == Profile::Server);
        state.logins -= usize::from(self.is_logging_in);
        state.busy += now - self.since;
        // A login may still fail, so it must not displace an open connection.
        if state.size() - state.logins < state.limit(self.budget.max, now)
            && let Some(connection) = self.connection.take()
        {
            state.idle.push(Idle {
                connection,
                since: now,
            });
        }
        drop(state);
        self.budget.changed.notify_one();
        if self.profile == Profile::Server {
            self.budget.server_released.notify_one();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn projections_leave_one_connection_to_other_jobs() {
        let budget = Budget::new(3);
        let lease = |profile| budget.lease(profile, time::now());
        let first = lease(Profile::Server).await;
        let _second = lease(Profile::Server).await;
        let mut third = pin!(lease(Profile::Server));
        assert!(time::within(FULL_FOR, third.as_mut()).await.is_none());
        assert!(time::within(FULL_FOR, lease(Profile::Own)).await.is_some());
        drop(first);
        assert!(time::within(FULL_FOR, third).await.is_some());
    }
}

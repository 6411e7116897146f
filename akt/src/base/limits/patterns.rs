//! Circuit breakers, retries, throttles and routers.

use std::time::Duration;

use crate::base::backoff::Backoff;

/// Failure rate threshold for opening a circuit breaker. Set by `BreakerBuilder::failure_rate`.
pub(crate) const BREAKER_FAILURE_RATE: f64 = 0.5;

/// Minimum number of calls in a circuit breaker's window for its failure rate to be meaningful. Set
/// by `BreakerBuilder::min_calls`.
pub(crate) const BREAKER_CALLS_MIN: u32 = 10;

/// How long an open circuit refuses every call before it lets a probe through. Set by
/// `BreakerBuilder::open_for`.
///
/// Long enough for a process to be started again.
pub(crate) const BREAKER_OPEN: Duration = Duration::from_secs(30);

/// How long a circuit breaker remembers the outcome of a call. Set by `BreakerBuilder::window`.
pub(crate) const BREAKER_WINDOW: Duration = Duration::from_secs(60);

/// Number of buckets in a circuit breaker's window. Outcomes expire a bucket at a time. Set by
/// `BreakerBuilder::window`.
pub(crate) const BREAKER_BUCKETS: u32 = 12;

/// Maximum number of buckets in a circuit breaker's window. Each takes 16 bytes, and finer
/// resolution has no benefit.
pub(crate) const BREAKER_BUCKETS_MAX: u32 = 1024;

/// Number of concurrent probes that a half-open circuit allows. Set by
/// `BreakerBuilder::half_open_calls`.
pub(crate) const BREAKER_PROBES: u32 = 1;

/// Probes that must succeed before a half-open circuit closes. Set by
/// `BreakerBuilder::half_open_successes`.
pub(crate) const BREAKER_SUCCESSES: u32 = 1;

/// Number of attempts a retry makes, including the first. Set by `RetryPolicy::attempts`.
pub(crate) const RETRY_ATTEMPTS: u32 = 4;

/// Maximum delay after the first attempt. It doubles with each retry. Set by
/// `RetryPolicy::backoff`.
pub(crate) const RETRY_BACKOFF_FIRST: Duration = Duration::from_millis(100);

/// Maximum delay between attempts. Set by `RetryPolicy::backoff`.
pub(crate) const RETRY_BACKOFF_LAST: Duration = Duration::from_secs(10);

/// Overall timeout of a retry, including all attempts and delays. Set by `RetryPolicy::within`.
pub(crate) const RETRY_WITHIN: Duration = Duration::from_secs(60);

/// Maximum number of callers waiting on a throttle; further ones are rejected. Set by
/// `Throttle::max_waiting`.
///
/// Together with the rate, this bounds the waiting time.
pub(crate) const THROTTLE_WAITING: usize = 1024;

/// Maximum timer lateness that a throttle compensates for. It is two timer ticks, which is 2 ms, or
/// 32 ms on Windows. Compensating for a longer stall would cause a burst.
pub(crate) const THROTTLE_TIMER_SLACK: Duration = if cfg!(windows) {
    THROTTLE_TIMER_SLACK_ON_WINDOWS
} else {
    Duration::from_millis(2)
};

/// By default, the timers of Windows fire every 15.6 ms.
pub(crate) const THROTTLE_TIMER_SLACK_ON_WINDOWS: Duration = Duration::from_millis(32);

/// How long an aggregate collects replies. Set by `Aggregate::within`.
pub(crate) const AGGREGATE_WITHIN: Duration = Duration::from_secs(30);

/// Maximum number of concurrent asks in a batch or aggregate. Set by `concurrency`.
pub(crate) const BATCH_ASKS: usize = 1024;

/// Maximum number of routees per router. Every change copies the routing table, so that senders need
/// no lock. That includes a hash ring, which has [`ROUTER_VIRTUAL_NODES`] points per routee.
pub(crate) const ROUTER_ROUTEES: usize = 1024;

/// Number of points per routee on a consistent-hash ring. This balances keys to within about 10%.
/// Set by `PoolBuilder::virtual_nodes` and `GroupBuilder::virtual_nodes`.
pub(crate) const ROUTER_VIRTUAL_NODES: u32 = 128;

/// Maximum number of points per routee. The ring of the largest router then takes 64 MiB.
pub(crate) const ROUTER_VIRTUAL_NODES_MAX: u32 = 4096;

/// Maximum load of a routee, as a multiple of the mean, under consistent hashing with bounded
/// loads. Set by `bounded_hash`.
pub(crate) const ROUTER_LOAD_FACTOR: f64 = 1.25;

/// Number of messages below which a routee is never considered overloaded. Under light load, a
/// bound based on the mean would redirect every other message for a key.
pub(crate) const ROUTER_LOAD_FLOOR: usize = 16;

/// Maximum number of pending asks in a router that gathers replies. Further callers find it full.
/// Set by `PoolBuilder::max_pending` and `GroupBuilder::max_pending`.
pub(crate) const ROUTER_PENDING_ASKS: usize = 65_536;

/// How often a router that gathers replies polls for abandoned asks that are remote or were never
/// awaited. Not configurable: until then, they only count against [`ROUTER_PENDING_ASKS`].
pub(crate) const ROUTER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum number of queued resize requests per pool. Further callers wait.
pub(crate) const ROUTER_RESIZES: usize = 16;

/// Maximum number of consecutive replacements of a routee that terminates within
/// [`ROUTER_STABLE_AFTER`] of starting. Its slot is then abandoned. Set by
/// `PoolBuilder::replacements`.
pub(crate) const ROUTER_REPLACEMENTS: u32 = 10;

/// Uptime after which a terminated routee is replaced immediately and its replacement count resets.
pub(crate) const ROUTER_STABLE_AFTER: Duration = Duration::from_secs(10);

/// Backoff between replacements of short-lived routees. Set by `PoolBuilder::replacements`.
pub(crate) const ROUTER_BACKOFF: Backoff =
    Backoff::exponential(Duration::from_millis(10), Duration::from_secs(1)).jitter(0.25);

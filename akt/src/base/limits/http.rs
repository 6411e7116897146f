//! The HTTP API and its WebSocket.

use std::time::Duration;

/// Maximum size of the body of a request to the HTTP API. Set with `Api::body_limit`.
pub(crate) const HTTP_BODY_BYTES: usize = 1 << 20;

/// Maximum length of an `Idempotency-Key` header.
pub(crate) const HTTP_IDEMPOTENCY_KEY_BYTES: usize = 255;

/// How long the HTTP API waits for a request's body, and then for the reply. Set with `Api::timeout`.
///
/// It is shorter than [`HTTP_DRAIN`], so that a shutdown does not cut a call off.
pub(crate) const HTTP_TIMEOUT: Duration = Duration::from_secs(8);

/// How long a call must have waited before it is skipped because its HTTP or WebSocket client has left.
pub(crate) const HTTP_MIN_PATIENCE: Duration = Duration::from_millis(100);

/// How often an idle event stream sends a comment, so that proxies keep it open.
pub(crate) const HTTP_KEEP_ALIVE: Duration = Duration::from_secs(15);

/// How long a browser waits before it reopens an event stream.
pub(crate) const HTTP_RECONNECT_DELAY: Duration = Duration::from_millis(500);

/// Maximum number of connections of `http::serve`. Another one replaces an idle one, or gets 503.
pub(crate) const HTTP_CONNECTIONS: usize = 16_384;

/// How long `http::serve` waits for the head of a connection's next request. This exceeds the usual
/// idle timeout of a load balancer, 60 seconds, so that the balancer closes first.
pub(crate) const HTTP_IDLE_TIMEOUT: Duration = Duration::from_secs(75);

/// The longest idle timeout that can be set. hyper adds it to an instant, which must not overflow.
pub(crate) const HTTP_IDLE_TIMEOUT_MAX: Duration = Duration::from_hours(24);

/// How long an idle connection stays open after shutdown has begun. A request that is already on its
/// way gets a response that closes the connection, instead of a reset.
pub(crate) const HTTP_IDLE_GRACE: Duration = Duration::from_millis(500);

/// How long a shutdown waits for HTTP requests, unless the shutdown timeout is shorter.
pub(crate) const HTTP_DRAIN: Duration = Duration::from_secs(9);

/// The limits of a WebSocket.
pub(crate) mod socket {
    use std::ops::RangeInclusive;
    use std::time::Duration;

    pub(crate) const CALLS: usize = 256;
    pub(crate) const SUBSCRIPTIONS: usize = 1024;
    /// For the open calls together, and again for the subscriptions. Their arguments stay in memory.
    pub(crate) const REQUEST_BYTES: usize = 256 << 10;
    /// Subscriptions pause while this much is unacknowledged. It is HTTP/2's initial window.
    pub(crate) const WINDOW_BYTES: usize = 64 << 10;
    /// How long a view may be behind before its client is told.
    pub(crate) const STALE_AFTER: Duration = Duration::from_secs(2);
    /// The shortest interval at which an idle socket is authenticated again.
    pub(crate) const IDLE_REAUTHENTICATION: Duration = Duration::from_secs(1);
    /// A smaller result has little to save, and comparing a larger one would block its thread.
    pub(crate) const PATCHED_RESULT_BYTES: RangeInclusive<u32> = 128..=1 << 20;
    /// The results that a process keeps in order to compute patches.
    pub(crate) const PATCH_BASE_BYTES: usize = 64 << 20;
}

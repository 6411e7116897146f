//! Metrics, traces and the admin server.

use std::time::Duration;

/// Maximum number of handlers with their own metrics. Others share the label `<other>`.
pub(crate) const METRIC_SERIES: usize = 2048;

/// After a handler call that is shorter than this, metrics time only a sample of the calls.
pub(crate) const METRIC_FAST_HANDLER: Duration = Duration::from_micros(20);

/// Metrics time one in this many calls of a [fast](METRIC_FAST_HANDLER) handler.
pub(crate) const METRIC_SAMPLE_PERIOD: u64 = 16;

/// Replaces [`METRIC_SAMPLE_PERIOD`] while a thread calls a handler over 100,000 times per second.
pub(crate) const METRIC_BUSY_SAMPLE_PERIOD: u64 = 256;

/// Maximum number of actors that a metrics scrape scans itself. More are scanned in the background.
pub(crate) const METRIC_INLINE_SCAN: u64 = 20_000;

/// Maximum size of the formatted arguments in an OpenTelemetry span.
pub(crate) const TRACE_ARGUMENT_BYTES: usize = 1024;

/// The most connections that the admin server has open. Further clients wait to be accepted.
pub(crate) const ADMIN_CONNECTIONS: usize = 256;

/// How long the admin server waits for the head of a request.
pub(crate) const ADMIN_HEADER_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a request to the admin server may take, including the transfer of its response.
pub(crate) const ADMIN_REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

/// How long the admin API waits for a member before it reports the member as unreachable.
pub(crate) const ADMIN_QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// How long the admin server waits for a count of the waiting calls.
pub(crate) const ADMIN_BACKLOG_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum size of a request that changes stored data.
pub(crate) const ADMIN_REPAIR_BYTES: usize = 32 << 20;

/// The most rows in a page of the admin API.
pub(crate) const ADMIN_PAGE_ROWS: usize = 1000;

/// How many actors per ranking, dead letters and membership events a node keeps for the admin API.
pub(crate) const ADMIN_RECENT_ROWS: usize = 100;

/// How many samples of throughput and latency a node keeps, at one per second.
pub(crate) const ADMIN_HISTORY_SAMPLES: usize = 300;

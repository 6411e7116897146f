//! The test kit.

use std::time::Duration;

/// Real-time limit of a test. Set by `TestKitBuilder::limit`.
///
/// Tests in virtual time take milliseconds, so this catches infinite loops.
pub(crate) const TEST_LIMIT: Duration = Duration::from_secs(60);

/// How far virtual time may jump with nothing else happening until a test counts as stuck.
///
/// Longer than what tests wait for, and short enough for tokio's timers.
pub(crate) const TEST_HORIZON: Duration = Duration::from_secs(365 * 24 * 3600);

/// Timeout of a test expectation. Set by `TestKitBuilder::expect_timeout`, or per expectation by
/// `within`.
pub(crate) const TEST_EXPECT_TIMEOUT: Duration = Duration::from_secs(3);

/// Maximum number of actors, messages and dead letters listed in a test failure.
pub(crate) const TEST_LISTED: usize = 32;

/// Maximum number of unread messages or events in a probe, mock or test kit. Further ones are only
/// counted.
pub(crate) const TEST_KEPT: usize = 65_536;

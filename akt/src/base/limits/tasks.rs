//! Reminders and durable tasks.

use std::time::Duration;

use crate::base::backoff::Backoff;

/// How often a node checks the store for reminders and durable sends that other nodes wrote.
pub(crate) const REMINDER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How long until a reminder or durable send that was not handled is delivered again.
pub(crate) const REMINDER_RETRY: Duration = Duration::from_secs(5);

/// How long a reminder or durable send is postponed after its handler first failed.
pub(crate) const REMINDER_FAILURE_DELAY: Duration = Duration::from_secs(30);

/// The delay doubles with each further failure, up to this.
pub(crate) const REMINDER_FAILURE_DELAY_MAX: Duration = Duration::from_mins(15);

/// How often a grain checks that its task is running, and a task that it is still wanted.
pub(crate) const TASK_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// How often a grain checks that a task which has yet to start is in some node's queue.
pub(crate) const TASK_WAITING_CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// The delays after a task's failures, by default.
pub(crate) const TASK_BACKOFF: Backoff =
    Backoff::exponential(REMINDER_FAILURE_DELAY, REMINDER_FAILURE_DELAY_MAX);

/// After this many crashes in a row, a task is suspected of causing them.
pub(crate) const TASK_SUSPECT_CRASHES: u32 = 2;

/// How many suspects a node runs at once, after that crash and after each further one. The last must be 1.
pub(crate) const TASK_SUSPECT_GROUPS: [u32; 3] = [32, 4, 1];

/// The least delay of a suspect. It grows with each crash in isolation.
pub(crate) const TASK_CRASH_BACKOFF: Backoff =
    Backoff::exponential(Duration::from_secs(10), REMINDER_FAILURE_DELAY_MAX).factor(3.0);

/// How long the attempt of a suspect without a timeout keeps other suspects waiting.
pub(crate) const TASK_ISOLATION_TIME: Duration = Duration::from_mins(1);

/// How many tasks of one type a node runs at once, by default.
pub(crate) const TASK_LIMIT: usize = 64;

/// How many tasks of one type wait in a node's memory. Further ones wait in the store.
pub(crate) const TASK_QUEUE: usize = 100_000;

/// How many of them wait for that node's own capacity. Further ones may run on other hosts.
pub(crate) const TASK_LOCAL_QUEUE: usize = 10_000;

/// How often a grain checks a waiting task that its scheduler can find in the store.
pub(crate) const TASK_SCANNED_CHECK_INTERVAL: Duration = Duration::from_hours(24);

/// The longest time between two scans for waiting tasks.
pub(crate) const TASK_SCAN_INTERVAL_MAX: Duration = Duration::from_mins(15);

/// How many tasks of one type a node may have claimed in their first commit without having capacity.
pub(crate) const TASK_EARLY_CLAIMS: usize = 1024;

/// How long such a task waits for capacity before it joins the queue.
pub(crate) const TASK_EARLY_CLAIM_WAIT: Duration = Duration::from_millis(250);

/// How long an attempt keeps its capacity while its grain has not committed its claim.
pub(crate) const TASK_CLAIM_PATIENCE: Duration = Duration::from_secs(1);

/// For how many such grains the attempts of one type wait without capacity on a node.
pub(crate) const TASK_STALLED_GRAINS: usize = 64;

/// How long a node holds a scheduler's request while an attempt is unchanged.
pub(crate) const TASK_WATCH_TIME: Duration = Duration::from_secs(3);

/// How long a task waits for its result to be handled, before it has the result stored instead.
pub(crate) const TASK_DELIVERY_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a task may continue on a node that is stopping, by default.
pub(crate) const TASK_GRACE_PERIOD: Duration = Duration::from_secs(10);

/// How much longer that node waits for the results to be committed.
pub(crate) const TASK_RESULT_GRACE: Duration = Duration::from_secs(5);

/// How long a task waits for its grain to take a progress call.
pub(crate) const TASK_PROGRESS_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a task waits for its grain to commit a report, before it sends the report again.
pub(crate) const TASK_COMMIT_TIMEOUT: Duration = Duration::from_secs(30);

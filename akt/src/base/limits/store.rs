//! Stores, and the operations on stored data.

use std::time::Duration;

/// How often a node checks the store for expired idempotency keys and failed calls.
pub(crate) const EXPIRY_POLL_INTERVAL: Duration = Duration::from_secs(10);

/// How long other nodes leave expired records to the node that found them.
pub(crate) const EXPIRY_CLAIM: Duration = Duration::from_mins(5);

/// Timeout of one store operation, and of the wait before it.
pub const STORE_TIMEOUT: Duration = Duration::from_secs(10);

/// The interval at which a named durable actor tries to reload its state during an outage, and at
/// which an entity whose row is locked tries again.
pub(crate) const STORE_RETRY: Duration = Duration::from_millis(250);

/// How often a member probes its store while nothing else uses it.
pub(crate) const STORE_PROBE_INTERVAL: Duration = Duration::from_millis(500);

/// Timeout of such a probe.
pub(crate) const STORE_PROBE_TIMEOUT: Duration = Duration::from_millis(2500);

/// How long the store must have been silent before a member reports that it cannot reach it.
pub(crate) const STORE_SILENCE: Duration = Duration::from_secs(4);

/// How often a grain for whose reply a caller waits checks the store, while another node may be serving it.
pub(crate) const CONTEST_INTERVAL: Duration = Duration::from_secs(15);

/// Default number of connections to PostgreSQL that each job may use at once.
pub(crate) const POSTGRES_POOL_SIZE: usize = 4;

/// Default time after which an unused connection to PostgreSQL is closed.
pub(crate) const POSTGRES_IDLE_TIMEOUT: Duration = Duration::from_secs(10);

/// How long maintenance may queue for a PostgreSQL lock, and thereby block other statements.
pub(crate) const POSTGRES_LOCK_TIMEOUT: Duration = Duration::from_millis(250);

/// How often maintenance checks whether the short transactions that hold its locks have ended.
pub(crate) const POSTGRES_LOCK_POLL: Duration = Duration::from_millis(20);

/// How long maintenance waits before it reports its blocker. By default, autovacuum yields after 1 s.
pub(crate) const POSTGRES_MAINTENANCE_WAIT: Duration = Duration::from_secs(2);

/// Maximum number of entities in one transaction.
pub(crate) const STORE_BATCH: usize = 1024;

/// The size at which a transaction takes no more entities.
pub const STORE_BATCH_BYTES: usize = 8 << 20;

/// Maximum number of events or due records in one read.
pub(crate) const STORE_PAGE: usize = 256;

/// The size at which a read of one entity's events or due records ends.
pub(crate) const STORE_PAGE_BYTES: usize = 1 << 20;

/// The number of durable sends that a grain reads at once while it is behind its senders, and its
/// handlers keep up with the store.
pub(crate) const STORE_BACKLOG_PAGE: usize = 1024;

/// How long counting the rows of all kinds may take.
pub(crate) const STORE_USAGE_TIMEOUT: Duration = Duration::from_secs(50);

/// How often a node checks that the store has not gone back in time.
pub(crate) const RESTORE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// How long a repair waits for each member to confirm that it has stopped the grain.
pub(crate) const REPAIR_STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// Maximum number of records that one write of a purge deletes.
pub(crate) const PURGE_RECORDS: usize = 16_384;

/// How often the keys of a kind with `expire_after` are read per lifetime, and idempotency keys
/// per maximum age.
pub(crate) const EXPIRY_SWEEPS: u32 = 8;

/// How long one request migrates grains, or counts or erases dropped fields, before it returns a cursor.
pub(crate) const UPGRADE_BATCH_TIME: Duration = Duration::from_millis(500);

/// How often a pass tries to erase dropped fields from one page of entries.
pub(crate) const DROPPED_FIELDS_ATTEMPTS: usize = 8;

/// How many times as long as a page has taken the pass then pauses.
pub(crate) const DROPPED_FIELDS_PAUSE_FACTOR: u32 = 3;

/// The number of a kind's waiting calls at which the metrics and the admin tables stop counting.
pub(crate) const BACKLOG_CALLS: u64 = 10_000;

/// Maximum number of entities that a system loads at the same time.
pub(crate) const STORE_RECOVERIES: usize = 256;

/// How long an entity waits for its turn to be loaded.
pub(crate) const STORE_RECOVERY_WAIT: Duration = Duration::from_secs(30);

/// Maximum number of data keys that an encrypted store keeps in memory.
pub(crate) const KEY_CACHE: usize = 262_144;

/// How often one entity can be erased. It is part of the stored format.
pub(crate) const ERASURES_MAX: u32 = (1 << 23) - 1;

/// Maximum number of reminders and durable sends that an erasure deletes at once. Any others are
/// unreadable, and are deleted when they are due.
pub(crate) const ERASURE_RECORDS: usize = 4096;

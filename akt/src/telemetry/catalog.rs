//! The definitions of all metrics.
//!
//! To add one, define it here and run the `telemetry` tests with `BLESS=1`, which updates the manual.
//! Its value can come from a `Measure` that the subsystem counts or times, or from statistics that
//! it exposes; see `system::metering`.

use std::borrow::Cow;

use crate::actor::DeadLetterReason;
use crate::actor::meter::Measure;
#[cfg(feature = "cluster")]
use crate::cluster::control::stats::ClusterStats;
#[cfg(feature = "crdt")]
use crate::crdt::ReplicatorStats;
#[cfg(feature = "datacenter")]
use crate::datacenter::{State, Table};
#[cfg(feature = "cluster")]
use crate::grain::Grains;
#[cfg(feature = "pubsub")]
use crate::pubsub::PubSubStats;
#[cfg(feature = "remote")]
use crate::remote::RemoteStats;
#[cfg(any(feature = "cluster", feature = "stream"))]
use crate::telemetry::scrape::labeled;
use crate::telemetry::scrape::{Rows, Scrape, single};
use crate::telemetry::{Family, Kind, Sample, Value};

/// The description of a metric.
#[derive(Debug)]
pub struct Definition {
    /// The Prometheus name.
    pub name: &'static str,
    /// The metric's type.
    pub kind: Kind,
    /// The names of its labels.
    pub labels: &'static [&'static str],
    /// A one-line description.
    pub help: &'static str,
    rows: fn(&Scrape<'_>) -> Rows,
}

impl Definition {
    pub(super) fn read(&self, scrape: &Scrape<'_>) -> Family {
        let mut rows = (self.rows)(scrape);
        rows.sort_by(|(a, _), (b, _)| a.cmp(b));
        let samples = rows.into_iter().map(|(values, value)| {
            let labels = self.labels.iter().copied().zip(values.map(Cow::into_owned));
            let labels = labels.collect();
            Sample { labels, value }
        });
        Family {
            name: self.name,
            help: self.help,
            kind: self.kind,
            samples: samples.collect(),
        }
    }
}

/// Returns the metrics of the enabled cargo features.
pub fn catalog() -> impl Iterator<Item = &'static Definition> {
    const ALL: &[&[Definition]] = &[
        ACTORS,
        #[cfg(feature = "remote")]
        REMOTE,
        #[cfg(feature = "cluster")]
        CLUSTER,
        #[cfg(feature = "persistence")]
        PERSISTENCE,
        #[cfg(all(feature = "cluster", feature = "persistence"))]
        BACKLOG,
        #[cfg(feature = "saga")]
        SAGA,
        #[cfg(all(feature = "cluster", feature = "persistence"))]
        PROJECTIONS,
        #[cfg(feature = "pubsub")]
        PUBSUB,
        #[cfg(feature = "crdt")]
        CRDT,
        #[cfg(feature = "datacenter")]
        DATACENTERS,
        #[cfg(feature = "stream")]
        STREAMS,
        #[cfg(feature = "http")]
        HTTP,
    ];
    ALL.iter().copied().flatten()
}

/// Expands entries of the form `Kind name(labels) "help" => rows;`.
macro_rules! metrics {
    ($($kind:ident $name:ident($($label:ident),*) $help:literal => $rows:expr;)*) => {
        &[$(Definition {
            name: stringify!($name),
            kind: Kind::$kind,
            labels: &[$(stringify!($label)),*],
            help: $help,
            rows: $rows,
        }),*]
    };
}

const ACTORS: &[Definition] = metrics! {
    Counter akt_messages_total(kind, method) "Messages passed to a handler."
        => |s| s.count_by_handler(|totals| totals.count);
    Counter akt_handler_errors_total(kind, method)
        "Calls in which a handler returned an error or panicked. Errors that it sends through a Reply argument are not counted."
        => |s| s.count_by_handler(|totals| totals.errors);
    Histogram akt_handler_duration_seconds(kind, method)
        "Time from the start of a handler to its completion, including awaits. Sampled for fast handlers."
        => |s| s.handler_durations();
    Gauge akt_actors(kind) "Live actors, including grains."
        => |s| s.census(|kind| kind.actors);
    Gauge akt_actors_suspended(kind) "Suspended actors."
        => |s| s.census(|kind| kind.suspended);
    Gauge akt_mailbox_messages(kind) "Messages waiting in all mailboxes."
        => |s| s.census(|kind| kind.queued);
    Gauge akt_mailbox_max_messages(kind) "Messages waiting in the longest mailbox."
        => |s| s.census(|kind| kind.longest_queue);
    Gauge akt_stashed_messages(kind) "Messages in all stashes."
        => |s| s.census(|kind| kind.stashed);
    Counter akt_actors_spawned_total() "Actors spawned, including grain activations."
        => |s| single(s.stats.spawned as f64);
    Counter akt_actors_stopped_total() "Actors that terminated for any reason."
        => |s| single(s.stats.ended as f64);
    Counter akt_actors_failed_total() "Actors that terminated because of a failure."
        => |s| single(s.stats.ended_by_failure as f64);
    Counter akt_actors_passivated_total() "Actors that terminated by passivation or eviction."
        => |s| single(s.stats.passivated as f64);
    Counter akt_actor_failures_total(kind)
        "Panics and other failures, whether or not a restart followed."
        => |s| s.count_by_kind(Measure::ACTOR_FAILURE);
    Counter akt_actor_restarts_total(kind) "Restarts."
        => |s| s.count_by_kind(Measure::ACTOR_RESTART);
    Counter akt_actor_reinstatements_total(kind) "Suspended actors that were reinstated."
        => |s| s.count_by_kind(Measure::ACTOR_REINSTATEMENT);
    Counter akt_dead_letters_total(reason) "Messages that reached no handler."
        => |s| s.counts(Measure::DEAD_LETTER, DeadLetterReason::ALL.map(DeadLetterReason::label));
    Gauge akt_workers() "Workers of the default dispatcher."
        => |s| single(s.system.workers() as f64);
    Counter akt_workers_blocked_total()
        "Handlers that the watchdog reported for blocking a worker."
        => |s| s.count(Measure::WORKER_BLOCKED);
    Gauge akt_timers() "Pending timers and timeouts."
        => |s| single(s.stats.alarms as f64);
    Gauge akt_schedules() "Active schedules."
        => |s| single(s.system.schedule_count() as f64);
    Gauge akt_build_info(version, app_version)
        "Always 1. The labels are the versions of akt and of the application, if the node states one."
        => build_info;
    Gauge akt_uptime_seconds() "Time since the actor system started."
        => |s| single(s.stats.uptime.as_secs_f64());
    Counter akt_topic_published_total()
        "Messages published on this node, to local and cluster topics."
        => |s| s.count(Measure::TOPIC_PUBLISH);
    Counter akt_topic_dropped_total()
        "Copies of published messages that were dropped for a subscriber or node."
        => |s| s.count(Measure::TOPIC_DROP);
};

#[cfg(feature = "remote")]
const REMOTE: &[Definition] = metrics! {
    Gauge akt_remote_connections() "Open connections."
        => |s| s.exposed(|stats: RemoteStats| stats.connections as u64);
    Gauge akt_remote_peers() "Known peers, connected or not."
        => |s| s.exposed(|stats: RemoteStats| stats.peers as u64);
    Counter akt_remote_sent_frames_total() "Calls, replies and control frames sent."
        => |s| s.exposed(|stats: RemoteStats| stats.messages_sent);
    Counter akt_remote_received_frames_total() "Calls, replies and control frames received."
        => |s| s.exposed(|stats: RemoteStats| stats.messages_received);
    Counter akt_remote_sent_bytes_total() "Bytes sent, excluding QUIC overhead."
        => |s| s.exposed(|stats: RemoteStats| stats.bytes_sent);
    Counter akt_remote_received_bytes_total() "Bytes received, excluding QUIC overhead."
        => |s| s.exposed(|stats: RemoteStats| stats.bytes_received);
    Counter akt_remote_lost_messages_total()
        "Tells that were accepted and then lost, or unconfirmed when a connection closed."
        => |s| s.exposed(|stats: RemoteStats| stats.messages_lost);
    Counter akt_remote_dropped_replies_total()
        "Replies dropped because the peer was not reading them."
        => |s| s.exposed(|stats: RemoteStats| stats.answers_dropped);
    Counter akt_remote_expired_asks_total() "Incoming asks that expired before they were handled."
        => |s| s.exposed(|stats: RemoteStats| stats.asks_late);
    Counter akt_remote_dropped_gossip_total() "Gossip messages dropped."
        => |s| s.exposed(|stats: RemoteStats| stats.gossip_dropped);
    Counter akt_remote_schema_mismatches_total() "Protocols whose schema differs on a peer."
        => |s| s.exposed(|stats: RemoteStats| stats.protocols_differing);
    Counter akt_remote_refused_connections_total()
        "Incoming connections refused during certificate validation or the handshake."
        => |s| s.exposed(|stats: RemoteStats| stats.refused);
    Counter akt_remote_denied_messages_total()
        "Messages that the sender's certificate does not permit."
        => |s| s.exposed(|stats: RemoteStats| stats.denied);
};

#[cfg(feature = "cluster")]
const CLUSTER: &[Definition] = metrics! {
    Gauge akt_cluster_members(status) "Members as this node sees them, up or suspected."
        => members;
    Counter akt_cluster_member_events_total(event)
        "Membership changes seen: up, suspected, recovered, left or down."
        => member_events;
    Gauge akt_cluster_unreachable_members() "Live members with which this node has no direct link."
        => |s| labeled(Grains::of(s.system).map(|grains| ("", grains.cluster().unreachable().len() as f64)));
    Gauge akt_node_not_ready(reason)
        "1 for the reason why this node is not ready: draining, rejoining, withdrawn, no store or no quorum."
        => not_ready;
    Gauge akt_cluster_leader() "1 if this node leads the control log, otherwise 0."
        => |s| s.exposed(|stats: ClusterStats| stats.is_leader.into());
    Gauge akt_cluster_missing_voters()
        "On the leader, the voters that are down, do not respond or have a failed disk. Elsewhere 0."
        => |s| s.exposed(|stats: ClusterStats| stats.missing_voters as u64);
    Gauge akt_cluster_data_dir_failed() "1 while this node cannot write to its data directory, otherwise 0."
        => |s| s.exposed(|stats: ClusterStats| stats.has_disk_failed.into());
    Counter akt_cluster_leases_lost_total()
        "Times that this node lost its lease and stopped its strict grains and cluster-wide actors."
        => |s| s.count(Measure::LEASE_LOSS);
    Counter akt_cluster_relocations_total(outcome)
        "Attempts by this leader to restart a cluster-wide actor on another node, ok or failed."
        => |s| s.counts(Measure::RELOCATION, ["ok", "failed"]);
    Gauge akt_grains(kind) "Active grains."
        => |s| labeled(grains(s).into_iter().map(|(kind, count)| (kind, count as f64)));
    Counter akt_grain_activations_total(kind) "Grains activated."
        => |s| s.counts(Measure::GRAIN_ACTIVATION, grains(s).into_keys());
    Counter akt_grain_moves_total(kind) "Grains that stopped here to move to another node."
        => |s| s.counts(Measure::GRAIN_MOVE, grains(s).into_keys());
    Counter akt_grain_evictions_total(kind, reason)
        "Grains evicted because of `max_active`, `memory` or the system's `policy`."
        => evictions;
    Gauge akt_grain_memory_pressure()
        "Memory in use divided by the threshold for evicting grains, or 0 if none applies."
        => |s| labeled(Grains::of(s.system).map(|grains| ("", grains.memory_pressure())));
    Histogram akt_grain_rebalance_duration_seconds()
        "Time that this node took to release its grains after a membership change."
        => |s| s.durations(Measure::GRAIN_REBALANCE);
    Counter akt_grain_forwarded_calls_total()
        "Calls from other nodes that were passed on to the current owner."
        => |s| s.count(Measure::GRAIN_FORWARD);
    Counter akt_grain_fences_total()
        "Times that this node discarded all of its grains because it was paused, declared down or withdrawn."
        => |s| labeled(Grains::of(s.system).map(|grains| ("", grains.fences().into())));
};

#[cfg(feature = "persistence")]
const PERSISTENCE: &[Definition] = metrics! {
    Histogram akt_store_load_duration_seconds(kind)
        "Time to load a durable actor, including queueing and event replay."
        => |s| s.durations(Measure::STORE_LOAD);
    Histogram akt_store_write_duration_seconds(kind)
        "Time to commit one durable actor's changes, including queueing."
        => |s| s.durations(Measure::STORE_WRITE);
    Histogram akt_admission_delay_seconds(kind)
        "Time that a durable grain waited for admission to a saturated store."
        => |s| s.durations_like(Measure::ADMISSION_DELAY, Measure::STORE_LOAD);
    Counter akt_admission_refusals_total(kind)
        "Calls to durable grains that were refused because they could not meet their deadline."
        => |s| s.count_by_kind(Measure::CALL_REFUSED);
    Counter akt_state_mismatches_total(outcome)
        "Stored states of another release: unknown fields dropped, and snapshots replayed or loaded with defaults."
        => |s| s.counts(Measure::STATE_MISMATCH, ["dropped", "replayed", "defaulted"]);
    Counter akt_transactions_total(outcome)
        "Transactions that this node coordinated: those committed, those aborted by cause, and those with an unknown outcome."
        => |s| s.counts(Measure::TRANSACTION, ["committed", "declined", "timeout", "call_failed", "conflict", "store_error", "unknown"]);
    Histogram akt_transaction_lock_wait_seconds()
        "Time that a transaction's first grain waited for the others to run their handlers."
        => |s| s.durations(Measure::TRANSACTION_LOCK_WAIT);
    Counter akt_idempotency_keys_reused_total(kind)
        "Calls that reused an idempotency key with other arguments."
        => |s| s.count_by_kind(Measure::KEY_REUSE);
    Counter akt_durable_call_errors_total(kind)
        "Reminders and durable sends whose handler returned an error."
        => |s| s.count_by_kind(Measure::CALL_ERROR);
    Counter akt_durable_calls_postponed_total(kind)
        "Reminders and durable sends that were postponed, because their handler panicked or could not be called."
        => |s| s.count_by_kind(Measure::CALL_POSTPONED);
    Counter akt_store_errors_total(operation)
        "Failed loads and writes, and skipped snapshots. A conflict is a write by a superseded activation, and a restore is a store that went back in time."
        => |s| s.counts(Measure::STORE_ERROR, ["load", "write", "conflict", "snapshot", "restore"]);
};

#[cfg(all(feature = "cluster", feature = "persistence"))]
const BACKLOG: &[Definition] = metrics! {
    Gauge akt_durable_calls_waiting(kind) "Reminders and durable sends in the store, up to about 10,000."
        => |s| backlogs(s, |b| (b.reminders + b.sends) as f64);
    Gauge akt_durable_calls_failing(kind) "Those of them that were postponed or cannot be decoded."
        => |s| backlogs(s, |b| b.failing as f64);
    Gauge akt_durable_call_wait_seconds(kind) "How long the oldest of them has been due."
        => |s| backlogs(s, |b| b.age.as_secs_f64());
    Gauge akt_tasks_delayed(kind, task)
        "Tasks that wait for their start time or a retry."
        => |s| tasks(s, |t| t.delayed as f64);
    Gauge akt_tasks_waiting(kind, task)
        "Tasks that wait for capacity."
        => |s| tasks(s, |t| t.waiting as f64);
    Gauge akt_tasks_running(kind, task)
        "Tasks that run on any node."
        => |s| tasks(s, |t| t.running as f64);
    Gauge akt_tasks_failing(kind, task)
        "Tasks in any of these states that have failed since their last checkpoint, are isolated, or have an unknown type."
        => |s| tasks(s, |t| t.failing as f64);
    Gauge akt_task_wait_seconds(kind, task)
        "How long the oldest waiting task has waited for capacity."
        => |s| tasks(s, |t| t.age.as_secs_f64());
    Histogram akt_task_duration_seconds(task)
        "The duration of the attempts on this node, except canceled ones."
        => |s| s.durations(Measure::TASK_ATTEMPT);
    Counter akt_task_retries_total(task)
        "Attempts that failed or crashed, and are retried."
        => |s| count_by_task(s, Measure::TASK_RETRY);
    Counter akt_tasks_failed_total(task)
        "Tasks that reached their limit of failures, or whose result was refused."
        => |s| count_by_task(s, Measure::TASK_FAILURE);
    Gauge akt_store_shared_kinds() "Durable kinds of this node that another cluster also hosts on the same store."
        => |s| single(crate::grain::durable::hosts::conflicts(s.system).len() as f64);
};

#[cfg(feature = "http")]
const HTTP: &[Definition] = metrics! {
    Histogram akt_http_request_duration_seconds(kind, status)
        "Time to respond to a route or a socket's call, with `2xx`, `4xx` or `5xx`. Hand-written routes have the kind `akt.route`, and early refusals `<none>`."
        => http_requests;
    Gauge akt_http_open(type)
        "Open connections, sockets, event streams, and subscriptions to views, broadcasts and streams."
        => |s| s.unfinished(Measure::HTTP_OPENED, Measure::HTTP_CLOSED, HTTP_TYPES);
    Counter akt_http_opened_total(type) "Those opened so far."
        => |s| s.counts(Measure::HTTP_OPENED, HTTP_TYPES);
    Counter akt_http_items_total(type) "Values sent to event streams and subscriptions."
        => |s| s.counts(Measure::HTTP_ITEM, ["event_stream", "view", "broadcast", "stream"]);
};

#[cfg(feature = "http")]
const HTTP_TYPES: [&str; 6] = [
    "connection",
    "socket",
    "event_stream",
    "view",
    "broadcast",
    "stream",
];

#[cfg(feature = "saga")]
const SAGA: &[Definition] = metrics! {
    Counter akt_sagas_total(event) "Sagas that started, ended or were suspended."
        => |s| s.counts(Measure::SAGA, ["started", "completed", "compensated", "suspended", "abandoned"]);
    Counter akt_saga_unread_signals_total() "Signals that a saga had accepted, but had not received when it ended."
        => |s| s.count(Measure::SAGA_UNREAD_SIGNAL);
    Gauge akt_sagas_suspended() "Sagas that wait for an operator, of the kinds that this node hosts."
        => suspended_sagas;
};

#[cfg(all(feature = "cluster", feature = "persistence"))]
const PROJECTIONS: &[Definition] = metrics! {
    Counter akt_projection_events_total(projection) "Events that this node has committed as read."
        => |s| projections(s, |stats| stats.events);
    Counter akt_projection_skipped_total(projection) "Events that were skipped after they failed."
        => |s| projections(s, |stats| stats.skipped);
    Counter akt_projection_errors_total(projection) "Failures of events, the setup or the store."
        => |s| projections(s, |stats| stats.errors);
    Gauge akt_projection_last_error_timestamp_seconds(projection)
        "The Unix time of this node's last error, or 0."
        => |s| projections(s, |stats| stats.last_error_millis / 1000);
    Gauge akt_projection_lag_events(projection) "Unread events in this node's slices."
        => |s| projections(s, |stats| stats.lag);
    Gauge akt_projection_failing_slices(projection) "This node's slices that are stuck at a failing event."
        => |s| projections(s, |stats| stats.failing_slices);
    Gauge akt_projection_stalled_slices(projection)
        "This node's slices that have unread events and have not advanced for a minute."
        => |s| projections(s, |stats| stats.stalled_slices);
    Gauge akt_projection_halted(projection) "1 if the projection has halted, and otherwise 0."
        => |s| projections(s, |stats| stats.is_halted.into());
    Gauge akt_projection_incomplete(projection) "1 if events were deleted before the last setup, and otherwise 0."
        => |s| projections(s, |stats| stats.is_incomplete.into());
};

#[cfg(feature = "pubsub")]
const PUBSUB: &[Definition] = metrics! {
    Counter akt_pubsub_sent_total() "Copies that other nodes have confirmed."
        => |s| s.exposed(|stats: PubSubStats| stats.sent);
    Counter akt_pubsub_received_total() "Messages received from other nodes."
        => |s| s.exposed(|stats: PubSubStats| stats.received);
    Counter akt_pubsub_dropped_total() "Copies dropped or unconfirmed, for another node or a local subscriber."
        => |s| s.exposed(|stats: PubSubStats| stats.dropped);
    Counter akt_pubsub_duplicates_total() "Messages suppressed as duplicates."
        => |s| s.exposed(|stats: PubSubStats| stats.duplicates);
};

#[cfg(feature = "crdt")]
const CRDT: &[Definition] = metrics! {
    Gauge akt_crdt_keys() "Live replicated keys."
        => |s| s.exposed(|stats: ReplicatorStats| stats.keys as u64);
    Gauge akt_crdt_tombstones() "Deleted keys that are still stored."
        => |s| s.exposed(|stats: ReplicatorStats| stats.tombstones as u64);
    Gauge akt_crdt_diverged_keys() "Shared keys that cannot be merged with another datacenter's copy."
        => |s| s.exposed(|stats: ReplicatorStats| stats.diverged as u64);
    Counter akt_crdt_reads_total(scope) "Reads, local or coordinated with other replicas."
        => |s| s.counts(Measure::CRDT_READ, ["local", "coordinated"]);
    Counter akt_crdt_writes_total(scope)
        "Updates and deletions, local or coordinated with other replicas."
        => |s| s.counts(Measure::CRDT_WRITE, ["local", "coordinated"]);
    Counter akt_crdt_quorum_failures_total()
        "Coordinated reads and writes that did not reach enough replicas."
        => |s| s.count(Measure::CRDT_QUORUM_FAILURE);
    Counter akt_crdt_anti_entropy_rounds_total() "Anti-entropy rounds started."
        => |s| s.count(Measure::CRDT_ANTI_ENTROPY_ROUND);
    Counter akt_crdt_sent_bytes_total() "Bytes sent to other replicas."
        => |s| s.exposed(|stats: ReplicatorStats| stats.bytes_sent);
    Counter akt_crdt_received_bytes_total() "Bytes received from other replicas."
        => |s| s.count(Measure::CRDT_BYTES_RECEIVED);
    Counter akt_crdt_dropped_total()
        "Protocol messages that were malformed or did not fit a queue."
        => |s| s.exposed(|stats: ReplicatorStats| stats.dropped);
};

#[cfg(feature = "datacenter")]
const DATACENTERS: &[Definition] = metrics! {
    Gauge akt_datacenters(state) "Datacenters in this node's table."
        => datacenters_by_state;
    Gauge akt_datacenters_unreachable() "Trusted datacenters that this node cannot call."
        => |s| s.exposed(|table: Table| {
            let trusted = table.datacenters.iter().filter(|info| info.is_trusted);
            trusted.filter(|info| info.problem.is_some()).count() as u64
        });
    Gauge akt_datacenter_table_age_seconds() "Time since the control plane was last read."
        => |s| {
            let age = s.system.exposed().and_then(|table: Table| table.age);
            labeled(age.map(|age| ("", age.as_secs_f64())))
        };
    Counter akt_datacenter_control_plane_errors_total() "Failed attempts to read or write the control plane."
        => |s| s.exposed(|table: Table| table.errors);
    Gauge akt_datacenter_malformed_records() "Records in the control plane that are skipped."
        => |s| s.exposed(|table: Table| table.malformed.len() as u64);
};

#[cfg(feature = "datacenter")]
fn datacenters_by_state(scrape: &Scrape<'_>) -> Rows {
    let Some(table) = scrape.system.exposed::<Table>() else {
        return Rows::new();
    };
    let states = [
        State::Registered,
        State::Active,
        State::Draining,
        State::Inactive,
    ];
    labeled(states.map(|state| {
        let matching = table
            .datacenters
            .iter()
            .filter(|info| info.record.state == state);
        (state.label(), matching.count() as f64)
    }))
}

#[cfg(feature = "stream")]
const STREAMS: &[Definition] = metrics! {
    Counter akt_stream_received_elements_total(stage) "Elements that a named stage received."
        => |s| stages(s, |stage| stage.elements_in as f64);
    Counter akt_stream_emitted_elements_total(stage) "Elements that a named stage emitted."
        => |s| stages(s, |stage| stage.elements_out as f64);
    Counter akt_stream_dropped_elements_total(stage)
        "Elements that a named stage discarded, other than by filtering."
        => |s| stages(s, |stage| stage.dropped as f64);
    Counter akt_stream_errors_total(stage) "Errors in a named stage."
        => |s| stages(s, |stage| stage.errors as f64);
    Counter akt_stream_backpressure_seconds_total(stage)
        "Time that a named stage waited for demand."
        => |s| stages(s, |stage| stage.backpressure.as_secs_f64());
};

#[cfg_attr(not(feature = "cluster"), allow(unused_variables))]
fn build_info(scrape: &Scrape<'_>) -> Rows {
    #[cfg(feature = "cluster")]
    let app_version = scrape
        .system
        .exposed::<ClusterStats>()
        .and_then(|stats| stats.app_version)
        .unwrap_or_default();
    #[cfg(not(feature = "cluster"))]
    let app_version = String::new();
    let labels = [env!("CARGO_PKG_VERSION").into(), app_version.into()];
    vec![(labels, Value::Number(1.0))]
}

#[cfg(feature = "cluster")]
fn members(scrape: &Scrape<'_>) -> Rows {
    let stats = scrape.system.exposed::<ClusterStats>();
    let counts = stats.map(|stats| [("up", stats.up), ("suspected", stats.suspected)]);
    let counts = counts.into_iter().flatten();
    labeled(counts.map(|(status, count)| (status, count as f64)))
}

#[cfg(feature = "cluster")]
fn member_events(scrape: &Scrape<'_>) -> Rows {
    let stats = scrape.system.exposed::<ClusterStats>();
    let events = stats.into_iter().flat_map(|stats| stats.events);
    labeled(events.map(|(event, count)| (event, count as f64)))
}

#[cfg(feature = "cluster")]
fn not_ready(scrape: &Scrape<'_>) -> Rows {
    let Some(grains) = Grains::of(scrape.system) else {
        return Rows::new();
    };
    let reason = grains.readiness().err().map(|reason| reason.label());
    let value = |label| f64::from(u8::from(reason == Some(label)));
    labeled(crate::grain::NotReady::LABELS.map(|label| (label, value(label))))
}

#[cfg(feature = "cluster")]
fn grains(scrape: &Scrape<'_>) -> std::collections::BTreeMap<&'static str, usize> {
    let grains = Grains::of(scrape.system);
    grains.map_or_else(Default::default, |grains| grains.count_by_kind())
}

#[cfg(feature = "cluster")]
fn evictions(scrape: &Scrape<'_>) -> Rows {
    let mut rows = Rows::new();
    for (reason, measure) in [
        ("max_active", Measure::GRAIN_EVICTION_FOR_LIMIT),
        ("memory", Measure::GRAIN_EVICTION_FOR_MEMORY),
        ("policy", Measure::GRAIN_EVICTION_FOR_POLICY),
    ] {
        for ([kind, _], count) in scrape.counts(measure, grains(scrape).into_keys()) {
            rows.push(([kind, reason.into()], count));
        }
    }
    rows
}

#[cfg(all(feature = "cluster", feature = "persistence"))]
fn projections(scrape: &Scrape<'_>, read: fn(crate::projection::Stats) -> u64) -> Rows {
    let all = crate::projection::stats(scrape.system).into_iter();
    labeled(all.map(|(name, stats)| (name, read(stats) as f64)))
}

#[cfg(all(feature = "cluster", feature = "persistence"))]
fn backlogs(scrape: &Scrape<'_>, read: fn(&super::backlog::Backlog) -> f64) -> Rows {
    let all = super::backlog::previous(scrape.system);
    labeled(all.iter().map(|backlog| (backlog.kind, read(backlog))))
}

#[cfg(all(feature = "cluster", feature = "persistence"))]
fn tasks(scrape: &Scrape<'_>, read: fn(&super::backlog::TaskCounts) -> f64) -> Rows {
    let mut rows = Vec::new();
    for backlog in super::backlog::previous(scrape.system).iter() {
        for (name, counts) in &backlog.tasks {
            let labels = [Cow::Borrowed(backlog.kind), Cow::Owned(name.clone())];
            rows.push((labels, Value::Number(read(counts))));
        }
    }
    rows
}

#[cfg(all(feature = "cluster", feature = "persistence"))]
fn count_by_task(scrape: &Scrape<'_>, measure: Measure) -> Rows {
    let kinds = Grains::of(scrape.system).map(|grains| grains.hosted_stored_kinds());
    let kinds = kinds.unwrap_or_default();
    scrape.counts(
        measure,
        kinds.iter().flat_map(|kind| kind.task_types().into_keys()),
    )
}

/// Has no row while the number is unknown.
#[cfg(feature = "saga")]
fn suspended_sagas(scrape: &Scrape<'_>) -> Rows {
    let all = super::backlog::previous(scrape.system);
    let counts = all.iter().map(|backlog| backlog.suspended.unwrap_or(0));
    labeled(counts.reduce(|a, b| a + b).map(|sum| ("", sum as f64)))
}

#[cfg(feature = "stream")]
fn stages(scrape: &Scrape<'_>, read: fn(crate::stream::StageMetrics) -> f64) -> Rows {
    let stages = scrape.system.stream_metrics().into_iter();
    labeled(stages.map(|(name, stage)| (name, read(stage))))
}

#[cfg(feature = "http")]
fn http_requests(scrape: &Scrape<'_>) -> Rows {
    let mut rows = Rows::new();
    for (status, measure) in [
        ("2xx", Measure::HTTP_2XX),
        ("4xx", Measure::HTTP_4XX),
        ("5xx", Measure::HTTP_5XX),
    ] {
        for ([kind, _], durations) in scrape.durations_like(measure, Measure::HTTP_5XX) {
            rows.push(([kind, status.into()], durations));
        }
    }
    rows
}

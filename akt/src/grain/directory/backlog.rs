//! Passes unhandled messages and migrating state from one activation to the next.

use std::any::Any;
use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::services::{Handoff, Owner};
use crate::actor::reply::unhandled;
use crate::actor::{InboundCall, SendFault, StopReason, StoreError};
use crate::base::text::Sanitized;
use crate::grain::directory::activation::Parcel;
use crate::grain::directory::entry::Entry;
use crate::grain::directory::host::Host;
use crate::wire::AlignedBuffer;

/// Receives what an activation leaves behind.
pub(in crate::grain) struct SlotHandoff {
    entry: Arc<Entry>,
    has_started: bool,
    /// The activation ended before it handled a message.
    was_unused: bool,
    /// The error for the messages of a failed activation.
    fault: SendFault,
}

impl SlotHandoff {
    pub(in crate::grain) fn new(entry: Arc<Entry>) -> Self {
        Self {
            entry,
            has_started: true,
            was_unused: false,
            fault: SendFault::Stopped,
        }
    }

    /// Fails the messages that waited for a failed activation. Retrying them might never end.
    fn refuse_rest(&self, host: &Host) {
        for parcel in self.entry.slot.abandon() {
            host.refuse_left(&self.entry, &self.fault, parcel);
        }
    }
}

impl Handoff for SlotHandoff {
    fn ends(&mut self, reason: StopReason) -> bool {
        let entry = &self.entry;
        let is_orderly = matches!(reason, StopReason::Stopped | StopReason::Passivated);
        let has_stopped = is_orderly && !entry.is_moving();
        entry.has_stopped.store(has_stopped, Ordering::Relaxed);
        let is_requested = matches!(reason, StopReason::Stopped | StopReason::Killed)
            && self.has_started
            && !entry.is_passivating.load(Ordering::Relaxed)
            && !entry.is_moving.load(Ordering::Relaxed)
            && !entry.is_stale();
        if is_requested && let Some(host) = entry.host.upgrade() {
            host.subscriptions.end(&entry.bytes(), reason);
        }
        true
    }

    fn not_started(&mut self, why: &str) {
        self.has_started = false;
        self.fault = SendFault::GrainNotStarted(why.into());
    }

    fn not_loaded(&mut self, error: &StoreError) {
        self.has_started = false;
        self.fault = SendFault::Store(error.clone());
    }

    fn idle(&mut self) {
        self.was_unused = true;
    }

    fn inherit(&self, message: &mut dyn AnyMessage, reason: StopReason) {
        let entry = &self.entry;
        let Some(host) = entry.host.upgrade() else {
            return unhandled(|| message.clear());
        };
        let is_orderly = matches!(reason, StopReason::Stopped | StopReason::Passivated);
        let keeps = self.has_started && (is_orderly || entry.is_stale());
        match Parcel::left(message) {
            // An expired call or a feed marker. Closing the slot first makes a marker a no-op.
            Parcel::Call(call) if call.is_late() => {
                if keeps {
                    drop(entry.slot.close());
                } else {
                    self.refuse_rest(&host);
                }
                call.drop_late();
            }
            parcel if keeps => entry.slot.inherit(parcel),
            parcel => {
                host.refuse_left(entry, &self.fault, parcel);
                self.refuse_rest(&host);
            }
        }
    }

    fn stopped_with(&mut self, state: &mut dyn Any) {
        let entry = &self.entry;
        if !self.has_started || !entry.is_moving() || entry.is_stale() {
            return;
        }
        let Some(host) = entry.host.upgrade() else {
            return;
        };
        if let Some(migration) = host.kind.as_ref().and_then(|kind| kind.migration.as_ref()) {
            let mut buffer = AlignedBuffer::new();
            let report = |error: &dyn Display| migration_failed(entry, error);
            migration.save(state, entry.take_carried(), &mut buffer, &report);
            entry.change_state(|state| state.fields = Some(buffer.into_bytes()));
        }
        if host.residents.is_kept(entry.bytes().as_slice()) {
            entry.change_state(|_| ());
        }
        if entry.state().is_some() {
            entry.slot.inherit(Parcel::Activate);
        }
    }

    fn ended(self: Box<Self>) {
        let entry = &self.entry;
        if self.was_unused {
            entry.failed_starts.fetch_add(1, Ordering::Relaxed);
        } else {
            entry.failed_starts.store(0, Ordering::Relaxed);
        }
        if let Some(host) = entry.host.upgrade() {
            host.ended(entry);
        }
    }
}

pub(in crate::grain) fn migration_failed(entry: &Entry, error: &dyn Display) {
    tracing::error!(grain = ?entry.grain_path(), error = %Sanitized(&error), "failed to migrate grain state");
}

/// Follows a batch of messages, and requests the next batch when the activation reaches it.
pub(in crate::grain) fn feed_marker(entry: &Arc<Entry>) -> InboundCall {
    let entry = Arc::downgrade(entry);
    InboundCall::marker(move || {
        if let Some(entry) = entry.upgrade()
            && let Some(host) = entry.host.upgrade()
        {
            host.feed(&entry);
        }
    })
}

//! Sets and removes a grain's [`Residence`] records in its running step.

use std::any::Any;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use super::Entity;
use super::proto::Changes;
use crate::actor::Ticket;
use crate::actor::step::output::{Output, Verdict};
use crate::persistence::records::residence::Residence;

/// What an activation knows of its own record for `keep_alive`. Repeating the call then needs no write.
#[derive(Default)]
pub(super) struct KeptState(AtomicU32);

/// The last change that was committed has set the record.
const IS_STORED: u32 = 1;

/// The higher bits count the changes that have no outcome yet.
const PENDING: u32 = 2;

impl Entity {
    /// Returns the grain whose step runs on this thread, if it has this kind and key.
    pub(crate) fn running_as(kind: &str, key: &[u8]) -> Option<Arc<Self>> {
        let gate = Ticket::current()?.gate as Arc<dyn Any + Send + Sync>;
        let entity = gate.downcast::<Self>().ok()?;
        (*entity.id.kind == *kind && entity.id.key == key).then_some(entity)
    }

    pub(crate) fn keep_alive(&self, is_kept: bool) {
        if !is_kept {
            self.core().cancel_reminder(Residence::KeptAlive.name());
        } else if self.kept.0.load(Ordering::Relaxed) == IS_STORED {
            return;
        } else {
            self.put_residence(Residence::KeptAlive);
        }
        self.announce_kept(is_kept);
    }

    pub(crate) fn put_residence(&self, residence: Residence) {
        let record = residence.record(self.id.clone());
        self.core().stage(record, Changes::put);
    }

    /// Only a step of the grain can do this while it is active, because any other step may subscribe again.
    pub(super) fn delete_ended_subscription(&self) {
        let grains = self.journal.grains.get();
        if grains.is_some_and(|grains| !grains.is_subscribed(&self.id)) {
            self.core().cancel_reminder(Residence::Subscribed.name());
        }
    }

    /// Tells the grain service of a change to the record, once it may be committed.
    pub(super) fn announce_kept(&self, is_kept: bool) {
        self.kept.0.fetch_add(PENDING, Ordering::Relaxed);
        let this = self.to_arc();
        let announce = move |verdict: Verdict| {
            let state = &this.kept.0;
            // The bit is final before the count lets anyone trust it.
            if is_kept && verdict.is_ok() {
                state.fetch_or(IS_STORED, Ordering::Relaxed);
            } else {
                state.fetch_and(!IS_STORED, Ordering::Relaxed);
            }
            state.fetch_sub(PENDING, Ordering::Relaxed);
            if let Some(grains) = this.journal.grains.get() {
                grains.kept_changed(&this.id, is_kept);
                if !is_kept && verdict.is_ok() {
                    grains.unlist_kept(&this.id);
                }
            }
        };
        self.core().hold_in_step(Output::Run(Box::new(announce)));
    }
}

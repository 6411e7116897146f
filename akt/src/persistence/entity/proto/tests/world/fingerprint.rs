//! Identifies a state. Two worlds with the same fingerprint count as one, so only one is explored.
//!
//! The core and its parts derive `Hash` in tests, so the fingerprint covers every field that they
//! have or gain. This file implements it for the other types in those fields.

use std::hash::{Hash, Hasher};
use std::mem::discriminant;

use xxhash_rust::xxh3::xxh3_64;

use super::World;
use crate::actor::step::output::{ClaimOutcome, Output};
use crate::actor::undo::UndoFlag;
use crate::actor::{AskFault, StoreError};
use crate::persistence::entity::fields::undo::Undo;
use crate::persistence::entity::proto::Key;
use crate::persistence::entity::proto::tasks::Tasks;
use crate::persistence::entity::transaction::join::PartCall;
use crate::persistence::records::key_record::KeyRecord;
use crate::persistence::store::{IndexChange, IndexUpdate, KeyId, Record, Snapshot, Write};

impl World {
    pub(in super::super) fn fingerprint(&self) -> u64 {
        // There is no `..`, so that a new field cannot be forgotten. The ignored ones are the same in
        // all states of a scenario.
        let Self {
            begun,
            store,
            nodes,
            sent,
            has_lost,
            calls: _,
            faults: _,
            has_reminder: _,
            id: _,
            key: _,
            send: _,
            reports: _,
            reported: _,
        } = self;
        let mut hasher = WordHasher(1);
        (begun, store, nodes, sent, has_lost).hash(&mut hasher);
        hasher.finish()
    }
}

/// A state has hundreds of small fields, for which the standard hasher is slow in a debug build.
struct WordHasher(u64);

impl Hasher for WordHasher {
    fn write_u64(&mut self, word: u64) {
        let product = (self.0 ^ word).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        self.0 = product ^ (product >> 32);
    }

    fn write_usize(&mut self, word: usize) {
        self.write_u64(word as u64);
    }

    fn write_u8(&mut self, byte: u8) {
        self.write_u64(byte.into());
    }

    fn write(&mut self, bytes: &[u8]) {
        self.write_u64(xxh3_64(bytes));
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

/// Implements `Hash` for each type, as the hash of an expression.
macro_rules! hash_as {
    ($($type:ty: |$value:ident| $parts:expr;)*) => {$(
        impl Hash for $type {
            fn hash<H: Hasher>(&self, hasher: &mut H) {
                let $value = self;
                $parts.hash(hasher);
            }
        }
    )*};
}

hash_as! {
    Snapshot: |it| (&it.state, it.event);
    // The model has one entity.
    Record: |it| (&it.name, &it.data, it.due);
    IndexChange: |it| (discriminant(it), it.value());
    IndexUpdate: |it| (&it.name, &it.change);
    KeyId: |it| it.0;
    Write: |it| (
        (it.epoch, it.sequence, &it.snapshot, &it.summary, it.time, it.key_id),
        (&it.events, it.last_event, it.delete_events_to),
        (&it.put, &it.delete, &it.require, &it.depends_on, &it.indexes),
    );
    Key: |it| (&it.name, &it.alias);
    KeyRecord: |it| it.encode();
    PartCall: |it| it.key.as_ref();
    // The history only grows, so the size of a copy identifies it.
    Undo: |it| it.size();
    UndoFlag: |it| (it.is_settable(), it.is_set());
    ClaimOutcome: |it| it.check();
    // Each step has one output, so the step's number identifies it.
    Output: |it| discriminant(it);
    StoreError: |it| (it.kind(), it.may_have_written());
    AskFault: |it| match it {
        AskFault::Store(error) => (discriminant(it), Some(error)),
        _ => (discriminant(it), None),
    };
}

impl Hash for Tasks {
    fn hash<H: Hasher>(&self, _: &mut H) {
        assert!(self.is_empty(), "the model starts no tasks");
    }
}

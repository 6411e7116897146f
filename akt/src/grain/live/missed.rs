//! The broadcasts that subscribers miss while they follow a grain to its next node.
//!
//! The old owner lists the subscriptions that it closes for a move, and passes the list to the new owner. From
//! then on, each broadcast is kept, until all of those subscriptions are resumed. Whatever goes wrong removes a
//! subscription from the list, and its holder then gets a gap.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::inbox::{QUEUE_BYTES, QUEUE_VALUES};
use super::proto::{BROADCAST_PREFIX, ProcessId, SubscriptionId};
use super::session::Incidents;
use crate::base::time::{self, Instant};
use crate::remote::cbor;

/// How long the subscribers have to resume.
const PATIENCE: Duration = Duration::from_mins(1);

/// The subscriptions to one grain that are to be resumed.
pub(super) struct Missed {
    list: List,
    pub(super) deadline: Instant,
    /// After another incident, the grain may have broadcast on another node.
    pub(super) incidents: Incidents,
}

/// What moves to the next owner.
#[derive(Default, Serialize, Deserialize)]
struct List {
    subscriptions: BTreeMap<ProcessId, BTreeMap<SubscriptionId, Place>>,
    values: Vec<Value>,
    bytes: usize,
}

/// Where a subscription continues.
#[derive(Serialize, Deserialize)]
struct Place {
    method: String,
    /// The index of the first value that it has missed.
    first: usize,
}

#[derive(Serialize, Deserialize)]
struct Value {
    name: String,
    bytes: Bytes,
}

impl Missed {
    pub(super) fn new(incidents: Incidents) -> Self {
        Self {
            list: List::default(),
            deadline: time::later(time::now(), PATIENCE),
            incidents,
        }
    }

    pub(super) fn decode(bytes: &[u8], incidents: Incidents) -> Option<Self> {
        Some(Self {
            list: cbor::decode(bytes).ok()?,
            ..Self::new(incidents)
        })
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        cbor::encode(&self.list)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.list.subscriptions.is_empty()
    }

    /// Lists a subscription that has been sent all broadcasts so far.
    pub(super) fn add(&mut self, process: ProcessId, id: SubscriptionId, method: String) {
        let first = self.list.values.len();
        let of_process = self.list.subscriptions.entry(process).or_default();
        of_process.insert(id, Place { method, first });
    }

    /// Keeps a broadcast. Returns `false` if there are more than a subscriber could take.
    pub(super) fn keep(&mut self, name: &str, bytes: &Bytes) -> bool {
        let list = &mut self.list;
        if list.values.len() >= QUEUE_VALUES || list.bytes >= QUEUE_BYTES {
            return false;
        }
        list.bytes += bytes.len();
        list.values.push(Value {
            name: name.to_owned(),
            bytes: bytes.clone(),
        });
        true
    }

    /// Removes a subscription to `method`, and returns the values that it has missed.
    pub(super) fn resume(
        &mut self,
        process: ProcessId,
        id: SubscriptionId,
        method: &str,
    ) -> Option<Vec<Bytes>> {
        let of_process = self.list.subscriptions.get_mut(&process)?;
        let place = of_process.remove(&id)?;
        if of_process.is_empty() {
            self.list.subscriptions.remove(&process);
        }
        if place.method != method {
            return None;
        }

        let name = method.strip_prefix(BROADCAST_PREFIX)?;
        let values = self.list.values.iter().skip(place.first);
        let missed = values.filter(|value| value.name == name);
        Some(missed.map(|value| value.bytes.clone()).collect())
    }
}

//! The messages in `delivery-515f845.redb.zst`, by sequence number.
//!
//! Do not change the types or the values: they describe data that is already on disk.

use std::collections::BTreeMap;
use std::time::Duration;

use akt::prelude::*;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

#[message(name = "compat.Order")]
#[derive(Debug, Clone, PartialEq)]
pub struct Order {
    id: Uuid,
    customer: String,
    quantities: BTreeMap<String, u64>,
    discount: Option<f64>,
    payment: Payment,
}

#[message(name = "compat.Payment")]
#[derive(Debug, Clone, PartialEq)]
pub enum Payment {
    Cash,
    Card(u64),
    Invoice { due_in: Duration },
}

#[message(name = "compat.JsonNote", codec = json)]
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub struct JsonNote {
    text: String,
}

#[message(name = "compat.CborNote", codec = cbor)]
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub struct CborNote {
    text: String,
}

pub fn order(seq: u64) -> Order {
    Order {
        id: Uuid::from_u64_pair(seq, !seq),
        customer: format!("customer {seq}"),
        quantities: (0..seq % 4).map(|n| (format!("item {n}"), seq)).collect(),
        discount: seq.is_multiple_of(2).then_some(0.25),
        payment: match seq % 3 {
            0 => Payment::Cash,
            1 => Payment::Card(seq),
            _ => Payment::Invoice {
                due_in: Duration::from_millis(seq * 1001),
            },
        },
    }
}

/// Returns `true` for a prefix of the `orders` queue, for its last entry and for some in between.
pub fn is_order_confirmed(seq: u64) -> bool {
    seq <= 20 || seq.is_multiple_of(5)
}

/// Covers the empty string and rkyv's inline and out-of-line representations.
pub fn text(seq: u64) -> String {
    (1..seq).map(|_| "é→").collect()
}

pub fn json_note(seq: u64) -> JsonNote {
    JsonNote { text: text(seq) }
}

pub fn cbor_note(seq: u64) -> CborNote {
    CborNote { text: text(seq) }
}

/// Larger than a delivery chunk and a database page.
pub fn blob(seq: u64) -> Vec<u8> {
    (0..seq * 200).flat_map(|_| 0..251).collect()
}

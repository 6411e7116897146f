//! The request with which a client or another member queries a host of the kind.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::IndexStatus;
use crate::actor::call::caller::Credentials;
use crate::persistence::store::{IndexId, IndexRow, IndexScan, ValueRange};
use crate::remote::{Permissions, Request};
use crate::wire::KindId;

/// The most entries in a page.
pub(super) const PAGE_ENTRIES: usize = 1000;

/// Returns the marker that a host announces among its kinds if it maintains this index.
pub(super) fn marker(kind: &str, stored_name: &str) -> KindId {
    KindId::of(&format!("akt.index\0{kind}\0{stored_name}"))
}

#[derive(Serialize, Deserialize)]
pub(super) struct IndexRequest {
    /// The kind's ID.
    pub(super) kind: u64,
    /// The index's [`marker`].
    pub(super) marker: u64,
    pub(super) operation: Operation,
    /// A client names its user here, and a member the client whose request it forwards.
    pub(super) origin: Option<Credentials>,
    /// A member has chosen the receiver as a host of the index.
    pub(super) is_forwarded: bool,
}

impl Request for IndexRequest {
    const NAME: &'static str = "akt.index";
    const REQUIRES: Permissions = Permissions::CALL;
    /// The error is an encoded fault.
    type Response = Result<Reply, Bytes>;

    /// Keeps pages off the control lane.
    fn key(&self) -> u64 {
        self.marker | 1
    }
}

#[derive(Serialize, Deserialize)]
pub(super) enum Operation {
    Scan {
        selection: Box<Selection>,
        limit: usize,
    },
    Status,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Reply {
    Rows(Vec<Row>),
    Status(IndexStatus),
    Incomplete,
    NotHosted,
}

/// The wire form of an [`IndexRow`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Row {
    pub(super) value: Bytes,
    pub(super) key: Bytes,
}

/// The wire form of a [`ValueRange`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum Values {
    Equal(Bytes),
    Between { from: Bytes, to: Option<Bytes> },
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Selection {
    pub(super) values: Values,
    pub(super) after: Option<Row>,
    pub(super) is_reverse: bool,
}

impl Selection {
    pub(super) fn into_scan(self, index: IndexId, limit: usize) -> IndexScan {
        let values = match self.values {
            Values::Equal(value) => ValueRange::Equal(value),
            Values::Between { from, to } => ValueRange::Between { from, to },
        };
        let mut scan = IndexScan::new(index, values, limit.min(PAGE_ENTRIES + 1));
        scan.after = self.after.map(|Row { value, key }| IndexRow { value, key });
        scan.is_reverse = self.is_reverse;
        scan
    }
}

//! A node's table of datacenters.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::base::time::{self, Instant};
use crate::datacenter::{ControlPlaneError, Entry, Record, State};
use crate::grain::client::Links;

/// A snapshot of the datacenters as one node sees them.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Table {
    /// The local, trusted and listed datacenters, sorted by name.
    pub datacenters: Vec<DatacenterInfo>,
    /// The time since the control plane was last read, or `None` if it never was.
    pub age: Option<Duration>,
    /// Why the last attempt to read or write the control plane failed, if it did.
    pub error: Option<ControlPlaneError>,
    /// The number of attempts that have failed.
    pub errors: u64,
    /// The names of the records that were skipped, each with the reason.
    pub malformed: BTreeMap<String, String>,
}

impl Table {
    /// Returns the datacenter with this name.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&DatacenterInfo> {
        self.datacenters
            .iter()
            .find(|info| info.record.name == name)
    }
}

/// A row of the [`Table`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct DatacenterInfo {
    /// The latest valid record. It is [inactive](State::Inactive) if it is no longer listed.
    pub record: Record,
    /// The record's version, or `None` if it is not listed.
    pub version: Option<u64>,
    /// Whether this node is in the datacenter.
    pub is_local: bool,
    /// Whether it is the local datacenter or a trusted one.
    pub is_trusted: bool,
    /// The number of its members that this node can call.
    pub members: usize,
    /// Why this node cannot call it, or `None` if it can.
    pub problem: Option<String>,
}

/// The results of reading the control plane.
#[derive(Default)]
pub(super) struct Listing {
    records: BTreeMap<String, (Record, Option<u64>)>,
    read: Option<Instant>,
    /// Whether the first attempt has ended.
    pub(super) has_finished: bool,
    error: Option<ControlPlaneError>,
    errors: u64,
    malformed: BTreeMap<String, String>,
}

impl Listing {
    /// Replaces the records. A trusted datacenter that is missing keeps its endpoints, because
    /// the control plane may have lost its data or be unreachable from there.
    pub(super) fn update(&mut self, entries: &[Entry], links: &Links) {
        self.records.retain(|name, (record, version)| {
            record.state = State::Inactive;
            *version = None;
            links.others.contains_key(name.as_str())
        });
        let reported = std::mem::take(&mut self.malformed);
        for Entry {
            name,
            version,
            value,
        } in entries
        {
            match Record::decode(name, value) {
                Ok(record) => {
                    if let Some(members) = links.others.get(name.as_str()) {
                        members.set_contacts(&record.endpoints);
                    }
                    self.records.insert(name.clone(), (record, Some(*version)));
                }
                Err(reason) => {
                    if reported.get(name) != Some(&reason) {
                        tracing::warn!(?name, ?reason, "skipping a malformed datacenter record");
                    }
                    self.malformed.insert(name.clone(), reason);
                }
            }
        }
        self.read = Some(time::now());
    }

    /// Records how an attempt ended.
    pub(super) fn finish(&mut self, error: Option<ControlPlaneError>) {
        match (&self.error, &error) {
            (None, Some(error)) => {
                tracing::warn!(%error, "control plane failed; keeping the last table")
            }
            (Some(_), None) => tracing::info!("control plane recovered"),
            _ => {}
        }
        self.errors += u64::from(error.is_some());
        self.error = error;
        self.has_finished = true;
    }

    pub(super) fn table(&self, local: Record, members: usize, links: &Links) -> Table {
        let mut records = self.records.clone();
        for name in links.others.keys() {
            let unlisted = || (Record::new(&**name).state(State::Inactive), None);
            records.entry(name.to_string()).or_insert_with(unlisted);
        }
        let version = records.get(&local.name).and_then(|(_, version)| *version);
        records.insert(local.name.clone(), (local, version));
        let rows = records.into_values().map(|(record, version)| {
            let is_local = record.name == *links.local;
            let link = links.others.get(record.name.as_str());
            let (members, problem) = match link {
                Some(link) => (
                    link.usable().map_or(0, |usable| usable.len()),
                    link.problem(),
                ),
                None if is_local => (members, None),
                None => (0, Some("not trusted".to_owned())),
            };
            DatacenterInfo {
                record,
                version,
                is_local,
                is_trusted: is_local || link.is_some(),
                members,
                problem,
            }
        });
        Table {
            datacenters: rows.collect(),
            age: self.read.map(|read| read.elapsed()),
            error: self.error.clone(),
            errors: self.errors,
            malformed: self.malformed.clone(),
        }
    }
}

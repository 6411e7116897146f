//! A datacenter's record, and its format in the control plane.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::base::limits::{DATACENTER_ENDPOINTS, DATACENTER_NAME_BYTES, DATACENTER_RECORD_BYTES};
use crate::remote::dns;

/// The version of the stored record. A reader ignores unknown fields, so a new one needs no change.
const FORMAT: u32 = 1;

/// The description of a datacenter. A `&str` or `String` converts to one with only a name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
#[must_use]
pub struct Record {
    /// The unique name: 1 to 63 ASCII letters, digits, `-` or `_`.
    pub name: String,
    /// The region, for placement.
    pub region: Option<String>,
    /// The zone, for placement.
    pub zone: Option<String>,
    /// Further attributes, for placement.
    #[serde(default)]
    pub labels: BTreeMap<String, String>,
    /// The `host:port` of the nodes to contact first.
    pub endpoints: Vec<String>,
    /// Whether the datacenter takes new placements.
    pub state: State,
}

/// The state of a datacenter. Only `Active` takes new placements. Calls work in every state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum State {
    /// Running, but not in service yet.
    Registered,
    /// In service.
    Active,
    /// Being taken out of service.
    Draining,
    /// Out of service, shut down, or not in the control plane.
    Inactive,
}

impl State {
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Registered => "registered",
            Self::Active => "active",
            Self::Draining => "draining",
            Self::Inactive => "inactive",
        }
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.label())
    }
}

#[derive(Serialize, Deserialize)]
struct Stored<R> {
    format: u32,
    #[serde(flatten)]
    record: R,
}

impl Record {
    /// Creates the record of an active datacenter.
    pub fn new(name: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            region: None,
            zone: None,
            labels: BTreeMap::new(),
            endpoints: Vec::new(),
            state: State::Active,
        }
    }

    /// Sets the region.
    pub fn region(mut self, region: impl Into<String>) -> Self {
        self.region = Some(region.into());
        self
    }

    /// Sets the zone.
    pub fn zone(mut self, zone: impl Into<String>) -> Self {
        self.zone = Some(zone.into());
        self
    }

    /// Adds a label.
    pub fn label(mut self, key: impl Into<String>, value: impl Into<String>) -> Self {
        self.labels.insert(key.into(), value.into());
        self
    }

    /// Sets the endpoints. Without them, a datacenter publishes the addresses of its members.
    pub fn endpoints(mut self, endpoints: impl IntoIterator<Item: ToString>) -> Self {
        self.endpoints = endpoints.into_iter().map(|host| host.to_string()).collect();
        self
    }

    /// Sets the state. A node's own record sets the state in which its cluster starts.
    pub fn state(mut self, state: State) -> Self {
        self.state = state;
        self
    }

    pub(super) fn check(&self) -> Result<(), String> {
        check_name(&self.name)?;
        if self.endpoints.len() > DATACENTER_ENDPOINTS {
            return Err(format!("more than {DATACENTER_ENDPOINTS} endpoints"));
        }
        match self.endpoints.iter().find(|host| !dns::is_host_port(host)) {
            Some(host) => Err(format!("endpoint {host:?}: expected host:port")),
            None => Ok(()),
        }
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let stored = Stored {
            format: FORMAT,
            record: self,
        };
        // This fails only for maps whose keys are not strings.
        serde_json::to_vec(&stored).unwrap_or_default()
    }

    /// Reads the record that is stored under `name`.
    pub(super) fn decode(name: &str, bytes: &[u8]) -> Result<Self, String> {
        if bytes.len() > DATACENTER_RECORD_BYTES {
            return Err(format!("larger than {DATACENTER_RECORD_BYTES} bytes"));
        }
        let Stored::<Self> { format, record } =
            serde_json::from_slice(bytes).map_err(|error| error.to_string())?;
        if format != FORMAT {
            return Err(format!("unsupported format {format}; upgrade akt"));
        }
        if record.name != name {
            return Err(format!(
                "the record names another datacenter, {:?}",
                record.name
            ));
        }
        record.check().map(|()| record)
    }
}

impl From<&str> for Record {
    fn from(name: &str) -> Self {
        Self::new(name)
    }
}

impl From<String> for Record {
    fn from(name: String) -> Self {
        Self::new(name)
    }
}

pub(super) fn check_name(name: &str) -> Result<(), String> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    if name.is_empty() || name.len() > DATACENTER_NAME_BYTES || !name.chars().all(is_allowed) {
        return Err(format!(
            "name {name:?}: expected 1 to {DATACENTER_NAME_BYTES} letters, digits, `-` or `_`"
        ));
    }
    Ok(())
}

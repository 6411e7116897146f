//! The settings that `AKT_*` environment variables can override.

use std::env::{self, VarError};
use std::fmt::Display;
use std::str::FromStr;
use std::time::Duration;

use crate::base::limits;
use crate::cluster::check_app_version;
use crate::cluster::control::LeaseLength;
use crate::node::error::{NodeError, invalid};
use crate::remote::{Identity, Transport};

/// A `host:port` and the setting that it came from.
#[derive(Debug, Clone)]
pub(super) struct Address {
    pub(super) setting: &'static str,
    text: String,
}

impl Address {
    pub(super) fn new(setting: &'static str, text: impl ToString) -> Self {
        let text = text.to_string();
        Self { setting, text }
    }

    pub(super) fn checked(&self) -> Result<&str, NodeError> {
        if crate::remote::dns::is_host_port(&self.text) {
            Ok(&self.text)
        } else {
            Err(self.error("expected host:port"))
        }
    }

    fn error(&self, reason: &str) -> NodeError {
        invalid(self.setting, format!("{:?}: {reason}", self.text))
    }
}

#[derive(Debug, Default)]
pub(super) struct Settings {
    pub(super) listen: Option<Address>,
    pub(super) advertise: Option<Address>,
    pub(super) transport: Option<Transport>,
    pub(super) seeds: Vec<Address>,
    pub(super) identity: Option<Identity>,
    pub(super) node_name: Option<String>,
    pub(super) app_version: Option<String>,
    pub(super) roles: Option<String>,
    pub(super) weight: Option<u32>,
    pub(super) data_dir: Option<String>,
    pub(super) expected_size: Option<usize>,
    pub(super) join_timeout: Option<Duration>,
    pub(super) down_after: Option<Duration>,
    pub(super) fast_crash_detection: Option<bool>,
    pub(super) gossip_interval: Option<Duration>,
    pub(super) lease: Option<Duration>,
    pub(super) shutdown_timeout: Option<Duration>,
}

impl Settings {
    pub(super) fn with_env(self) -> Result<Self, NodeError> {
        let address = |name| Ok::<_, NodeError>(var(name)?.map(|text| Address::new(name, text)));
        let seeds = var("AKT_SEEDS")?.map(|list| {
            let seeds = list
                .split(',')
                .map(str::trim)
                .filter(|seed| !seed.is_empty());
            seeds.map(|seed| Address::new("AKT_SEEDS", seed)).collect()
        });
        if seeds.as_ref().is_some_and(Vec::is_empty) {
            return Err(invalid("AKT_SEEDS", "names no seed; set or remove it"));
        }
        let node_name = var("AKT_NODE_NAME")?;
        let limit = limits::NODE_NAME_BYTES_MAX;
        if node_name.as_ref().is_some_and(|name| name.len() > limit) {
            return Err(invalid(
                "AKT_NODE_NAME",
                format!("longer than {limit} bytes"),
            ));
        }
        let app_version = var("AKT_APP_VERSION")?;
        if let Some(version) = &app_version {
            check_app_version(version).map_err(|reason| invalid("AKT_APP_VERSION", reason))?;
        }
        let lease = duration("AKT_LEASE")?;
        if let Some(length) = lease {
            LeaseLength::new(length).map_err(|reason| invalid("AKT_LEASE", reason))?;
        }
        let mut identity = identity()?.or(self.identity);
        if identity.is_none() {
            refuse_if_set(
                &["AKT_TLS_CRL", "AKT_TLS_SERVER_NAME"],
                "requires the AKT_TLS_* files or `NodeBuilder::identity`",
            )?;
        }
        if let Some(path) = var("AKT_TLS_CRL")? {
            let checking = identity
                .map(|identity| identity.with_crl_file(path))
                .transpose();
            identity = checking.map_err(|error| invalid("AKT_TLS_CRL", error))?;
        }
        if let Some(name) = var("AKT_TLS_SERVER_NAME")? {
            let named = identity
                .map(|identity| identity.server_name(&name))
                .transpose();
            identity = named.map_err(|_| invalid("AKT_TLS_SERVER_NAME", "not a DNS name"))?;
        }
        Ok(Self {
            listen: address("AKT_LISTEN")?.or(self.listen),
            advertise: address("AKT_ADVERTISE")?.or(self.advertise),
            transport: parsed("AKT_TRANSPORT")?,
            seeds: seeds.unwrap_or(self.seeds),
            app_version,
            roles: var("AKT_ROLES")?,
            weight: weight()?,
            data_dir: var("AKT_DATA_DIR")?,
            expected_size: parsed("AKT_EXPECTED_SIZE")?,
            identity,
            node_name: node_name.or(self.node_name),
            join_timeout: duration("AKT_JOIN_TIMEOUT")?.or(self.join_timeout),
            down_after: duration("AKT_DOWN_AFTER")?.or(self.down_after),
            fast_crash_detection: parsed("AKT_FAST_CRASH_DETECTION")?,
            gossip_interval: duration("AKT_GOSSIP_INTERVAL")?,
            lease,
            shutdown_timeout: duration("AKT_SHUTDOWN_TIMEOUT")?.or(self.shutdown_timeout),
        })
    }
}

/// The variables that only the admin server reads.
pub(super) const ADMIN_VARIABLES: &[&str] = &[
    "AKT_ADMIN_LISTEN",
    "AKT_DATA_READ_TOKEN",
    "AKT_DATA_READ_TOKEN_FILE",
    "AKT_DATA_WRITE_TOKEN",
    "AKT_DATA_WRITE_TOKEN_FILE",
];

/// The variables that the `akt` command reads too, so that a node without an admin server may see them.
pub(super) const SHARED_ADMIN_VARIABLES: &[&str] = &["AKT_ADMIN_TOKEN", "AKT_ADMIN_TOKEN_FILE"];

/// Fails if one of `variables` is set, because this node cannot obey it.
pub(super) fn refuse_if_set(variables: &[&'static str], reason: &str) -> Result<(), NodeError> {
    match variables.iter().find(|name| env::var_os(name).is_some()) {
        Some(name) => Err(invalid(name, reason)),
        None => Ok(()),
    }
}

/// Returns the trimmed value. The variables that must not be empty have been [checked](super::environment::check).
pub(super) fn var(name: &'static str) -> Result<Option<String>, NodeError> {
    match env::var(name) {
        Ok(value) => Ok(Some(value.trim().to_owned()).filter(|value| !value.is_empty())),
        Err(VarError::NotPresent) => Ok(None),
        Err(VarError::NotUnicode(_)) => Err(invalid(name, "not valid UTF-8")),
    }
}

fn parsed<T: FromStr<Err: Display>>(name: &'static str) -> Result<Option<T>, NodeError> {
    let value = var(name)?.map(|text| text.parse::<T>()).transpose();
    value.map_err(|error| invalid(name, error))
}

fn weight() -> Result<Option<u32>, NodeError> {
    let limit = limits::NODE_WEIGHT_MAX;
    match parsed::<u32>("AKT_WEIGHT")? {
        Some(weight) if !(1..=limit).contains(&weight) => {
            Err(invalid("AKT_WEIGHT", format!("expected 1 to {limit}")))
        }
        weight => Ok(weight),
    }
}

fn duration(name: &'static str) -> Result<Option<Duration>, NodeError> {
    let parse = |text: String| {
        let parsed = humantime::parse_duration(&text)
            .ok()
            .filter(|value| !value.is_zero());
        parsed.ok_or_else(|| {
            invalid(
                name,
                format!("{text:?}: expected a positive duration such as 500ms or 30s"),
            )
        })
    };
    var(name)?.map(parse).transpose()
}

fn identity() -> Result<Option<Identity>, NodeError> {
    const FILES: [&str; 3] = ["AKT_TLS_CA", "AKT_TLS_CERT", "AKT_TLS_KEY"];
    let has_files = FILES.into_iter().any(|name| !matches!(var(name), Ok(None)));
    match (var("AKT_DEV_SECRET")?, has_files) {
        (None, false) => Ok(None),
        (Some(_), true) => Err(invalid(
            "AKT_DEV_SECRET",
            "cannot be combined with AKT_TLS_* files",
        )),
        (Some(secret), false) => Identity::development(&secret)
            .map(Some)
            .map_err(|error| invalid("AKT_DEV_SECRET", error)),
        (None, true) => {
            let [ca, cert, key] = FILES.map(|name| {
                let path = var(name)?
                    .ok_or_else(|| invalid(name, "not set; TLS needs all three files"))?;
                std::fs::File::open(&path)
                    .map_err(|error| invalid(name, format!("{path:?}: {error}")))?;
                Ok::<_, NodeError>(path)
            });
            let identity = Identity::from_files(ca?, cert?, key?).map(Some);
            identity.map_err(|error| invalid("AKT_TLS_CA, AKT_TLS_CERT or AKT_TLS_KEY", error))
        }
    }
}

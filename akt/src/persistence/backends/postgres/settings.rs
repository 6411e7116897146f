//! Checks connection parameters, and gives them their types and defaults.

use std::net::IpAddr;
use std::num::NonZeroU16;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio_postgres::Config;

use super::error::{describe, invalid};
use super::parameters::Parameters;
use super::password::Password;
use super::tls::Tls;
use super::{environment, liveness};
use crate::actor::StoreError;
use crate::base::limits::{POSTGRES_IDLE_TIMEOUT, POSTGRES_POOL_SIZE};
use crate::dispatch::task;
use crate::persistence::store::unavailable;

/// Where Linux distributions put the server's socket, and where PostgreSQL itself does.
pub(super) const DEFAULT_SOCKET_FOLDERS: [&str; 2] = ["/var/run/postgresql", "/tmp"];

/// The parameters that tokio-postgres reads as libpq does.
const DRIVER_PARAMETERS: [&str; 10] = [
    "options",
    "application_name",
    "connect_timeout",
    "tcp_user_timeout",
    "keepalives",
    "keepalives_idle",
    "keepalives_interval",
    "keepalives_retries",
    "channel_binding",
    "sslnegotiation",
];

/// The parameters that only tune a feature that akt does not use. Its text is always UTF-8.
const IGNORED_PARAMETERS: [&str; 5] = [
    "client_encoding",
    "gssdelegation",
    "gsslib",
    "krbsrvname",
    "sslcompression",
];

pub(super) struct Settings {
    pub(super) hosts: Vec<Host>,
    pub(super) is_order_random: bool,
    pub(super) target: Target,
    pub(super) user: String,
    pub(super) database: String,
    pub(super) password: Password,
    pub(super) tls: Arc<Tls>,
    /// The `connect_timeout`, if one was given.
    pub(super) connect_timeout: Option<Duration>,
    /// What all hosts have in common.
    pub(super) driver: Config,
    pub(super) schema: Option<String>,
    /// See [`Completed`](environment::Completed).
    pub(super) environment_may_change_schema: bool,
    pub(super) pools: PoolSettings,
    /// All parameters but `schema`. A store and a key store share connections if theirs are equal.
    pub(super) identity: Parameters,
}

pub(super) struct Host {
    /// A host name, an IP address, or the folder of a Unix socket.
    pub(super) name: String,
    /// Replaces the lookup of the name.
    pub(super) address: Option<IpAddr>,
    pub(super) port: u16,
}

impl Host {
    pub(super) fn is_socket(&self) -> bool {
        cfg!(unix) && self.address.is_none() && self.name.starts_with('/')
    }
}

/// The kind of server to connect to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Target {
    Any,
    ReadWrite,
    ReadOnly,
    Primary,
    Standby,
    PreferStandby,
    /// The default for one host, which may be a replica that a program only queries.
    PreferReadWrite,
}

/// How long a client keeps the server's session.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PoolMode {
    Session,
    Transaction,
}

pub(super) struct PoolSettings {
    /// `None` to detect it for each connection.
    pub(super) mode: Option<PoolMode>,
    pub(super) max: usize,
    pub(super) writers: usize,
    pub(super) readers: usize,
    pub(super) projections: usize,
    pub(super) idle_timeout: Option<Duration>,
}

impl Settings {
    /// Reads a connection string, the environment, and the files that they name.
    pub(super) async fn load(url: &str, password: Option<Password>) -> Result<Self, StoreError> {
        let parameters = Parameters::parse(url)?;
        let loaded = task::spawn_blocking(move || Self::new(parameters, password));
        loaded.await.map_err(unavailable)?
    }

    fn new(given: Parameters, password: Option<Password>) -> Result<Self, StoreError> {
        let url_has_roots = given.get("sslrootcert").is_some();
        let completed = environment::complete(given)?;
        let mut parameters = completed.parameters;
        let schema = parameters.take("schema");
        let identity = parameters.clone();
        for name in IGNORED_PARAMETERS {
            parameters.take(name);
        }
        parameters.take_choice("gssencmode", &[("disable", ()), ("prefer", ())])?;
        let user = parameters.take("user").map_or_else(whoami::username, Ok);
        let user = user.map_err(|error| invalid(format!("the URL needs a user name: {error}")))?;
        let database = parameters.take("dbname").unwrap_or_else(|| user.clone());
        let mut driver = driver_config(&mut parameters)?;
        let connect_timeout = driver.get_connect_timeout().copied();
        liveness::set_client_defaults(driver.user(&user).dbname(&database));
        let hosts = hosts(&mut parameters)?;
        let orders = [("disable", false), ("random", true)];
        let settings = Self {
            is_order_random: parameters.take_choice("load_balance_hosts", &orders)? == Some(true),
            target: target(&mut parameters, &hosts)?,
            hosts,
            user,
            database,
            password: password.unwrap_or(Password::new(&mut parameters)),
            tls: Arc::new(Tls::new(&mut parameters, url_has_roots)?),
            connect_timeout,
            driver,
            schema,
            identity,
            environment_may_change_schema: completed.may_change_schema,
            pools: pool_settings(&mut parameters)?,
        };
        parameters.finish()?;
        Ok(settings)
    }
}

fn driver_config(parameters: &mut Parameters) -> Result<Config, StoreError> {
    for (alias, name) in [
        ("fallback_application_name", "application_name"),
        ("keepalives_count", "keepalives_retries"),
    ] {
        let value = parameters.take(alias).unwrap_or_default();
        parameters.set_default(name, value);
    }
    let pairs = DRIVER_PARAMETERS.iter().filter_map(|name| {
        let value = parameters.take(name)?;
        let escaped = value.replace('\\', r"\\").replace('\'', r"\'");
        Some(format!("{name}='{escaped}' "))
    });
    let parsed = pairs.collect::<String>().parse();
    parsed.map_err(|error| invalid(describe(&error)))
}

fn hosts(parameters: &mut Parameters) -> Result<Vec<Host>, StoreError> {
    let mut list = |name| match parameters.take(name) {
        Some(list) => list.split(',').map(str::to_owned).collect(),
        None => Vec::new(),
    };
    let names = list("host");
    let addresses = list("hostaddr");
    let ports = list("port");
    let count = names.len().max(addresses.len()).max(1);
    let fits = |list: &[String]| list.is_empty() || list.len() == count;
    if !fits(&names) || !fits(&addresses) || !(fits(&ports) || ports.len() == 1) {
        return Err(invalid(
            "`host`, `hostaddr` and `port` must have the same number of entries",
        ));
    }
    let entry =
        |list: &[String], index: usize| list.get(index).filter(|entry| !entry.is_empty()).cloned();
    let host = |index| {
        let address = entry(&addresses, index);
        let port = entry(&ports, if ports.len() == 1 { 0 } else { index });
        let port = port.map_or(Ok(5432), |port| port.parse());
        let parsed = address.as_deref().map(str::parse).transpose();
        Ok(Host {
            name: entry(&names, index)
                .or(address)
                .unwrap_or_else(default_host),
            address: parsed.map_err(|_| invalid("`hostaddr` must be an IP address"))?,
            port: port.map_err(|_| invalid("`port` must be a number up to 65535"))?,
        })
    };
    (0..count).map(host).collect()
}

fn default_host() -> String {
    let mut folders = DEFAULT_SOCKET_FOLDERS.into_iter();
    let folder = folders.find(|folder| cfg!(unix) && Path::new(folder).is_dir());
    folder.unwrap_or("localhost").to_owned()
}

fn target(parameters: &mut Parameters, hosts: &[Host]) -> Result<Target, StoreError> {
    let choices = [
        ("any", Target::Any),
        ("read-write", Target::ReadWrite),
        ("read-only", Target::ReadOnly),
        ("primary", Target::Primary),
        ("standby", Target::Standby),
        ("prefer-standby", Target::PreferStandby),
    ];
    let default = match hosts {
        [_] => Target::PreferReadWrite,
        _ => Target::ReadWrite,
    };
    let given = parameters.take_choice("target_session_attrs", &choices)?;
    Ok(given.unwrap_or(default))
}

fn pool_settings(parameters: &mut Parameters) -> Result<PoolSettings, StoreError> {
    let modes = [
        ("auto", None),
        ("session", Some(PoolMode::Session)),
        ("transaction", Some(PoolMode::Transaction)),
    ];
    let mode = parameters.take_choice("pool_mode", &modes)?.flatten();
    let seconds = parameters.take_parsed::<u32>("pool_idle_timeout", "a number of seconds")?;
    let idle_timeout = seconds.map_or(POSTGRES_IDLE_TIMEOUT, |seconds| {
        Duration::from_secs(seconds.into())
    });
    let mut size = |name, default: usize| {
        let size = parameters.take_parsed::<NonZeroU16>(name, "a number from 1 to 65535")?;
        Ok::<_, StoreError>(size.map_or(default, |size| size.get().into()))
    };
    let writers = size("pool_writers", POSTGRES_POOL_SIZE)?;
    let readers = size("pool_readers", POSTGRES_POOL_SIZE)?;
    let projections = size("pool_projections", POSTGRES_POOL_SIZE)?;
    Ok(PoolSettings {
        mode,
        max: size("pool_max", writers + readers + projections)?,
        writers,
        readers,
        projections,
        idle_timeout: (!idle_timeout.is_zero()).then_some(idle_timeout),
    })
}

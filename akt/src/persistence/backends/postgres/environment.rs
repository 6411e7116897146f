//! Completes connection parameters as libpq does: from a service file, and then from `PG*` variables.

use std::path::PathBuf;
use std::{env, fs};

use super::error::invalid;
use super::parameters::Parameters;
use crate::actor::StoreError;

const VARIABLES: [(&str, &str); 23] = [
    ("PGHOST", "host"),
    ("PGHOSTADDR", "hostaddr"),
    ("PGPORT", "port"),
    ("PGDATABASE", "dbname"),
    ("PGUSER", "user"),
    ("PGPASSWORD", "password"),
    ("PGPASSFILE", "passfile"),
    ("PGOPTIONS", "options"),
    ("PGAPPNAME", "application_name"),
    ("PGCONNECT_TIMEOUT", "connect_timeout"),
    ("PGTARGETSESSIONATTRS", "target_session_attrs"),
    ("PGLOADBALANCEHOSTS", "load_balance_hosts"),
    ("PGCHANNELBINDING", "channel_binding"),
    ("PGSSLMODE", "sslmode"),
    ("PGSSLNEGOTIATION", "sslnegotiation"),
    ("PGSSLROOTCERT", "sslrootcert"),
    ("PGSSLCERT", "sslcert"),
    ("PGSSLKEY", "sslkey"),
    ("PGSSLCERTMODE", "sslcertmode"),
    ("PGSSLSNI", "sslsni"),
    ("PGSSLMINPROTOCOLVERSION", "ssl_min_protocol_version"),
    ("PGSSLMAXPROTOCOLVERSION", "ssl_max_protocol_version"),
    ("PGGSSENCMODE", "gssencmode"),
];

/// The variables that ask for a check which akt cannot make.
const UNSUPPORTED: [&str; 4] = ["PGSSLCRL", "PGSSLCRLDIR", "PGREQUIREAUTH", "PGREQUIREPEER"];

/// The parameters of a connection string, and those that the environment adds.
pub(super) struct Completed {
    pub(super) parameters: Parameters,
    /// The environment has set the role or the options, and so perhaps the search path.
    pub(super) may_change_schema: bool,
}

pub(super) fn complete(mut given: Parameters) -> Result<Completed, StoreError> {
    let service = given.take("service");
    if let Some(service) = &service {
        add_service(&mut given, service)?;
    }
    let mut parameters = given.clone();
    if let (None, Some(service)) = (service, variable("PGSERVICE")) {
        add_service(&mut parameters, &service)?;
    }
    for (name, parameter) in VARIABLES {
        parameters.set_default(parameter, variable(name).unwrap_or_default());
    }
    // libpq still reads this predecessor of `PGSSLMODE`.
    if variable("PGREQUIRESSL").is_some_and(|value| value.starts_with('1')) {
        parameters.set_default("sslmode", "require");
    }
    // akt 0.1.1 ignored the environment, and accepted any string that names a host. A variable must
    // not lead a node away from the data that was stored under such a string.
    let has_host = given.get("host").or(given.get("hostaddr")).is_some();
    if has_host {
        check_same_database(&given, &parameters)?;
    }
    if let Some(name) = UNSUPPORTED.iter().find(|name| variable(name).is_some()) {
        return Err(invalid(format!(
            "{name} asks for a check that akt cannot make; unset it for this program"
        )));
    }
    let is_added = |name| given.get(name) != parameters.get(name);
    Ok(Completed {
        may_change_schema: has_host && (is_added("user") || is_added("options")),
        parameters,
    })
}

fn check_same_database(given: &Parameters, completed: &Parameters) -> Result<(), StoreError> {
    let target = |parameters: &Parameters| {
        let user = || parameters.get("user").or_else(|| whoami::username().ok());
        [
            (
                "hostaddr",
                parameters.get("hostaddr").or(parameters.get("host")),
            ),
            ("port", parameters.get("port").or(Some("5432".to_owned()))),
            ("dbname", parameters.get("dbname").or_else(user)),
        ]
    };
    for ((name, without), (_, with)) in target(given).into_iter().zip(target(completed)) {
        if without != with {
            return Err(invalid(format!(
                "the URL implies `{name}={}`, which akt 0.1.1 would use, but a `PG*` variable \
                 selects `{name}={}`; write the one that you want in the URL",
                without.unwrap_or_default(),
                with.unwrap_or_default(),
            )));
        }
    }
    Ok(())
}

fn variable(name: &str) -> Option<String> {
    env::var(name).ok().filter(|value| !value.is_empty())
}

/// Returns the path of one of libpq's files in the user's directory.
pub(super) fn user_file(unix: &str, windows: &str) -> Option<PathBuf> {
    if cfg!(windows) {
        Some(
            PathBuf::from(variable("APPDATA")?)
                .join("postgresql")
                .join(windows),
        )
    } else {
        Some(env::home_dir()?.join(unix))
    }
}

fn add_service(parameters: &mut Parameters, service: &str) -> Result<(), StoreError> {
    let own = variable("PGSERVICEFILE").map(PathBuf::from);
    let own = own.or_else(|| user_file(".pg_service.conf", ".pg_service.conf"));
    let shared =
        variable("PGSYSCONFDIR").map(|folder| PathBuf::from(folder).join("pg_service.conf"));
    let header = format!("[{service}]");
    for file in own.into_iter().chain(shared) {
        let text = fs::read_to_string(file).unwrap_or_default();
        let mut lines = text.lines().map(str::trim);
        if !lines.any(|line| line == header) {
            continue;
        }
        let section = lines.take_while(|line| !line.starts_with('['));
        for line in section.filter(|line| !line.is_empty() && !line.starts_with('#')) {
            let no_value = || invalid(format!("a line of the service {service:?} has no `=`"));
            let (name, value) = line.split_once('=').ok_or_else(no_value)?;
            parameters.set_default(name, value);
        }
        return Ok(());
    }
    Err(invalid(format!(
        "no readable service file defines {service:?}; see `PGSERVICEFILE`"
    )))
}

//! Finds the password for each new connection, so that it can change while a node runs.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use futures_core::future::BoxFuture;
use futures_util::{FutureExt, TryFutureExt};

use super::environment::user_file;
use super::error::invalid;
use super::parameters::Parameters;
use super::settings::{DEFAULT_SOCKET_FOLDERS, Host};
use crate::actor::StoreError;
use crate::dispatch::task;
use crate::persistence::store::unavailable;

type BoxError = Box<dyn Error + Send + Sync>;
type Callback = Arc<dyn Fn() -> BoxFuture<'static, Result<String, BoxError>> + Send + Sync>;

#[derive(Clone)]
pub(super) enum Password {
    Fixed(Vec<u8>),
    /// A file that contains only the password.
    File(PathBuf),
    /// A file in the format of `.pgpass`, which need not exist.
    Passfile(Option<PathBuf>),
    Callback(Callback),
}

impl Password {
    pub(super) fn new(parameters: &mut Parameters) -> Self {
        let passfile = parameters.take("passfile").map(PathBuf::from);
        match (
            parameters.take("password_file"),
            parameters.take_bytes("password"),
        ) {
            (Some(file), _) => Self::File(file.into()),
            (None, Some(password)) => Self::Fixed(password),
            (None, None) => {
                Self::Passfile(passfile.or_else(|| user_file(".pgpass", "pgpass.conf")))
            }
        }
    }

    pub(super) fn callback<F, E>(callback: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<String, E>> + Send + 'static,
        E: Into<BoxError> + 'static,
    {
        Self::Callback(Arc::new(move || callback().map_err(Into::into).boxed()))
    }

    pub(super) fn can_change(&self) -> bool {
        !matches!(self, Self::Fixed(_))
    }

    pub(super) async fn get(
        &self,
        host: &Host,
        database: &str,
        user: &str,
    ) -> Result<Option<Vec<u8>>, StoreError> {
        match self {
            Self::Fixed(password) => Ok(Some(password.clone())),
            Self::File(file) => match read(file).await {
                Ok(text) => Ok(text.lines().next().map(Vec::from)),
                Err(error) => {
                    Err(invalid(format!("password_file {file:?}: {error}")).with_source(error))
                }
            },
            Self::Passfile(None) => Ok(None),
            Self::Passfile(Some(file)) => {
                // As in libpq, an unreadable file has no entries. The server may need no password.
                let text = read(file).await.unwrap_or_default();
                let is_local = DEFAULT_SOCKET_FOLDERS.contains(&&*host.name);
                let name = if is_local { "localhost" } else { &host.name };
                let wanted = [name, &host.port.to_string(), database, user];
                Ok(text.lines().find_map(|line| match_entry(line, wanted)))
            }
            Self::Callback(callback) => match callback().await {
                Ok(password) => Ok(Some(password.into())),
                Err(error) => Err(
                    unavailable(format!("the password callback failed: {error}"))
                        .with_source(error),
                ),
            },
        }
    }
}

async fn read(file: &Path) -> io::Result<String> {
    let file = file.to_owned();
    task::spawn_blocking(move || fs::read_to_string(file)).await?
}

/// Returns the password of a line `host:port:database:user:password`, if its fields match.
fn match_entry(line: &str, wanted: [&str; 4]) -> Option<Vec<u8>> {
    let mut rest = line;
    for wanted in wanted {
        match rest.strip_prefix("*:") {
            Some(after) => rest = after,
            None if take_field(&mut rest) == wanted => {}
            None => return None,
        }
    }
    let password = take_field(&mut rest);
    (!password.is_empty()).then(|| password.into())
}

fn take_field(rest: &mut &str) -> String {
    let mut chars = rest.chars();
    let mut field = String::new();
    while let Some(next) = chars.next().filter(|&next| next != ':') {
        let escaped = if next == '\\' { chars.next() } else { None };
        field.push(escaped.unwrap_or(next));
    }
    *rest = chars.as_str();
    field
}

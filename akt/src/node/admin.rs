//! Starts a node's admin server, with its `AKT_ADMIN_*` and `AKT_DATA_*_TOKEN` variables.

use crate::admin::{Admin, AdminBuilder, AdminError};
use crate::node::error::{NodeError, invalid};
use crate::node::settings::{ADMIN_VARIABLES, refuse_if_set, var};
use crate::node::{Node, NodeBuilder};
use crate::system::ActorSystem;

const LISTEN: &str = "AKT_ADMIN_LISTEN";
const TOKEN: &str = "AKT_ADMIN_TOKEN";
const TOKEN_FILE: &str = "AKT_ADMIN_TOKEN_FILE";

impl NodeBuilder {
    /// Starts the [admin server](crate::admin) before the node joins its cluster.
    ///
    /// Setting `AKT_ADMIN_LISTEN` to `host:port` or `none` also starts it, without this call.
    pub fn admin(mut self, admin: AdminBuilder) -> Self {
        self.admin = Some(admin);
        self
    }
}

impl Node {
    /// Returns the admin server, if it is [enabled](NodeBuilder::admin).
    #[must_use]
    pub fn admin(&self) -> Option<&Admin> {
        self.admin.as_ref()
    }
}

pub(super) async fn start(
    builder: Option<AdminBuilder>,
    reads_env: bool,
    system: &ActorSystem,
) -> Result<Option<Admin>, NodeError> {
    let var = |name| if reads_env { var(name) } else { Ok(None) };
    let listen = var(LISTEN)?;
    let mut builder = match (builder, listen.as_deref()) {
        (None, None) => {
            if reads_env {
                refuse_if_set(ADMIN_VARIABLES, "requires `admin` or AKT_ADMIN_LISTEN")?;
            }
            return Ok(None);
        }
        (Some(builder), None) => builder,
        (builder, Some("none")) => builder.unwrap_or_default().without_listener(),
        (builder, Some(address)) => builder.unwrap_or_default().listen(address),
    };
    let secret = |name, file| {
        if reads_env {
            secret(name, file)
        } else {
            Ok(None)
        }
    };
    let mut source = None;
    if let Some(token) = secret(TOKEN, TOKEN_FILE)? {
        builder = builder.token(token.text);
        source = Some(token.variable);
    }
    if let Some(token) = secret("AKT_DATA_READ_TOKEN", "AKT_DATA_READ_TOKEN_FILE")? {
        builder = builder.data_read_token(token.text);
    }
    if let Some(token) = secret("AKT_DATA_WRITE_TOKEN", "AKT_DATA_WRITE_TOKEN_FILE")? {
        builder = builder.data_write_token(token.text);
    }
    match builder.start(system).await {
        Ok(admin) => Ok(Some(admin)),
        Err(error @ AdminError::InvalidToken) => Err(match source {
            Some(variable) => invalid(variable, error),
            None => error.into(),
        }),
        Err(error @ AdminError::Bind { .. }) if listen.is_some() => Err(invalid(LISTEN, error)),
        Err(error) => Err(error.into()),
    }
}

struct Secret {
    variable: &'static str,
    text: String,
}

/// Reads the variable `name`, or else the file that the variable `file` names.
fn secret(name: &'static str, file: &'static str) -> Result<Option<Secret>, NodeError> {
    let (variable, text) = match (var(name)?, var(file)?) {
        (None, None) => return Ok(None),
        (Some(_), Some(_)) => return Err(invalid(name, format!("cannot be combined with {file}"))),
        (Some(text), None) => (name, text),
        (None, Some(path)) => match std::fs::read_to_string(&path) {
            Ok(text) => (file, text.trim().to_owned()),
            Err(error) => return Err(invalid(file, format!("{path:?}: {error}"))),
        },
    };
    Ok(Some(Secret { variable, text }))
}

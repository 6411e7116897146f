//! Starts a node's admin server, with its `AKT_ADMIN_*` variables.

use crate::admin::{Admin, AdminBuilder, AdminError};
use crate::node::error::{NodeError, invalid};
use crate::node::settings::var;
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
        (None, None) => return Ok(None),
        (Some(builder), None) => builder,
        (builder, Some("none")) => builder.unwrap_or_default().without_listener(),
        (builder, Some(address)) => builder.unwrap_or_default().listen(address),
    };
    let (source, token) = match (var(TOKEN)?, var(TOKEN_FILE)?) {
        (Some(_), Some(_)) => {
            return Err(invalid(
                TOKEN,
                format!("cannot be combined with {TOKEN_FILE}"),
            ));
        }
        (None, Some(path)) => match std::fs::read_to_string(&path) {
            Ok(text) => (TOKEN_FILE, Some(text.trim().to_owned())),
            Err(error) => return Err(invalid(TOKEN_FILE, format!("{path:?}: {error}"))),
        },
        (token, None) => (TOKEN, token),
    };
    if let Some(token) = &token {
        builder = builder.token(token);
    }
    match builder.start(system).await {
        Ok(admin) => Ok(Some(admin)),
        Err(error @ AdminError::InvalidToken) if token.is_some() => Err(invalid(source, error)),
        Err(error @ AdminError::Bind { .. }) if listen.is_some() => Err(invalid(LISTEN, error)),
        Err(error) => Err(error.into()),
    }
}

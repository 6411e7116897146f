//! The admin server of a node, and the link that opens its dashboard.

use std::net::SocketAddr;

use akt::Node;
use akt::admin::{Admin, AdminBuilder};

use crate::orders::Secret;

/// The tokens of the admin server. A node of this program reads no other `AKT_*` variables.
pub(crate) struct Access {
    admin: Option<String>,
    data_read: String,
    data_write: Option<String>,
}

impl Access {
    /// Generates the token that reads stored grains, unless the environment has one.
    pub(crate) fn from_env() -> Result<Self, getrandom::Error> {
        let variable = |name| std::env::var(name).ok().filter(|token| !token.is_empty());
        let data_read = match variable("AKT_DATA_READ_TOKEN") {
            Some(token) => token,
            None => Secret::random()?.phrase().to_owned(),
        };
        Ok(Self {
            admin: variable("AKT_ADMIN_TOKEN"),
            data_read,
            data_write: variable("AKT_DATA_WRITE_TOKEN"),
        })
    }

    /// The first node serves the dashboard, and the others reply to its queries.
    pub(crate) fn admin(&self, address: SocketAddr, number: u16) -> AdminBuilder {
        if number != 1 {
            return Admin::builder().without_listener();
        }
        let mut admin = Admin::builder()
            .listen(address)
            .data_read_token(&self.data_read);
        if let Some(token) = &self.admin {
            admin = admin.token(token);
        }
        if let Some(token) = &self.data_write {
            admin = admin.data_write_token(token);
        }
        admin
    }

    /// Returns a link that also opens the stored grains, since the flights are public data.
    pub(crate) fn link(&self, node: &Node) -> Option<String> {
        let link = node.admin()?.dashboard_url()?;
        let escape = |char: char| match char {
            '0'..='9' | 'a'..='z' | 'A'..='Z' => char.to_string(),
            _ => format!("%{:02X}", u32::from(char)),
        };
        let token: String = self.data_read.chars().map(escape).collect();
        Some(format!("{link}&data-token={token}"))
    }
}

//! The line that a node logs once it has started.

use crate::node::Node;
use crate::node::settings::Settings;

pub(super) fn log(node: &Node, settings: &Settings) {
    #[cfg(feature = "persistence")]
    let store = Some(crate::persistence::StoreSource::describe(node.system()));
    #[cfg(not(feature = "persistence"))]
    let store = None::<String>;
    #[cfg(feature = "admin")]
    let admin = node.admin().and_then(crate::admin::Admin::local_addr);
    #[cfg(not(feature = "admin"))]
    let admin = None::<std::net::SocketAddr>;
    let listen = settings
        .listen
        .as_ref()
        .and_then(|address| address.checked().ok());
    let advertise = node.remote().map(|remote| remote.local_addr().to_string());
    let mode = if listen.is_some() {
        "cluster"
    } else {
        "standalone"
    };
    tracing::info!(
        cluster = node.system().name(),
        mode,
        members = node.cluster().members().len(),
        store = store.as_deref(),
        listen,
        advertise,
        admin = admin.map(|addr| addr.to_string()),
        "node started"
    );
}

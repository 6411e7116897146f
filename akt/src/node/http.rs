//! Serves HTTP for as long as a node or a client runs.

use std::io;

use axum::Router;
use tokio::net::TcpListener;

use super::{Client, Node};
use crate::http;
use crate::system::ShutdownReport;

impl Node {
    /// Serves `app` until the node has shut down. Requests in progress finish before the node leaves
    /// its cluster.
    ///
    /// # Errors
    /// See [`http::serve`].
    pub async fn serve(&self, listener: TcpListener, app: Router) -> io::Result<ShutdownReport> {
        http::serve(self.system(), listener, app).await
    }
}

impl Client {
    /// Serves `app` until the client has shut down. Requests in progress finish before it disconnects.
    ///
    /// # Errors
    /// See [`http::serve`].
    pub async fn serve(&self, listener: TcpListener, app: Router) -> io::Result<ShutdownReport> {
        http::serve(self.system(), listener, app).await
    }
}

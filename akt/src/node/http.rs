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
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example(node: Node, app: axum::Router) -> Outcome {
    /// let listener = tokio::net::TcpListener::bind("127.0.0.1:8080").await?;
    /// node.serve(listener, app).await?; // Returns after Ctrl-C or `SIGTERM`.
    /// # Ok(()) }
    /// ```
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

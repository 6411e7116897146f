//! An HTTP server that finishes its requests before its node leaves the cluster.

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::time::Duration;

use axum::Router;
use axum::extract::ConnectInfo;
use axum::http::HeaderValue;
use axum::http::header::CONNECTION;
use futures_util::{FutureExt, TryFutureExt};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;
use tokio::task::JoinSet;

use crate::base::limits::{HTTP_CONNECTIONS, HTTP_DRAIN, HTTP_IDLE_GRACE, HTTP_IDLE_TIMEOUT};
use crate::base::time;
use crate::system::{ActorSystem, Phase, ShutdownReport};

/// The pause after a failed `accept`, for example when no file descriptor is left.
const RETRY: Duration = Duration::from_millis(100);
/// The limit of a request's head, and of what is buffered for a slow reader.
const BUFFER_BYTES: usize = 64 << 10;

/// Serves `app` over HTTP/1.1 until `system` has shut down, and returns the report of the shutdown.
///
/// When shutdown begins, the listener closes and event streams end. The system then waits up to
/// [9 seconds](HTTP_DRAIN) for the requests in progress, before it hands off any grain. This also covers
/// your own routes, which can extract `ConnectInfo<SocketAddr>`.
///
/// # Errors
/// Fails if the system is already shutting down.
///
/// # Cancellation
/// Dropping the future closes the listener and all connections. The system keeps running.
pub async fn serve(
    system: &ActorSystem,
    listener: TcpListener,
    app: Router,
) -> io::Result<ShutdownReport> {
    let (drained, until_drained) = oneshot::channel::<()>();
    let hook = || until_drained.map(drop);
    system
        .on_shutdown_of_part(Phase::BEFORE_STOP, "http", hook)
        .map_err(io::Error::other)?;

    let mut connections = JoinSet::new();
    let mut shutting_down = pin!(system.shutting_down());
    loop {
        while connections.try_join_next().is_some() {}
        let has_capacity = connections.len() < HTTP_CONNECTIONS;
        tokio::select! {
            biased;
            () = &mut shutting_down => break,
            _ = connections.join_next(), if !has_capacity => {}
            accepted = listener.accept(), if has_capacity => match accepted {
                Ok((stream, peer)) => {
                    connections.spawn(connection(system.clone(), app.clone(), stream, peer));
                }
                Err(error) => {
                    tracing::warn!(%error, "HTTP server failed to accept a connection");
                    time::sleep(RETRY).await;
                }
            },
        }
    }
    // Closing the listener would reset the connections in its backlog, which may have sent requests.
    if let Ok(listener) = listener.into_std() {
        let backlog = std::iter::from_fn(|| listener.accept().ok()).take(HTTP_CONNECTIONS);
        let backlog: Vec<_> = backlog.collect();
        drop(listener);
        for (stream, peer) in backlog {
            if let Ok(stream) = stream
                .set_nonblocking(true)
                .and_then(|()| TcpStream::from_std(stream))
            {
                connections.spawn(connection(system.clone(), app.clone(), stream, peer));
            }
        }
    }

    let finished = async { while connections.join_next().await.is_some() {} };
    let is_finished = tokio::select! {
        finished = time::within(HTTP_DRAIN.min(system.shutdown_timeout()), finished) => finished.is_some(),
        // The shutdown was forced.
        _ = system.terminated() => false,
    };
    if !is_finished {
        tracing::warn!(
            connections = connections.len(),
            "closing HTTP connections that did not finish in time"
        );
    }
    drop(connections);
    drop(drained);
    Ok(system.terminated().await)
}

async fn connection(system: ActorSystem, app: Router, stream: TcpStream, peer: SocketAddr) {
    // Without it, small events wait for the acknowledgment of earlier ones.
    drop(stream.set_nodelay(true));
    let shutting_down = system.shutting_down();
    let app = TowerToHyperService::new(app);
    let service = service_fn(move |mut request: hyper::Request<Incoming>| {
        request.extensions_mut().insert(ConnectInfo(peer));
        let system = system.clone();
        app.call(request).map_ok(move |mut response| {
            // The client then sends nothing more, so closing the connection loses no request.
            if system.is_shutting_down() && !response.status().is_informational() {
                response
                    .headers_mut()
                    .insert(CONNECTION, HeaderValue::from_static("close"));
            }
            response
        })
    });
    let mut connection = pin!(
        http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(HTTP_IDLE_TIMEOUT)
            .max_buf_size(BUFFER_BYTES)
            .serve_connection(TokioIo::new(stream), service)
            .with_upgrades()
    );
    let grace = async {
        shutting_down.await;
        time::sleep(HTTP_IDLE_GRACE).await;
    };
    let result = tokio::select! {
        biased;
        result = connection.as_mut() => result,
        () = grace => {
            connection.as_mut().graceful_shutdown();
            connection.await
        }
    };
    if let Err(error) = result {
        tracing::debug!(%error, %peer, "HTTP connection failed");
    }
}

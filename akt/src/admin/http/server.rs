//! The built-in listener. Unlike `axum::serve`, it limits the number and duration of connections,
//! each of which carries one request.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, JoinSet};

use crate::admin::state::State;
use crate::base::{limits, time};
use crate::server::{files, unread};

/// The pause after a failed `accept`, for example when no file descriptor is left.
const RETRY: Duration = Duration::from_millis(100);

/// The limit of a request's head, and of each connection's buffers.
const BUFFER_BYTES: usize = 64 << 10;

struct OpenConnection {
    task: AbortHandle,
    /// Set from the arrival of the request until the response is sent.
    is_busy: Arc<AtomicBool>,
}

/// Dropping the future closes the listener and all connections.
pub(in crate::admin) async fn serve(
    listener: TcpListener,
    routes: axum::Router<Arc<State>>,
    state: Arc<State>,
) {
    #[cfg(feature = "dashboard")]
    let routes = routes.route(
        "/",
        axum::routing::get(async || axum::response::Redirect::to("dashboard")),
    );
    let router: axum::Router = routes.with_state(state);
    let mut connections = JoinSet::new();
    let limit = limits::ADMIN_CONNECTIONS.min(files::reserved_connections());
    // Oldest first.
    let mut open: Vec<OpenConnection> = Vec::new();
    loop {
        while connections.try_join_next().is_some() {}
        open.retain(|connection| !connection.task.is_finished());
        if connections.len() >= limit {
            close_oldest_idle(&open, limit / 2);
            connections.join_next().await;
        }
        match listener.accept().await {
            Ok((stream, _)) => {
                let is_busy = Arc::<AtomicBool>::default();
                let served = connection(router.clone(), stream, Arc::clone(&is_busy));
                let task = connections.spawn(time::within(limits::ADMIN_REQUEST_TIMEOUT, served));
                open.push(OpenConnection { task, is_busy });
            }
            Err(error) => {
                tracing::debug!(%error, "admin server failed to accept a connection");
                time::sleep(RETRY).await;
            }
        }
    }
}

/// Idle connections must not delay health checks. The newest `spared` may be about to send one.
fn close_oldest_idle(open: &[OpenConnection], spared: usize) {
    let mut idle = open
        .iter()
        .filter(|connection| !connection.is_busy.load(Ordering::Relaxed));
    if let Some(oldest) = idle.next()
        && idle.count() >= spared
    {
        oldest.task.abort();
    }
}

async fn connection(router: axum::Router, stream: TcpStream, is_busy: Arc<AtomicBool>) {
    let service = TowerToHyperService::new(router);
    let flag = Arc::clone(&is_busy);
    let service = service_fn(move |request: hyper::Request<hyper::body::Incoming>| {
        flag.store(true, Ordering::Relaxed);
        service.call(request)
    });
    let mut connection = http1::Builder::new()
        .keep_alive(false)
        .timer(TokioTimer::new())
        .header_read_timeout(limits::ADMIN_HEADER_TIMEOUT)
        .max_buf_size(BUFFER_BYTES)
        .serve_connection(TokioIo::new(stream), service);
    drop((&mut connection).await);
    is_busy.store(false, Ordering::Relaxed);
    let stream = connection.into_parts().io.into_inner();
    unread::linger(stream).await;
}

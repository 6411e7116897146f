//! The built-in listener. Unlike `axum::serve`, it limits the number and duration of connections,
//! each of which carries one request.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::net::TcpListener;
use tokio::task::{AbortHandle, JoinSet};

use crate::admin::state::State;
use crate::base::{limits, time};

/// The pause after a failed `accept`, for example when no file descriptor is left.
const RETRY: Duration = Duration::from_millis(100);

/// The limit of a request's head, and of each connection's buffers.
const BUFFER_BYTES: usize = 64 << 10;

/// Dropping the future closes the listener and all connections.
pub(in crate::admin) async fn serve(listener: TcpListener, state: Arc<State>) {
    let routes = super::routes(&state);
    #[cfg(feature = "dashboard")]
    let routes = routes.route(
        "/",
        axum::routing::get(async || axum::response::Redirect::to("dashboard")),
    );
    let router: axum::Router = routes.with_state(state);
    let mut connections = JoinSet::new();
    // The connections that have not sent a request yet, oldest first.
    let mut silent: VecDeque<(AbortHandle, Arc<AtomicBool>)> = VecDeque::new();
    loop {
        while connections.try_join_next().is_some() {}
        silent.retain(|(task, has_request)| {
            !task.is_finished() && !has_request.load(Ordering::Relaxed)
        });
        if connections.len() >= limits::ADMIN_CONNECTIONS {
            // Idle connections must not delay health checks. The newest may be about to send one.
            if silent.len() > limits::ADMIN_CONNECTIONS / 2
                && let Some((oldest, _)) = silent.pop_front()
            {
                oldest.abort();
            }
            connections.join_next().await;
        }
        match listener.accept().await {
            Ok((stream, _)) => {
                let service = TowerToHyperService::new(router.clone());
                let has_request = Arc::<AtomicBool>::default();
                let flag = Arc::clone(&has_request);
                let service = service_fn(move |request: hyper::Request<hyper::body::Incoming>| {
                    flag.store(true, Ordering::Relaxed);
                    service.call(request)
                });
                let connection = http1::Builder::new()
                    .keep_alive(false)
                    .timer(TokioTimer::new())
                    .header_read_timeout(limits::ADMIN_HEADER_TIMEOUT)
                    .max_buf_size(BUFFER_BYTES)
                    .serve_connection(TokioIo::new(stream), service);
                let task =
                    connections.spawn(time::within(limits::ADMIN_REQUEST_TIMEOUT, connection));
                silent.push_back((task, has_request));
            }
            Err(error) => {
                tracing::debug!(%error, "admin server failed to accept a connection");
                time::sleep(RETRY).await;
            }
        }
    }
}

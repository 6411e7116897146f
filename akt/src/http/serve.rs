//! An HTTP server that finishes its requests before its node leaves the cluster.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::ConnectInfo;
use axum::http::header::CONNECTION;
use axum::http::{HeaderValue, StatusCode};
use futures_util::FutureExt;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;
use tokio::task::JoinSet;

use super::capacity::{self, Activity, CONNECTIONS, OpenConnections, Socket};
use super::measures::Open;
use super::middleware;
use super::overload::{Pacer, Wakeups};
use crate::base::limits::{HTTP_CONNECTIONS, HTTP_DRAIN, HTTP_IDLE_GRACE, HTTP_IDLE_TIMEOUT};
use crate::base::time;
use crate::server::unread::{self, UnreadBody};
use crate::server::{browsable, files};
use crate::system::{ActorSystem, Phase, ShutdownReport};

/// The pause after a failed `accept`, for example when no file descriptor is left.
const RETRY: Duration = Duration::from_millis(100);
/// The limit of a request's head, and of what is buffered for a slow reader.
const BUFFER_BYTES: usize = 64 << 10;
/// How long a connection beyond the limit stays open to receive its 503.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a new connection waits for an idle one to close, which may still have data to send.
const EVICTION_TIMEOUT: Duration = Duration::from_millis(100);

pub(super) struct IdleTimeout(pub(super) Duration);

/// Serves `app` over HTTP/1.1 until `system` has shut down, and returns the report of the shutdown.
///
/// When shutdown begins, the listener closes and event streams end. The system then waits up to
/// 9 seconds for the requests in progress, before it hands off any grain. This also covers
/// your own routes, which can extract `ConnectInfo<SocketAddr>`.
///
/// On Unix, this raises the process's soft limit on open files. A connection that would leave too few
/// for the rest of the node, or exceed 16,384 connections, replaces an idle one or gets 503.
///
/// The body of a refused request is read and discarded, so that a proxy gets the response. That ends after 5
/// seconds, or 1 second without input.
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

    if let Ok(address) = listener.local_addr() {
        tracing::info!(%address, "serving HTTP at http://{}", browsable(address));
    }

    // Without this, axum builds a handler's service and all of its layers for each request.
    let app: Router = app.with_state(());
    let mut connections = accept_until_shutdown(system, &listener, &app).await;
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
                let socket = Socket::new(stream, None);
                let served = connection(system.clone(), app.clone(), socket, peer, Activity::new());
                connections.spawn(served);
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

/// Returns the connections that are still open.
async fn accept_until_shutdown(
    system: &ActorSystem,
    listener: &TcpListener,
    app: &Router,
) -> JoinSet<()> {
    let refuse_all = capacity::refuse_all(system.clone());
    let pacer = Pacer::of(system);
    let mut connections = JoinSet::new();
    let mut open = OpenConnections::default();
    let mut refusals = JoinSet::<Option<()>>::new();
    let mut shutting_down = pin!(system.shutting_down());
    loop {
        pacer.connection().await;
        while refusals.try_join_next().is_some() {}
        let can_refuse = refusals.len() < files::reserved_connections();
        let accepted = tokio::select! {
            biased;
            () = &mut shutting_down => return connections,
            _ = refusals.join_next(), if !can_refuse => continue,
            accepted = listener.accept(), if can_refuse => accepted,
        };
        let (stream, peer) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                tracing::warn!(%error, "HTTP server failed to accept a connection");
                time::sleep(RETRY).await;
                continue;
            }
        };
        while connections.try_join_next().is_some() {}
        let is_full = connections.len() >= HTTP_CONNECTIONS || CONNECTIONS.is_full();
        if is_full && open.evict_oldest_idle() {
            time::within(EVICTION_TIMEOUT, connections.join_next()).await;
        }
        if connections.len() < HTTP_CONNECTIONS
            && let Some(permit) = CONNECTIONS.try_acquire()
        {
            let socket = Socket::new(stream, Some(permit));
            let served = connection(system.clone(), app.clone(), socket, peer, open.add());
            connections.spawn(served);
        } else {
            let socket = Socket::new(stream, None);
            let refusal = connection(
                system.clone(),
                refuse_all.clone(),
                socket,
                peer,
                Activity::new(),
            );
            refusals.spawn(time::within(REFUSAL_TIMEOUT, refusal));
        }
    }
}

fn connection(
    system: ActorSystem,
    app: Router,
    socket: Socket,
    peer: SocketAddr,
    activity: Arc<Activity>,
) -> impl Future<Output = ()> {
    Wakeups::around(move |wakeups| serve_connection(system, app, socket, peer, activity, wakeups))
}

async fn serve_connection(
    system: ActorSystem,
    app: Router,
    socket: Socket,
    peer: SocketAddr,
    activity: Arc<Activity>,
    wakeups: Arc<Wakeups>,
) {
    let shutting_down = system.shutting_down();
    let idle_timeout = system.extension::<IdleTimeout>();
    let _open = Open::new(&system, "connection");
    let app = TowerToHyperService::new(app);
    let requests = Arc::clone(&activity);
    let service = service_fn(move |request: hyper::Request<Incoming>| {
        let guard = requests.begin_request();
        let mut request = request.map(Body::new);
        let unread = UnreadBody::watch(&mut request);
        request.extensions_mut().insert(ConnectInfo(peer));
        request.extensions_mut().insert(wakeups.read_delay());
        middleware::record_handshake(&system, &app, &mut request);
        let system = system.clone();
        let response = app.call(request);
        async move {
            let mut response = unread.drain(response.await?).await;
            // Only now, because hyper does not see a hang-up behind an unread body.
            if response.status() == StatusCode::SERVICE_UNAVAILABLE {
                Pacer::of(&system).refusal().await;
            }
            capacity::disable_proxy_buffering(&mut response);
            // The client then sends nothing more, so closing the connection loses no request.
            if system.is_shutting_down() && !response.status().is_informational() {
                response
                    .headers_mut()
                    .insert(CONNECTION, HeaderValue::from_static("close"));
            }
            Ok::<_, Infallible>(response.map(|body| guard.attach(body)))
        }
    });
    let mut connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(idle_timeout.map_or(HTTP_IDLE_TIMEOUT, |timeout| timeout.0))
        .max_buf_size(BUFFER_BYTES)
        .serve_connection(TokioIo::new(socket), service)
        .with_upgrades();
    let grace = async {
        shutting_down.await;
        time::sleep(HTTP_IDLE_GRACE).await;
    };
    let finished = tokio::select! {
        biased;
        result = &mut connection => Some(result),
        () = grace => None,
        () = activity.evicted() => {
            // A graceful shutdown would wait for the rest of an incomplete first request.
            if activity.is_unused() {
                return;
            }
            None
        }
    };
    // A connection that lingers must not be evicted.
    drop(activity);
    // An idle client may not close its side, which would delay the shutdown or the next client.
    let should_linger = finished.is_some();
    let result = if let Some(result) = finished {
        result
    } else {
        Pin::new(&mut connection).graceful_shutdown();
        (&mut connection).await
    };
    if let Err(error) = result {
        tracing::debug!(%error, %peer, "HTTP connection failed");
    }
    // An upgraded connection belongs to its handler.
    let socket = connection.into_parts().map(|parts| parts.io.into_inner());
    if should_linger && let Some(socket) = socket {
        unread::linger(socket).await;
    }
}

//! The task of one socket.
//!
//! The steps that run rarely are boxed, because every idle socket has the size of the largest step.

use std::convert::Infallible;
use std::future::pending;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use axum::http::request::Parts;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, OptionFuture, poll_immediate};
use hyper::upgrade::OnUpgrade;

use super::dispatch;
use super::exchanges::{Exchange, Exchanges, Outgoing};
use super::identity::{Identity, close_for};
use super::protocol::{CLOSING, Close, Command, Header, Id, PONG, Protocol, Reply};
use super::slot::OpenViews;
use super::transport::Transport;
use crate::actor::CallInfo;
use crate::base::limits::HTTP_KEEP_ALIVE;
use crate::base::time;
use crate::http::problem::{Class, Problem};
use crate::http::route::Service;
use crate::http::{measures, middleware};

/// How much a socket sends before it reads again, and before another subscription gets its turn.
const BATCH_BYTES: usize = 32 << 10;
/// A client that has sent nothing during this many pings is disconnected.
const MAX_MISSED_PINGS: u8 = 2;
/// Limits how long a socket without credentials counts as a stream.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) async fn run(service: Arc<Service>, upgrade: OnUpgrade, request: Box<Parts>) {
    let Some(mut connection) = open(service, upgrade, request).boxed().await else {
        return;
    };
    let Err(close) = connection.serve().await;
    // The caller leaves its grains at once, however long the client takes to close.
    connection.exchanges = Exchanges::default();
    connection.transport.close(close).boxed().await;
}

async fn open(
    service: Arc<Service>,
    upgrade: OnUpgrade,
    request: Box<Parts>,
) -> Option<Connection> {
    let upgraded = upgrade.await.ok()?;
    let mut transport = Transport::new(upgraded, Arc::clone(&service.budget)).await;
    let identity = tokio::select! {
        identity = greet(&service, &mut transport, request) => identity,
        () = service.api.system.shutting_down() => Err(Close::SHUTDOWN),
    };
    match identity {
        Ok(identity) => Some(Connection {
            service,
            transport,
            identity,
            exchanges: Exchanges::default(),
            views: OpenViews::default(),
            eviction: None,
            closing: None,
            missed_pings: 0,
        }),
        Err(close) => {
            transport.close(close).await;
            None
        }
    }
}

async fn greet(
    service: &Service,
    transport: &mut Transport,
    request: Box<Parts>,
) -> Result<Identity, Close> {
    let hello = time::within(
        service.api.timeout.min(HELLO_TIMEOUT),
        first_header(transport),
    )
    .await;
    let hello = hello.ok_or(Close::TRY_LATER)??;
    if hello.command != Command::Hello {
        return Err(Close::NO_HELLO);
    }
    transport.protocol = Protocol::of(&hello);
    let identity = Identity::new(service, request, hello.authorization).await?;
    let is_outdated = hello
        .fingerprint
        .is_some_and(|theirs| service.fingerprint != theirs);
    let ready = transport.protocol.ready(is_outdated);
    transport.text(ready).await?;
    Ok(identity)
}

async fn first_header(transport: &mut Transport) -> Result<Header, Close> {
    loop {
        if let Some(text) = transport.receive().await? {
            return Header::parse(text.as_str());
        }
        transport.flush().await?;
    }
}

struct Connection {
    service: Arc<Service>,
    transport: Transport,
    identity: Identity,
    exchanges: Exchanges,
    views: OpenViews,
    /// Set during congestion. It completes if others need the memory of the unsent results.
    eviction: Option<BoxFuture<'static, Option<()>>>,
    /// Once it is set, the socket refuses requests, and closes after the replies of its running calls.
    closing: Option<Close>,
    missed_pings: u8,
}

impl Connection {
    async fn serve(&mut self) -> Result<Infallible, Close> {
        let mut shutting_down = pin!(self.service.api.system.shutting_down());
        let mut next_ping = pin!(time::sleep(HTTP_KEEP_ALIVE));
        let mut expiry = pin!(time::sleep(self.identity.remaining(&self.service)));
        loop {
            self.transport.flush().await?;
            if let Some(close) = self.closing
                && !self.exchanges.has_calls()
            {
                return Err(close);
            }
            self.update_eviction();
            self.exchanges.is_lagging = self.transport.is_lagging();
            tokio::select! {
                outgoing = self.exchanges.next_reply(self.transport.is_congested()) => {
                    self.send_batch(outgoing).await?;
                }
                Some(_) = OptionFuture::from(self.eviction.as_mut()) => return Err(Close::Disconnected),
                // Without subscriptions, the caller is no viewer, and the lookup can wait for a request.
                () = &mut expiry, if self.exchanges.has_subscriptions() => {
                    self.verify_identity().await?;
                    expiry.set(time::sleep(self.identity.remaining(&self.service)));
                }
                received = self.transport.receive() => {
                    self.missed_pings = 0;
                    if let Some(text) = received? {
                        self.handle(text.as_str()).boxed().await?;
                    }
                }
                () = &mut next_ping => {
                    if self.missed_pings == MAX_MISSED_PINGS {
                        return Err(Close::Disconnected);
                    }
                    self.missed_pings += 1;
                    next_ping.set(time::sleep(HTTP_KEEP_ALIVE));
                    self.transport.ping().await?;
                }
                () = &mut shutting_down, if self.closing.is_none() => {
                    self.closing = Some(Close::SHUTDOWN);
                }
            }
        }
    }

    fn update_eviction(&mut self) {
        if !self.transport.is_congested() {
            self.eviction = None;
        } else if self.eviction.is_none() {
            let budget = Arc::clone(&self.service.budget);
            self.eviction = Some(async move { budget.unless_slow(pending()).await }.boxed());
        }
    }

    /// Buffers `outgoing` and the other replies that are ready, so that one write sends them all.
    async fn send_batch(&mut self, mut outgoing: Outgoing) -> Result<(), Close> {
        let was_congested = self.transport.is_congested();
        let mut bytes = 0;
        loop {
            // As over HTTP, a call that was accepted gets its reply.
            if outgoing.is_call || self.verify_identity().await? {
                self.transport.reply(outgoing.id, &outgoing.reply).await?;
            }
            bytes += outgoing.reply.size();
            if bytes >= BATCH_BYTES || self.transport.is_congested() != was_congested {
                self.exchanges.rotate();
                return Ok(());
            }
            let Some(next) = poll_immediate(self.exchanges.next_reply(was_congested)).await else {
                return Ok(());
            };
            outgoing = next;
        }
    }

    /// Returns `false`, and begins to close the socket, if the credentials are no longer valid.
    async fn verify_identity(&mut self) -> Result<bool, Close> {
        if !self.identity.is_expired(&self.service) {
            return Ok(true);
        }
        let guarded = self.exchanges.guarded();
        let Err(problem) = self.identity.verify(&self.service, guarded).boxed().await else {
            return Ok(true);
        };
        self.begin_close(close_for(&problem)).await?;
        Ok(false)
    }

    async fn begin_close(&mut self, close: Close) -> Result<(), Close> {
        self.closing = Some(close);
        self.exchanges.cancel_subscriptions();
        // The running calls can delay the close frame.
        if self.transport.protocol == Protocol::V2 {
            self.transport.text(CLOSING).boxed().await?;
        }
        Ok(())
    }

    async fn handle(&mut self, text: &str) -> Result<(), Close> {
        let header = Header::parse(text)?;
        let id = header.id.ok_or(Close::MALFORMED);
        match header.command {
            Command::Hello => Err(Close::NO_HELLO),
            Command::Ping => self.transport.text(PONG).await,
            Command::Ack => {
                self.transport
                    .acknowledge(header.bytes.ok_or(Close::MALFORMED)?);
                Ok(())
            }
            Command::Cancel => {
                self.exchanges.cancel(id?);
                Ok(())
            }
            Command::Call | Command::Subscribe | Command::Sync => {
                let id = id?;
                if self.exchanges.contains(id) {
                    return Err(Close::ID_IN_USE);
                }
                if self.closing.is_none() {
                    self.verify_identity().await?;
                }
                match self.start(id, header.command, text).await {
                    Ok(()) => Ok(()),
                    Err(mut problem) => {
                        measures::count_refusal(&self.service.api.system, problem.status());
                        if problem.status() == StatusCode::UNAUTHORIZED {
                            self.begin_close(Close::UNAUTHENTICATED).await?;
                            problem = Problem::unavailable();
                        }
                        self.transport.reply(id, &Reply::error(problem)).await
                    }
                }
            }
        }
    }

    async fn start(&mut self, id: Id, command: Command, text: &str) -> Result<(), Problem> {
        if self.closing.is_some() || self.service.api.system.is_shutting_down() {
            return Err(Problem::new(Class::NOT_DELIVERED, "the socket is closing"));
        }
        let is_call = command != Command::Subscribe;
        let protocol = self.transport.protocol;
        if !self.exchanges.has_capacity(is_call, text.len()) {
            // Subscriptions do not end by themselves, so a retry would wait forever.
            return Err(if is_call || protocol == Protocol::V1 {
                Problem::new(Class::OVERLOADED, "the socket has too many open requests")
            } else {
                Problem::new(Class::TOO_LARGE, "the socket has too many subscriptions")
            });
        }
        // Waiting would keep this socket from sending the replies that hold the memory.
        self.service.budget.try_admit()?;
        let request = dispatch::Request::parse(&self.service, self.identity.caller(), text)?;
        if let Some(handshake) = &self.identity.request {
            middleware::check_call(&self.service.api, handshake, &request.route.call).await?;
        }
        let is_guarded = !is_call && self.service.api.socket_middleware;
        let guarded = is_guarded.then(|| Box::new(CallInfo::clone(&request.route.call)));
        let started = match command {
            Command::Subscribe => request.subscribe(protocol)?,
            Command::Sync => request.sync(self.views.clone()),
            _ => request.call(self.views.clone())?,
        };
        if let Some(slot) = &started.slot {
            self.views.add(slot);
        }
        self.exchanges.add(Exchange {
            id,
            is_call,
            request_bytes: text.len(),
            replies: started.replies,
            slot: started.slot,
            client: started.client,
            guarded,
        });
        Ok(())
    }
}

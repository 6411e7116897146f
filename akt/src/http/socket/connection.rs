//! The task of one socket.
//!
//! The steps that run rarely are boxed, because every idle socket has the size of the largest step.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::http::request::Parts;
use futures_util::FutureExt;
use futures_util::future::poll_immediate;
use hyper::upgrade::OnUpgrade;

use super::dispatch;
use super::exchanges::{Exchange, Exchanges, Outgoing};
use super::identity::Identity;
use super::protocol::{Close, Command, Header, Id, PONG, READY, READY_BUT_OUTDATED, Reply};
use super::transport::Transport;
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
    let identity = Identity::new(service, request, hello.authorization).await?;
    let ready = match hello.fingerprint {
        Some(theirs) if service.fingerprint != theirs => READY_BUT_OUTDATED,
        _ => READY,
    };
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
    /// Once it is set, the socket refuses requests, and closes after the replies of its running calls.
    closing: Option<Close>,
    missed_pings: u8,
}

impl Connection {
    async fn serve(&mut self) -> Result<Infallible, Close> {
        let mut shutting_down = pin!(self.service.api.system.shutting_down());
        let mut next_ping = pin!(time::sleep(HTTP_KEEP_ALIVE));
        loop {
            self.transport.flush().await?;
            if let Some(close) = self.closing
                && !self.exchanges.has_calls()
            {
                return Err(close);
            }
            tokio::select! {
                outgoing = self.exchanges.next_reply() => self.send_batch(outgoing).await?,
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

    /// Buffers `outgoing` and the other replies that are ready, so that one write sends them all.
    async fn send_batch(&mut self, mut outgoing: Outgoing) -> Result<(), Close> {
        let mut bytes = 0;
        loop {
            // As over HTTP, a call that was accepted gets its reply.
            if outgoing.is_call || self.verify_identity().await {
                self.transport.reply(outgoing.id, &outgoing.reply).await?;
            }
            bytes += outgoing.reply.size();
            if bytes >= BATCH_BYTES {
                self.exchanges.rotate();
                return Ok(());
            }
            let Some(next) = poll_immediate(self.exchanges.next_reply()).await else {
                return Ok(());
            };
            outgoing = next;
        }
    }

    /// Returns `false`, and begins to close the socket, if the credentials are no longer valid.
    async fn verify_identity(&mut self) -> bool {
        let Err(close) = self.identity.verify(&self.service).await else {
            return true;
        };
        self.closing = Some(close);
        self.exchanges.cancel_subscriptions();
        false
    }

    async fn handle(&mut self, text: &str) -> Result<(), Close> {
        let header = Header::parse(text)?;
        let id = header.id.ok_or(Close::MALFORMED);
        match header.command {
            Command::Hello => Err(Close::NO_HELLO),
            Command::Ping => self.transport.text(PONG).await,
            Command::Cancel => {
                self.exchanges.cancel(id?);
                Ok(())
            }
            Command::Call | Command::Subscribe => {
                let id = id?;
                if self.exchanges.contains(id) {
                    return Err(Close::ID_IN_USE);
                }
                match self.start(id, header.command, text).await {
                    Ok(()) => Ok(()),
                    Err(problem) => {
                        measures::count_refusal(&self.service.api.system, problem.status());
                        self.transport.reply(id, &Reply::error(problem)).await
                    }
                }
            }
        }
    }

    async fn start(&mut self, id: Id, command: Command, text: &str) -> Result<(), Problem> {
        let is_closing = self.closing.is_some() || self.service.api.system.is_shutting_down();
        if is_closing || !self.verify_identity().await {
            return Err(Problem::new(Class::NOT_DELIVERED, "the socket is closing"));
        }
        if !self.exchanges.has_capacity(text.len()) {
            let detail = "the socket has too many open calls and subscriptions";
            return Err(Problem::new(Class::OVERLOADED, detail));
        }
        // Waiting would keep this socket from sending the replies that hold the memory.
        self.service.budget.try_admit()?;
        let request = dispatch::Request::parse(&self.service, self.identity.caller(), text)?;
        if let Some(handshake) = &self.identity.request {
            middleware::check_call(&self.service.api, handshake, &request.route.call).await?;
        }
        let is_call = command == Command::Call;
        let replies = if is_call {
            request.call()?
        } else {
            request.subscribe()?
        };
        self.exchanges.add(Exchange {
            id,
            is_call,
            request_bytes: text.len(),
            replies,
        });
        Ok(())
    }
}

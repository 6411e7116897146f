//! The NATS provider: heartbeats on one subject per cluster.
//!
//! A message is the text `join`, `alive` or `leave`, a space, and the sender's address. A `join`
//! makes every node send its next `alive` early. Other messages are ignored.

use std::collections::HashMap;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::Duration;

use async_nats::{ConnectOptions, Subscriber};
use futures_core::future::BoxFuture;
use futures_util::StreamExt;

use super::NatsConfig;
use super::connection::Connection;
use crate::base::limits::DISCOVERY_ADDRESSES;
use crate::base::time;
use crate::cluster::discovery::{Addresses, Discovery, DiscoveryError, Registration};
use crate::integration::client::{REQUEST_TIMEOUT, escape};
use crate::integration::provider::{self, Output, Result};

/// How long replies are collected for the first list.
const INITIAL_WAIT: Duration = Duration::from_millis(600);

/// The delay before replying to a `join`, so that one heartbeat serves a burst of them.
const REPLY_DELAY: Duration = Duration::from_millis(100);

/// Finds nodes by exchanging heartbeats on the subject `{prefix}.{cluster}`, without JetStream.
#[derive(Clone, Debug)]
#[must_use]
pub struct Nats {
    config: NatsConfig,
    prefix: String,
    ttl: Duration,
}

impl Nats {
    /// Creates a provider that connects with `config`.
    pub fn new(config: NatsConfig) -> Self {
        Self {
            config,
            prefix: "akt.discovery".to_owned(),
            ttl: Duration::from_secs(15),
        }
    }

    /// Sets the subject prefix, which must not contain wildcards. Defaults to `akt.discovery`.
    pub fn prefix(mut self, prefix: impl Into<String>) -> Self {
        self.prefix = prefix.into();
        self
    }

    /// Sets how long a crashed node stays listed, from 2 seconds to 1 hour. Defaults to 15 seconds.
    ///
    /// Use the same value on all nodes.
    pub fn ttl(mut self, ttl: Duration) -> Self {
        self.ttl = ttl;
        self
    }

    async fn run(self, local: Registration, mut output: Output) -> Result<Infallible> {
        provider::check_duration("ttl", self.ttl, 2)?;
        let mut session = self.connect(&local).await?;
        session.send(Kind::Join, local.address).await?;
        let mut last_seen = HashMap::new();
        let mut now = time::now();
        let mut last_echo = now;
        let ready = now + INITIAL_WAIT;
        let mut heartbeat = ready;
        loop {
            let received = time::within(heartbeat - now, session.receive()).await;
            now = time::now();
            match received.transpose()? {
                // Peers expire only when the local heartbeat returns, so never during an outage.
                Some((_, address)) if address == local.address => {
                    last_echo = now;
                    last_seen.retain(|_, seen| now - *seen < self.ttl);
                }
                Some((Kind::Leave, address)) => {
                    last_seen.remove(&address);
                }
                Some((kind, address)) => {
                    last_seen.insert(address, now);
                    provider::check_count(last_seen.len())?;
                    if kind == Kind::Join {
                        heartbeat = heartbeat.min(now + REPLY_DELAY);
                    }
                }
                None if now - last_echo > self.ttl / 3 + REQUEST_TIMEOUT => return Err(timed_out()),
                None => {}
            }
            if now >= heartbeat {
                session.send(Kind::Alive, local.address).await?;
                heartbeat = if now < ready {
                    ready
                } else {
                    now + self.ttl / 3
                };
            }
            if last_echo >= ready {
                let list = last_seen.keys().copied().chain([local.address]).collect();
                output.publish(list).await?;
            }
        }
    }

    async fn connect(&self, local: &Registration) -> Result<Session> {
        let subject = format!("{}.{}", self.prefix, escape(&local.cluster));
        let is_reserved = |c: char| !c.is_ascii_graphic() || c == '*' || c == '>';
        if subject.contains(is_reserved) || subject.split('.').any(str::is_empty) {
            return Err(DiscoveryError::config(format!(
                "invalid NATS subject {subject:?}"
            )));
        }
        let options = ConnectOptions::new()
            .subscription_capacity(DISCOVERY_ADDRESSES)
            .ignore_discovered_servers();
        let connection = self.config.connect(options).await?;
        let messages = connection
            .client
            .subscribe(subject.clone())
            .await
            .map_err(DiscoveryError::unavailable)?;
        Ok(Session {
            connection,
            subject,
            messages,
        })
    }
}

impl Discovery for Nats {
    fn watch(&self, local: &Registration) -> Addresses {
        provider::addresses(|output| self.clone().run(local.clone(), output))
    }

    fn deregister<'a>(&'a self, local: &'a Registration) -> BoxFuture<'a, Result<()>> {
        Box::pin(async {
            let mut session = self.connect(local).await?;
            session.send(Kind::Leave, local.address).await?;
            let echo = async {
                while session.receive().await? != (Kind::Leave, local.address) {}
                Ok(())
            };
            time::within(REQUEST_TIMEOUT, echo)
                .await
                .ok_or_else(timed_out)?
        })
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Join,
    Alive,
    Leave,
}

impl Kind {
    fn name(self) -> &'static str {
        match self {
            Self::Join => "join",
            Self::Alive => "alive",
            Self::Leave => "leave",
        }
    }
}

/// A connection that is subscribed to the cluster's subject.
struct Session {
    connection: Connection,
    subject: String,
    messages: Subscriber,
}

impl Session {
    async fn send(&self, kind: Kind, address: SocketAddr) -> Result<()> {
        let payload = format!("{} {address}", kind.name());
        let sent = self
            .connection
            .client
            .publish(self.subject.clone(), payload.into());
        sent.await.map_err(DiscoveryError::unavailable)
    }

    /// Returns the next valid message. This method is cancel safe.
    async fn receive(&mut self) -> Result<(Kind, SocketAddr)> {
        loop {
            let message = tokio::select! {
                biased;
                error = self.connection.failed() => return Err(error),
                message = self.messages.next() => message,
            };
            let message = message.ok_or_else(|| DiscoveryError::unavailable("NATS: closed"))?;
            if let Some(parsed) = parse(&message.payload) {
                return Ok(parsed);
            }
        }
    }
}

fn parse(payload: &[u8]) -> Option<(Kind, SocketAddr)> {
    let (name, address) = str::from_utf8(payload).ok()?.split_once(' ')?;
    let kinds = [Kind::Join, Kind::Alive, Kind::Leave];
    let kind = kinds.into_iter().find(|kind| kind.name() == name)?;
    Some((kind, address.parse().ok()?))
}

fn timed_out() -> DiscoveryError {
    DiscoveryError::unavailable("NATS: timed out")
}

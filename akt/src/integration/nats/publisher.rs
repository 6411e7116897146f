//! Publishes events to JetStream.

use std::error::Error as _;
use std::sync::Arc;

use async_nats::header::NATS_MESSAGE_ID;
use async_nats::jetstream::context::{self, PublishErrorKind};
use async_nats::jetstream::{self, Context, ErrorCode};
use async_nats::{ConnectOptions, HeaderMap};
use futures_util::FutureExt;

use super::NatsConfig;
use crate::integration::client::broker::{Connection, in_time, unavailable};
use crate::integration::client::servers::cause;
use crate::projection::{BoxError, BrokerMessage, PublishError, Publisher};

/// A [`Publisher`] for a NATS JetStream subject. A stream that captures the subject must exist.
///
/// The message's ID is sent as `Nats-Msg-Id`, so the stream drops repeats within its duplicate
/// window. JetStream acknowledges a message before it syncs it to disk, unless its server has
/// `sync_interval: always`.
#[derive(Debug)]
pub struct JetStreamPublisher {
    config: NatsConfig,
    subject: String,
    connection: Connection<Session>,
}

impl JetStreamPublisher {
    /// Creates a publisher, which connects when it has the first message.
    pub fn new(config: NatsConfig, subject: impl Into<String>) -> Self {
        Self {
            config,
            subject: subject.into(),
            connection: Connection::new(),
        }
    }
}

/// A connection, and its handle for JetStream.
struct Session {
    connection: super::connection::Connection,
    context: Context,
}

async fn connect(config: NatsConfig) -> Result<Session, BoxError> {
    let connection = config.connect(ConnectOptions::new()).await.map_err(cause)?;
    Ok(Session {
        context: jetstream::new(connection.client.clone()),
        connection,
    })
}

impl Publisher for JetStreamPublisher {
    async fn publish(&self, message: BrokerMessage) -> Result<(), PublishError> {
        let mut headers = HeaderMap::new();
        for (name, value) in message.headers() {
            if name == "akt-id" {
                headers.insert(NATS_MESSAGE_ID, value.as_str());
            }
            headers.insert(name, value);
        }
        let subject = self.subject.clone();
        let payload = message.payload;
        let send = |session: Arc<Session>| async move {
            let stored = async {
                let sent = session
                    .context
                    .publish_with_headers(subject, headers, payload);
                sent.await?.await.map(drop)
            };
            let stored = session.connection.unless_denied(stored).await;
            stored
                .map_err(cause)
                .map_err(unavailable)?
                .map_err(classify)
        };
        let connect = || connect(self.config.clone()).boxed();
        let sent = self.connection.send(connect, send);
        in_time(sent).await.map_err(unavailable)?
    }
}

fn classify(error: context::PublishError) -> PublishError {
    let reported = error.source().and_then(|source| source.downcast_ref());
    let code = reported.map(jetstream::Error::error_code);
    if error.kind() == PublishErrorKind::MaxPayloadExceeded
        || code == Some(ErrorCode::STREAM_MESSAGE_EXCEEDS_MAXIMUM)
    {
        PublishError::Rejected(error.into())
    } else {
        unavailable(error)
    }
}

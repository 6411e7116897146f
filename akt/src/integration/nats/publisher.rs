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
use crate::projection::{BoxError, BrokerMessage, PublishError, Publisher};

/// A [`Publisher`] for a NATS JetStream subject. A stream that captures the subject must exist.
///
/// The message's ID is sent as `Nats-Msg-Id`, so the stream drops repeats within its duplicate
/// window.
#[derive(Debug)]
pub struct JetStreamPublisher {
    config: NatsConfig,
    subject: String,
    connection: Connection<Context>,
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

async fn connect(config: NatsConfig) -> Result<Context, BoxError> {
    // The projection retries, with a new connection. Zero would mean no limit.
    let options = ConnectOptions::new().max_reconnects(1);
    Ok(jetstream::new(config.connect(options).await?))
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
        let send = |context: Arc<Context>| async move {
            let sent = context
                .publish_with_headers(subject, headers, payload)
                .await;
            sent.map_err(classify)?.await.map(drop).map_err(classify)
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

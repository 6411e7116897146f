//! Opens authenticated connections to brokers.

use std::sync::Arc;

use rskafka::client::{Credentials, SaslConfig};
use rskafka::messenger::Messenger;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite, BufStream};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::{KafkaConfig, Sasl};
use crate::projection::BoxError;

/// The ID by which a broker's logs and quotas name the publisher.
const CLIENT_ID: &str = "akt";

/// Maximum size of a response. The largest is the metadata of one topic.
const RESPONSE_BYTES: usize = 16 << 20;

pub(super) trait Transport: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Transport for T {}

/// A connection to one broker.
pub(super) type Channel = Messenger<BufStream<Box<dyn Transport>>>;

/// The certificates and credentials of a [`KafkaConfig`], as they were when it was loaded.
#[derive(Clone)]
pub(super) struct Connector {
    tls: Option<TlsConnector>,
    sasl: Option<SaslConfig>,
}

impl Connector {
    pub(super) async fn load(config: &KafkaConfig) -> Result<Self, BoxError> {
        let mut connector = Self {
            tls: None,
            sasl: None,
        };
        if let Some(tls) = &config.tls {
            connector.tls = Some(Arc::new(tls.load().await?).into());
        }
        if let Some((mechanism, user, password)) = &config.sasl {
            let credentials = Credentials::new(user.clone(), password.read().await?);
            connector.sasl = Some(match mechanism {
                Sasl::Plain => SaslConfig::Plain(credentials),
                Sasl::ScramSha256 => SaslConfig::ScramSha256(credentials),
                Sasl::ScramSha512 => SaslConfig::ScramSha512(credentials),
            });
        }
        Ok(connector)
    }

    /// Connects to `host:port`.
    pub(super) async fn connect(&self, address: &str) -> Result<Channel, BoxError> {
        let (host, port) = address
            .rsplit_once(':')
            .and_then(|(host, port)| Some((host, port.parse::<u16>().ok()?)))
            .ok_or("expected host:port")?;
        let host = host.trim_matches(['[', ']']);
        let tcp = TcpStream::connect((host, port)).await?;
        tcp.set_nodelay(true)?;
        let transport: Box<dyn Transport> = match &self.tls {
            Some(tls) => {
                let name = ServerName::try_from(host.to_owned())?;
                Box::new(tls.connect(name, tcp).await?)
            }
            None => Box::new(tcp),
        };
        let mut channel = Channel::new(BufStream::new(transport), RESPONSE_BYTES, CLIENT_ID.into());
        channel.sync_versions().await?;
        if let Some(sasl) = &self.sasl {
            channel.do_sasl(sasl.clone()).await?;
        }
        Ok(channel)
    }
}

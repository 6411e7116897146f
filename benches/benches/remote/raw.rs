//! The baseline: length-prefixed messages on one quinn stream, fed by a channel and written in batches.

use std::net::UdpSocket;
use std::sync::Arc;

use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader, BufWriter};
use tokio::sync::{mpsc, oneshot};

use crate::workloads::{Caller, measure, serve_at};

const BUFFER: usize = 64 * 1024;

/// An empty message is an ask.
#[derive(Clone)]
struct Channel(mpsc::Sender<(Vec<u8>, Option<oneshot::Sender<u64>>)>);

impl Caller for Channel {
    async fn tell(&self, count: u64, size: usize) {
        for _ in 0..count {
            self.0.send((vec![1; size], None)).await.unwrap();
        }
    }

    async fn ask(&self) -> u64 {
        let (sender, reply) = oneshot::channel();
        self.0.send((Vec::new(), Some(sender))).await.unwrap();
        reply.await.unwrap()
    }
}

fn endpoint(socket: UdpSocket, config: Option<quinn::ServerConfig>) -> quinn::Endpoint {
    let runtime = quinn::default_runtime().unwrap();
    quinn::Endpoint::new(quinn::EndpointConfig::default(), config, socket, runtime).unwrap()
}

pub async fn serve(socket: UdpSocket, transport: quinn::TransportConfig) {
    let key = rcgen::generate_simple_self_signed(["akt".to_owned()]).unwrap();
    let config = quinn::ServerConfig::with_single_cert(
        vec![key.cert.der().clone()],
        key.signing_key.serialize_der().try_into().unwrap(),
    );
    let mut config = config.unwrap();
    config.transport_config(transport.into());
    let endpoint = endpoint(socket, Some(config));
    let address = serde_json::json!([endpoint.local_addr().unwrap(), key.cert.der().to_vec()]);
    tokio::spawn(async move {
        let connection = endpoint.accept().await.unwrap().await.unwrap();
        let (send, recv) = connection.accept_bi().await.unwrap();
        let mut send = BufWriter::new(send);
        let mut recv = BufReader::with_capacity(BUFFER, recv);
        let mut message = vec![0; BUFFER];
        let mut count = 0;
        while let Ok(size) = recv.read_u32().await {
            if size == 0 {
                send.write_u64(count).await.unwrap();
            } else {
                recv.read_exact(&mut message[..size as usize])
                    .await
                    .unwrap();
                count += u64::from(message[0]);
            }
            if recv.buffer().is_empty() {
                send.flush().await.unwrap();
            }
        }
    });
    serve_at(address).await;
}

pub async fn call(socket: UdpSocket, transport: quinn::TransportConfig, server: String) {
    let (address, certificate): (_, Vec<u8>) = serde_json::from_str(&server).unwrap();
    let mut roots = rustls::RootCertStore::empty();
    roots.add(certificate.into()).unwrap();
    let mut config = quinn::ClientConfig::with_root_certificates(Arc::new(roots)).unwrap();
    config.transport_config(transport.into());
    let endpoint = endpoint(socket, None);
    let connection = endpoint
        .connect_with(config, address, "akt")
        .unwrap()
        .await
        .unwrap();
    let (send, recv) = connection.open_bi().await.unwrap();
    let mut send = BufWriter::with_capacity(BUFFER, send);
    let mut recv = BufReader::new(recv);
    let (queue, mut queued) = mpsc::channel(1024);
    let (waiting, mut callers) = mpsc::unbounded_channel();
    let channel = Channel(queue);
    tokio::spawn(async move {
        let mut batch = Vec::new();
        while queued.recv_many(&mut batch, 1024).await > 0 {
            for (message, reply) in batch.drain(..) {
                if let Some(reply) = reply {
                    waiting.send(reply).unwrap();
                }
                send.write_u32(message.len().try_into().unwrap())
                    .await
                    .unwrap();
                send.write_all(&message).await.unwrap();
            }
            send.flush().await.unwrap();
        }
    });
    tokio::spawn(async move {
        while let Ok(count) = recv.read_u64().await {
            callers.try_recv().unwrap().send(count).unwrap();
        }
    });
    measure(channel).await;
}

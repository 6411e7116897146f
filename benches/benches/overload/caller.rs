//! Makes the calls of a scenario, over HTTP or from a client.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use akt::Client;
use akt::actor::SendFault;
use akt::prelude::*;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::node::{Counter, HTTP_TIMEOUT, NodeProcess, WARM_KEYS};

pub const CONNECTIONS: usize = 8192;
const CLIENT_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// The call succeeded within its timeout.
    Served,
    Refused,
    Failed,
    /// The generator had no free connection, or its send queue was full.
    Unsent,
}

enum Transport {
    Client(Client),
    Http(Pool),
}

pub struct Caller {
    scenario: &'static str,
    transport: Transport,
    calls: AtomicU64,
}

impl Caller {
    pub async fn connect(node: &NodeProcess, scenario: &'static str, transport: &str) -> Self {
        let transport = if transport == "http" {
            Transport::Http(Pool::open(node.http).await)
        } else {
            let client = Client::builder("bench")
                .contacts([node.remoting])
                .remote(|remote| remote.bind("127.0.0.1:0"))
                .identity(Identity::development("bench").unwrap());
            Transport::Client(client.start().await.unwrap())
        };
        Self {
            scenario,
            transport,
            calls: AtomicU64::new(0),
        }
    }

    pub async fn call(&self) -> Outcome {
        let number = self.calls.fetch_add(1, Ordering::Relaxed);
        let key = match self.scenario {
            "warm" => number % WARM_KEYS,
            "hot" => 0,
            _ => number,
        };
        let is_slow = self.scenario == "hot";
        match &self.transport {
            Transport::Http(pool) if is_slow => pool.post(key, "add_slowly").await,
            Transport::Http(pool) => pool.post(key, "add").await,
            Transport::Client(client) => ask(client, key, is_slow).await,
        }
    }
}

async fn ask(client: &Client, key: u64, is_slow: bool) -> Outcome {
    let grain = client.grain::<Counter>(key);
    let result = if is_slow {
        grain.add_slowly().timeout(CLIENT_TIMEOUT).await
    } else {
        grain.add().timeout(CLIENT_TIMEOUT).await
    };
    match result {
        Ok(()) => Outcome::Served,
        Err(AskError::NotSent(SendFault::Overloaded)) => Outcome::Refused,
        Err(AskError::NotSent(SendFault::Backpressure)) => Outcome::Unsent,
        Err(_) => Outcome::Failed,
    }
}

/// A minimal HTTP/1.1 client, so that a request costs the generator less than the node.
struct Pool {
    server: SocketAddr,
    idle: Mutex<VecDeque<TcpStream>>,
}

impl Pool {
    async fn open(server: SocketAddr) -> Self {
        let mut idle = VecDeque::new();
        for _ in 0..CONNECTIONS {
            let mut stream = TcpStream::connect(server).await.unwrap();
            // Waiting for a response keeps the listener's backlog from overflowing.
            let status = exchange(&mut stream, 0, "missing").await.unwrap();
            assert_eq!(status, 404, "raise the hard limit on open files");
            idle.push_back(stream);
        }
        Self {
            server,
            idle: Mutex::new(idle),
        }
    }

    async fn post(&self, key: u64, method: &str) -> Outcome {
        let stream = self.idle.lock().unwrap().pop_front();
        let Some(mut stream) = stream else {
            return Outcome::Unsent;
        };
        let began = Instant::now();
        let status = exchange(&mut stream, key, method).await;
        if status.is_err() {
            drop(stream);
            stream = TcpStream::connect(self.server).await.unwrap();
        }
        self.idle.lock().unwrap().push_back(stream);
        match status {
            // The node's timeout does not cover the time that a request waits in its socket.
            Ok(204) if began.elapsed() <= HTTP_TIMEOUT => Outcome::Served,
            Ok(503) => Outcome::Refused,
            _ => Outcome::Failed,
        }
    }
}

/// Sends a request, reads the whole response, and returns its status.
async fn exchange(stream: &mut TcpStream, key: u64, method: &str) -> io::Result<u16> {
    const REST: &str =
        "Host: localhost\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}";
    let request = format!("POST /Counter/{key}/{method} HTTP/1.1\r\n{REST}");
    stream.write_all(request.as_bytes()).await?;
    let mut response = Vec::<u8>::with_capacity(512);
    while stream.read_buf(&mut response).await? > 0 {
        if let Some(status) = status_if_complete(&response) {
            return Ok(status);
        }
    }
    Err(io::ErrorKind::UnexpectedEof.into())
}

fn status_if_complete(response: &[u8]) -> Option<u16> {
    let (head, body) = str::from_utf8(response).ok()?.split_once("\r\n\r\n")?;
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("content-length: "));
    let length: usize = length.map_or(0, |length| length.parse().unwrap());
    let status = head.split(' ').nth(1).unwrap().parse().unwrap();
    (body.len() >= length).then_some(status)
}

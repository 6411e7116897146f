//! Minimal HTTP/1.1 clients, so that a request costs the generator less than the node.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::Instant;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;

use crate::caller::{CLIENT_TIMEOUT, Outcome};
use crate::node::HTTP_TIMEOUT;

pub const CONNECTIONS: usize = 8192;
const IMPATIENT_CONNECTIONS: usize = 2000;

/// Connections that stay open, however long a response takes.
pub struct Pool {
    server: SocketAddr,
    idle: Mutex<VecDeque<TcpStream>>,
}

impl Pool {
    pub async fn open(server: SocketAddr) -> Self {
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

    pub async fn post(&self, key: u64, method: &str) -> Outcome {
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
            // The node cannot know how long the request and its response spend outside it.
            Ok(204) if began.elapsed() <= HTTP_TIMEOUT => Outcome::Served,
            Ok(503) => Outcome::Refused,
            _ => Outcome::Failed,
        }
    }
}

/// Opens connections as they are needed, and closes one whose response takes too long.
pub struct ImpatientPool {
    server: SocketAddr,
    idle: Mutex<Vec<TcpStream>>,
    connections: Semaphore,
}

impl ImpatientPool {
    pub fn new(server: SocketAddr) -> Self {
        Self {
            server,
            idle: Mutex::default(),
            connections: Semaphore::new(IMPATIENT_CONNECTIONS),
        }
    }

    pub async fn post(&self, key: u64, method: &str) -> Outcome {
        let Ok(_connection) = self.connections.try_acquire() else {
            return Outcome::Unsent;
        };
        let idle = self.idle.lock().unwrap().pop();
        let request = async {
            let mut stream = match idle {
                Some(stream) => stream,
                None => TcpStream::connect(self.server).await?,
            };
            let status = exchange(&mut stream, key, method).await?;
            self.idle.lock().unwrap().push(stream);
            io::Result::Ok(status)
        };
        match tokio::time::timeout(CLIENT_TIMEOUT, request).await {
            Ok(Ok(204)) => Outcome::Served,
            Ok(Ok(503)) => Outcome::Refused,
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
    let length = head.lines().find_map(|line| {
        line.strip_prefix("content-length: ")
            .or(line.strip_prefix("Content-Length: "))
    });
    let length: usize = length.map_or(0, |length| length.parse().unwrap());
    let status = head.split(' ').nth(1).unwrap().parse().unwrap();
    (body.len() >= length).then_some(status)
}

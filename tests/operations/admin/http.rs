//! A blocking HTTP client that sends exactly the given headers.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use serde_json::Value;

const DEADLINE: Duration = Duration::from_secs(90);

#[derive(Debug)]
pub struct Response {
    pub status: u16,
    /// In lowercase.
    pub head: String,
    pub body: String,
}

impl Response {
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|_| panic!("{self:?}"))
    }
}

/// Sends a request such as `GET /live`.
pub fn send(to: SocketAddr, request: &str, headers: &[&str], body: &str) -> io::Result<Response> {
    let mut stream = TcpStream::connect(to)?;
    stream.set_read_timeout(Some(DEADLINE))?;
    let headers: String = headers
        .iter()
        .map(|header| format!("{header}\r\n"))
        .collect();
    let length = body.len();
    let text = format!(
        "{request} HTTP/1.1\r\nHost: {to}\r\nContent-Length: {length}\r\n{headers}\r\n{body}"
    );
    stream.write_all(text.as_bytes())?;
    let mut stream = BufReader::new(stream);
    let mut head = String::new();
    while stream.read_line(&mut head)? > 2 {}
    let head = head.to_lowercase();
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("content-length:"));
    let length = length.or(head.starts_with("http/1.1 204").then_some("0"));
    let mut body = vec![
        0;
        length
            .ok_or(io::ErrorKind::UnexpectedEof)?
            .trim()
            .parse()
            .unwrap()
    ];
    stream.read_exact(&mut body)?;
    let status = head[9..12].parse().unwrap();
    let body = String::from_utf8(body).unwrap();
    Ok(Response { status, head, body })
}

pub fn escape(text: &str) -> String {
    text.bytes().map(|byte| format!("%{byte:02x}")).collect()
}

/// Polls until the value is accepted, and returns it.
#[track_caller]
pub fn eventually<T: std::fmt::Debug>(
    mut read: impl FnMut() -> T,
    accepts: impl Fn(&T) -> bool,
) -> T {
    let began = Instant::now();
    loop {
        let value = read();
        if accepts(&value) {
            return value;
        }
        assert!(began.elapsed() < DEADLINE, "still {value:?}");
        std::thread::park_timeout(Duration::from_millis(100));
    }
}

//! A blocking HTTP client. It speaks HTTP/1.0, so that a body is not chunked and ends with its connection.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};

use akt_tests::nodes::PATIENCE;
use serde_json::Value;

use crate::admin::http::Response;

pub const JSON: &str = "Content-Type: application/json";

/// Sends a request such as `GET /api/openapi.json`, and returns before the response.
pub fn begin(to: SocketAddr, request: &str, headers: &[&str], body: &str) -> Pending {
    let mut stream = TcpStream::connect(to).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    let headers: String = headers
        .iter()
        .map(|header| format!("{header}\r\n"))
        .collect();
    let length = body.len();
    let text = format!("{request} HTTP/1.0\r\nContent-Length: {length}\r\n{headers}\r\n{body}");
    stream.write_all(text.as_bytes()).unwrap();
    Pending(BufReader::new(stream))
}

pub struct Pending(BufReader<TcpStream>);

impl Pending {
    fn head(&mut self) -> String {
        let mut head = String::new();
        while self.0.read_line(&mut head).unwrap() > 2 {}
        head.to_lowercase()
    }

    pub fn response(mut self) -> Response {
        let head = self.head();
        let mut body = String::new();
        self.0.read_to_string(&mut body).unwrap();
        let status = head[9..12].parse().unwrap();
        Response { status, head, body }
    }

    #[track_caller]
    pub fn events(mut self) -> Events {
        let head = self.head();
        assert!(
            head.contains(" 200 ") && head.contains("text/event-stream"),
            "{head}"
        );
        Events(self.0)
    }
}

/// Yields each event that has data, as its lines joined by `|`.
pub struct Events(BufReader<TcpStream>);

impl Iterator for Events {
    type Item = String;

    fn next(&mut self) -> Option<String> {
        let mut lines = Vec::new();
        for line in self.0.by_ref().lines() {
            match line.unwrap() {
                line if !line.is_empty() => lines.push(line),
                _ if lines.iter().any(|line| line.starts_with("data")) => {
                    return Some(lines.join("|"));
                }
                _ => lines.clear(),
            }
        }
        None
    }
}

/// Checks the status and the kind of a problem, and returns it.
#[track_caller]
pub fn problem(response: &Response, status: u16, kind: &str) -> Value {
    assert_eq!(response.status, status, "{response:?}");
    assert!(
        response.head.contains("application/problem+json"),
        "{response:?}"
    );
    let problem = response.json();
    assert_eq!(problem["type"], format!("urn:akt:{kind}"), "{problem}");
    assert_eq!(problem["status"], status);
    problem
}

/// Checks that a call succeeded, and returns its reply.
#[track_caller]
pub fn reply(response: Response) -> Value {
    assert_eq!(response.status, 200, "{response:?}");
    response.json()
}

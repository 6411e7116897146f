//! A fake OpenAI-compatible server. The test sends each token, so it decides when an answer ends.

use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::time::Duration;

use serde_json::{Value, json};

use crate::admin::http::eventually;

const READ_TIMEOUT: Duration = Duration::from_secs(30);

pub struct Model {
    listener: TcpListener,
    requests: usize,
}

impl Model {
    pub fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        Self {
            listener,
            requests: 0,
        }
    }

    pub fn address(&self) -> SocketAddr {
        self.listener.local_addr().unwrap()
    }

    /// Counts all requests so far, including unexpected ones. Each has its own connection.
    pub fn requests(&mut self) -> usize {
        self.requests += self.listener.incoming().map_while(Result::ok).count();
        self.requests
    }

    /// Waits for the next request, which must be for `question`, and starts the response.
    #[track_caller]
    pub fn accept(&mut self, question: &str) -> Completion {
        self.respond(
            question,
            "200 OK\r\ncontent-type: text/event-stream\r\n\r\n",
        )
    }

    #[track_caller]
    pub fn refuse(&mut self, question: &str, status: u16, message: &str) {
        let body = json!({ "error": { "message": message } });
        self.respond(
            question,
            &format!("{status} No\r\nretry-after: 1\r\n\r\n{body}"),
        );
    }

    #[track_caller]
    fn respond(&mut self, question: &str, response: &str) -> Completion {
        let (mut stream, _) = eventually(|| self.listener.accept(), Result::is_ok).unwrap();
        self.requests += 1;
        stream.set_nonblocking(false).unwrap();
        stream.set_read_timeout(Some(READ_TIMEOUT)).unwrap();
        let mut reader = BufReader::new(&stream);
        let mut head = String::new();
        while reader.read_line(&mut head).unwrap() > 2 {}
        let after = |start: &str| {
            head.lines()
                .find_map(|line| line.strip_prefix(start))
                .unwrap()
        };
        let mut body = vec![0; after("content-length: ").parse().unwrap()];
        reader.read_exact(&mut body).unwrap();

        let body: Value = serde_json::from_slice(&body).unwrap();
        let last = body["messages"].as_array().unwrap().last().unwrap();
        assert!(
            last["content"].as_str().unwrap().ends_with(question),
            "{body}"
        );
        assert!(!body.to_string().contains("No answer"), "{body}");
        assert_eq!(body["model"], "fake");
        assert_eq!(body["stream"], true);
        assert_eq!(after("authorization: "), "Bearer secret");
        let node = after("POST /").strip_suffix("/v1/chat/completions HTTP/1.1");

        write!(stream, "HTTP/1.0 {response}").unwrap();
        Completion {
            node: node.unwrap().parse().unwrap(),
            key: after("idempotency-key: ").to_owned(),
            text: String::new(),
            stream,
        }
    }
}

/// A response in progress. Dropping it closes the connection.
pub struct Completion {
    /// The index of the node that made the request.
    pub node: usize,
    pub key: String,
    pub text: String,
    stream: TcpStream,
}

impl Completion {
    pub fn send(&mut self, token: &str) {
        self.text.push_str(token);
        let event = json!({ "choices": [{ "index": 0, "delta": { "content": token } }] });
        let event = format!("data: {event}\n\n");
        self.stream
            .write_all(event.as_bytes())
            .expect("the task still runs");
    }

    /// Ends the answer, and returns its text.
    pub fn finish(mut self) -> String {
        self.stream.write_all(b"data: [DONE]\n\n").unwrap();
        self.text
    }

    pub fn filter(mut self) {
        let event = json!({ "choices": [{ "delta": {}, "finish_reason": "content_filter" }] });
        self.stream
            .write_all(format!("data: {event}\n\ndata: [DONE]\n\n").as_bytes())
            .unwrap();
    }

    pub fn expect_disconnect(mut self) {
        let read = self.stream.read(&mut [0]).map_err(|error| error.kind());
        assert!(
            matches!(read, Ok(0) | Err(ErrorKind::ConnectionReset)),
            "{read:?}"
        );
    }
}

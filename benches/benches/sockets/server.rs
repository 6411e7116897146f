//! A server's process, which reads requests from standard input and replies to each with a number.

use std::process::Stdio;

use akt_benches::resident_bytes;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::net::TcpListener;
use tokio::process::{Child, ChildStdout, Command};

use crate::{with_akt, with_axum};

const SERVE: &str = "--serve";

/// The text of every broadcast, which makes a message about 100 bytes long.
pub const TEXT: &str = "The quick brown fox jumps over the lazy dog.";

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Framework {
    Akt,
    Axum,
    TunedAxum,
}

impl Framework {
    pub fn of_this_process() -> Option<Self> {
        let name = std::env::args().skip_while(|one| one != SERVE).nth(1)?;
        Some(serde_json::from_str(&name).unwrap())
    }
}

#[derive(Serialize, Deserialize)]
pub enum Request {
    Broadcast(u32),
    Memory,
    StoreOperations,
}

pub struct Server {
    pub port: u16,
    child: Child,
    replies: Lines<BufReader<ChildStdout>>,
}

impl Server {
    pub async fn start(framework: Framework) -> Self {
        let mut child = Command::new(std::env::current_exe().unwrap())
            .arg(SERVE)
            .arg(serde_json::to_string(&framework).unwrap())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let mut replies = BufReader::new(child.stdout.take().unwrap()).lines();
        let port = replies.next_line().await.unwrap().unwrap().parse().unwrap();
        Self {
            port,
            child,
            replies,
        }
    }

    pub async fn ask(&mut self, request: Request) -> u64 {
        let line = serde_json::to_string(&request).unwrap() + "\n";
        let input = self.child.stdin.as_mut().unwrap();
        input.write_all(line.as_bytes()).await.unwrap();
        let reply = self.replies.next_line().await.unwrap();
        reply.expect("the server has exited").parse().unwrap()
    }

    pub async fn stop(mut self) {
        self.child.kill().await.unwrap();
    }
}

pub async fn run(framework: Framework) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    println!("{}", listener.local_addr().unwrap().port());
    if framework == Framework::Akt {
        let room = Box::pin(with_akt::start(listener)).await;
        let publish = |number| assert!(room.publish(number).tell().is_ok());
        akt::actor::as_service(reply_to_requests(publish)).await;
    } else {
        let channel = with_axum::start(listener, framework == Framework::TunedAxum);
        reply_to_requests(|number| with_axum::publish(&channel, number)).await;
    }
}

async fn reply_to_requests(publish: impl Fn(u32)) {
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    let mut published = 0_u32;
    while let Some(line) = lines.next_line().await.unwrap() {
        let reply = match serde_json::from_str::<Request>(&line).unwrap() {
            Request::Broadcast(count) => {
                (published..published + count).for_each(&publish);
                published += count;
                u64::from(published)
            }
            Request::Memory => resident_bytes(),
            Request::StoreOperations => with_akt::store_operations(),
        };
        println!("{reply}");
    }
}

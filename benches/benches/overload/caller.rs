//! Makes the calls of a scenario, over HTTP or from a client.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use akt::Client;
use akt::actor::SendFault;
use akt::prelude::*;

use crate::http::{ImpatientPool, Pool};
use crate::nginx::Nginx;
use crate::node::{Counter, NodeProcess, WARM_KEYS};

pub const CLIENT_TIMEOUT: Duration = Duration::from_secs(1);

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
    Impatient(ImpatientPool),
}

pub struct Caller {
    scenario: &'static str,
    transport: Transport,
    calls: AtomicU64,
    _proxy: Option<Nginx>,
}

impl Caller {
    pub async fn connect(node: &NodeProcess, scenario: &'static str, transport: &str) -> Self {
        let proxy = (transport == "nginx").then(|| Nginx::start(node.http));
        let transport = if transport == "http" {
            Transport::Http(Pool::open(node.http).await)
        } else if transport != "client" {
            let server = proxy.as_ref().map_or(node.http, |proxy| proxy.address);
            Transport::Impatient(ImpatientPool::new(server))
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
            _proxy: proxy,
        }
    }

    pub async fn call(&self) -> Outcome {
        let number = self.calls.fetch_add(1, Ordering::Relaxed);
        let key = match self.scenario {
            "warm" => number % WARM_KEYS,
            "hot" => 0,
            "compute" => number % 1000,
            "await" => number % 10,
            _ => number,
        };
        let method = match self.scenario {
            "hot" => "add_slowly",
            "compute" => "compute",
            "await" => "await_dependency",
            _ => "add",
        };
        match &self.transport {
            Transport::Http(pool) => pool.post(key, method).await,
            Transport::Impatient(pool) => pool.post(key, method).await,
            Transport::Client(client) => ask(client, key, method).await,
        }
    }
}

async fn ask(client: &Client, key: u64, method: &str) -> Outcome {
    let grain = client.grain::<Counter>(key);
    let result = match method {
        "add_slowly" => grain.add_slowly().timeout(CLIENT_TIMEOUT).await,
        "compute" => grain.compute().timeout(CLIENT_TIMEOUT).await,
        "await_dependency" => grain.await_dependency().timeout(CLIENT_TIMEOUT).await,
        _ => grain.add().timeout(CLIENT_TIMEOUT).await,
    };
    match result {
        Ok(()) => Outcome::Served,
        Err(AskError::NotSent(SendFault::Overloaded)) => Outcome::Refused,
        Err(AskError::NotSent(SendFault::Backpressure)) => Outcome::Unsent,
        Err(_) => Outcome::Failed,
    }
}

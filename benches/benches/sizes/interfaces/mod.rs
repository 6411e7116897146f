//! Each feature through each interface that offers it, on SQLite and over loopback.
//!
//! A workload is named `INTERFACE_FEATURE`. Its size is the number of items in one call, and an operation is one item.
//! The time includes the caller's encoding and decoding.

mod cli;
mod input;
mod json;
mod server;
mod typed;

use std::time::{Duration, Instant};

use akt::Client;
use akt::prelude::*;
use tokio::runtime::Runtime;

use self::input::{Input, Item};
use self::server::Server;
use self::typed::Layout;
use crate::{is_selected, report};

const ALL: &[Interface] = &[
    Interface::Rust,
    Interface::Client,
    Interface::Http,
    Interface::Socket,
];

/// These features need a hand-written route, which a socket cannot call.
const WITHOUT_SOCKET: &[Interface] = &[Interface::Rust, Interface::Client, Interface::Http];

/// The features with their usual sizes. At ten times those, a transaction and a page of an index are at their limits,
/// and a list nearly fills a socket's message.
const FEATURES: &[(&str, Feature, u32, &[Interface])] = &[
    ("write", Feature::Write, 100, ALL),
    ("keyed_write", Feature::KeyedWrite, 100, ALL),
    ("list_reply", Feature::ListReply, 100, ALL),
    ("collection_page", Feature::CollectionPage, 100, ALL),
    ("streamed_reply", Feature::StreamedReply, 100, ALL),
    ("saga", Feature::Saga, 100, ALL),
    ("transaction", Feature::Transaction, 10, WITHOUT_SOCKET),
    ("index_query", Feature::IndexQuery, 100, WITHOUT_SOCKET),
];

/// The number of calls in one measurement.
const CALLS: u32 = 5;

#[derive(Clone, Copy)]
enum Feature {
    Write,
    KeyedWrite,
    ListReply,
    CollectionPage,
    StreamedReply,
    Saga,
    Transaction,
    IndexQuery,
}

#[derive(Debug, Clone, Copy)]
enum Interface {
    Rust,
    Client,
    Http,
    Socket,
}

enum Connection {
    /// The system of the node, or of a client.
    Typed(ActorSystem),
    Json(json::Transport),
}

impl Connection {
    /// Returns the items of the reply, which are none for a write or a transaction.
    async fn call(&mut self, feature: Feature, input: Input) -> Vec<Item> {
        match self {
            Self::Typed(system) => typed::call(system, feature, input).await,
            Self::Json(transport) => json::call(transport, feature, input).await,
        }
    }
}

pub(crate) fn run() {
    for &(name, feature, usual_size, interfaces) in FEATURES {
        for &interface in interfaces {
            let name = format!("{interface:?}_{name}").to_lowercase();
            if is_selected(&name) {
                run_workload(&name, feature, usual_size, interface);
            }
        }
    }
    cli::run();
}

/// All rounds share one node, because starting it takes longer than a round.
fn run_workload(name: &str, feature: Feature, usual_size: u32, interface: Interface) {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Server::start());
    let system = server.node.system();
    let (mut connection, client) = runtime.block_on(connect(&server, interface));

    report(name, usual_size, |size| {
        runtime.block_on(time_per_item(system, &mut connection, feature, size))
    });

    drop(connection);
    if let Some(client) = client {
        runtime.block_on(client.shutdown());
    }
    runtime.block_on(server.node.shutdown());
}

async fn connect(server: &Server, interface: Interface) -> (Connection, Option<Client>) {
    let connection = match interface {
        Interface::Rust => Connection::Typed(server.node.system().clone()),
        Interface::Client => {
            let client = server.client().await;
            return (Connection::Typed(client.system().clone()), Some(client));
        }
        Interface::Http => Connection::Json(json::Transport::http(server.http).await),
        Interface::Socket => Connection::Json(json::Transport::socket(server.http).await),
    };
    (connection, None)
}

/// Uses the node's own `system` to store what a call reads, and to check what a call has written.
async fn time_per_item(
    system: &ActorSystem,
    connection: &mut Connection,
    feature: Feature,
    size: u32,
) -> Duration {
    let stored = Input::generate(size);
    let layout = match feature {
        Feature::ListReply | Feature::StreamedReply => Some(Layout::State),
        Feature::CollectionPage => Some(Layout::Collection),
        Feature::IndexQuery => Some(Layout::Grains),
        Feature::Write | Feature::KeyedWrite | Feature::Saga | Feature::Transaction => None,
    };
    if let Some(layout) = layout {
        typed::store(system, layout, &stored).await;
    }

    let mut time = Duration::ZERO;
    for _ in 0..CALLS {
        let input = match layout {
            Some(_) => stored.clone(),
            None => Input::generate(size),
        };
        let sent = input.clone();
        let began = Instant::now();
        let reply = connection.call(feature, sent).await;
        time += began.elapsed();

        let items = match feature {
            Feature::Write | Feature::KeyedWrite => {
                typed::call(system, Feature::ListReply, input.clone()).await
            }
            Feature::Transaction => typed::find(system, input.shelf).await,
            _ => reply,
        };
        assert_eq!(items, input.items);
    }
    time / (CALLS * size)
}

//! Goodput, latency and memory under overload.
//!
//! `cargo bench --bench overload --no-default-features --features durable -- [--quick] [SCENARIO…] [CALLER…]`
//! runs on SQLite, and on PostgreSQL too under `.ci/services`. `--quick` has fewer and shorter
//! phases, and only SQLite. It needs Linux, two cores, `taskset` and `prlimit`.
//!
//! This process generates the load on one core, and the node has a process on the others. A
//! scenario first measures its capacity with closed-loop callers. It then sends calls with a
//! timeout on a fixed schedule, at several multiples of that capacity.
//!
//! The scenarios are `compute` and `await`, with slow handlers; `warm`, with many active grains; `new`, with a
//! new grain for each call; `cluster`, the same on three nodes; `hot`, with one grain; `keys`; and `reminders`.
//!
//! The callers are `hangup`, which closes its connection after a second; `nginx`, which does that
//! through a proxy; `http`, which always waits for a response; and `client`, which uses QUIC.
#![allow(
    clippy::cast_possible_truncation,
    clippy::cast_precision_loss,
    clippy::cast_sign_loss,
    clippy::disallowed_methods,
    clippy::print_stdout,
    clippy::unwrap_used,
    unreachable_pub,
    reason = "a benchmark uses tokio directly and prints"
)]

mod caller;
mod generator;
mod http;
mod nginx;
mod node;
mod process;

use std::time::Duration;

use crate::generator::Plan;
use crate::node::NodeProcess;

const DEFAULT_SCENARIOS: [&str; 2] = ["new", "warm"];
const SCENARIOS: [&str; 8] = [
    "compute",
    "await",
    "new",
    "warm",
    "hot",
    "cluster",
    "keys",
    "reminders",
];
const DEFAULT_TRANSPORTS: [&str; 2] = ["hangup", "client"];
const TRANSPORTS: [&str; 4] = ["hangup", "nginx", "http", "client"];

const FULL: Plan = Plan {
    phase: Duration::from_secs(8),
    loads: &[0.5, 1.2, 2.0, 5.0, 0.5],
};
/// The first phase is the onset of an overload, and the second its steady state.
const QUICK: Plan = Plan {
    phase: Duration::from_secs(4),
    loads: &[2.0, 2.0, 5.0],
};

/// Creates an empty schema, and returns a URL that selects it.
#[tokio::main(flavor = "current_thread")]
async fn empty_schema(url: &str) -> String {
    let (client, connection) = tokio_postgres::connect(url, tokio_postgres::NoTls)
        .await
        .unwrap();
    tokio::spawn(connection);
    let statements = "DROP SCHEMA IF EXISTS overload CASCADE; CREATE SCHEMA overload";
    client.batch_execute(statements).await.unwrap();
    format!("{url}?sslmode=disable&options=-csearch_path%3Doverload")
}

/// Returns the choices that the arguments name, or else the defaults.
fn select(choices: &[&'static str], defaults: &[&'static str]) -> Vec<&'static str> {
    let mut named = choices.to_vec();
    named.retain(|choice| std::env::args().any(|argument| argument == *choice));
    if named.is_empty() {
        defaults.to_vec()
    } else {
        named
    }
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let [flag, scenario, transport, store] = arguments.as_slice()
        && flag == node::FLAG
    {
        return node::run(scenario, transport, store);
    }
    let is_quick = arguments.iter().any(|argument| argument == "--quick");
    let plan = if is_quick { QUICK } else { FULL };
    let node_cores = process::pin_to_one_core();
    process::set_file_limit(http::CONNECTIONS + 1024);
    for scenario in select(&SCENARIOS, &DEFAULT_SCENARIOS) {
        // `keys` measures the backpressure on local senders.
        let transports = match scenario {
            "keys" => vec!["local"],
            _ => select(&TRANSPORTS, &DEFAULT_TRANSPORTS),
        };
        for transport in transports {
            let run = |database: &str, store: String| {
                println!("\n{scenario}, {transport}, {database}");
                let node = NodeProcess::start(&node_cores, scenario, transport, &store);
                generator::run(node, scenario, transport, plan);
            };
            let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
            run(
                "SQLite",
                format!("sqlite:{}/akt.db", folder.path().display()),
            );
            if !is_quick && let Ok(url) = std::env::var("AKT_TEST_POSTGRES") {
                run("PostgreSQL", empty_schema(&url));
            }
        }
    }
}

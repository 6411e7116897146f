//! Goodput, latency and memory under overload.
//!
//! `cargo bench --bench overload --no-default-features --features durable -- [--quick] [SCENARIO…] [http|client]`
//! runs on SQLite, and on PostgreSQL too under `.ci/services`. `--quick` has fewer and shorter
//! phases, and only SQLite. It needs Linux, two cores, `taskset` and `prlimit`.
//!
//! This process generates the load on one core, and the node has a process on the others. A
//! scenario first measures its capacity with closed-loop callers. It then sends calls with a
//! timeout on a fixed schedule, at several multiples of that capacity.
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
mod node;
mod process;

use std::time::Duration;

use crate::generator::Plan;
use crate::node::NodeProcess;

const DEFAULT_SCENARIOS: [&str; 2] = ["new", "warm"];
const SCENARIOS: [&str; 6] = ["new", "warm", "hot", "cluster", "keys", "reminders"];
const TRANSPORTS: [&str; 2] = ["http", "client"];

const FULL: Plan = Plan {
    phase: Duration::from_secs(8),
    loads: &[0.5, 1.0, 2.0, 5.0, 0.5],
};
/// The second phase is the onset of an overload, and the third its steady state.
const QUICK: Plan = Plan {
    phase: Duration::from_secs(4),
    loads: &[0.5, 2.0, 2.0],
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
    if let [flag, scenario, store] = arguments.as_slice()
        && flag == node::FLAG
    {
        return node::run(scenario, store);
    }
    let is_quick = arguments.iter().any(|argument| argument == "--quick");
    let plan = if is_quick { QUICK } else { FULL };
    let node_cores = process::pin_to_one_core();
    process::set_file_limit(caller::CONNECTIONS + 1024);
    for scenario in select(&SCENARIOS, &DEFAULT_SCENARIOS) {
        // `keys` measures the backpressure on local senders.
        let transports = match scenario {
            "keys" => vec!["local"],
            _ => select(&TRANSPORTS, &TRANSPORTS),
        };
        for transport in transports {
            let run = |database: &str, store: String| {
                println!("\n{scenario}, {transport}, {database}");
                let node = NodeProcess::start(&node_cores, scenario, &store);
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

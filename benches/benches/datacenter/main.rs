//! Grain calls between two datacenters of three processes, 80 ms apart, beside raw quinn.
//!
//! `cargo bench -p akt-benches --no-default-features --features datacenter --bench datacenter`
//! prints the median of three interleaved rounds. All packets pass a relay in this process.

#![allow(
    unreachable_pub,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::disallowed_methods,
    reason = "a benchmark uses tokio directly and prints"
)]

mod actors;
#[path = "../remote/raw.rs"]
mod raw;
mod relay;
mod workloads;

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use relay::{Port, bind};

const ROUNDS: usize = 3;

fn start(port: &Port, args: &[&str]) -> Child {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["run", &port.listen.to_string()]).args(args);
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap()
}

fn first_line(child: &mut Child) -> String {
    BufReader::new(child.stdout.take().unwrap())
        .lines()
        .next()
        .unwrap()
        .unwrap()
}

/// Returns the caller's figures, and stops all processes.
fn finish(mut caller: Child, mut others: Vec<Child>) -> [f64; 2] {
    let figures = serde_json::from_str(&first_line(&mut caller)).unwrap();
    others.push(caller);
    for mut child in others {
        child.kill().unwrap();
        child.wait().unwrap();
    }
    figures
}

fn quinn_round() -> [f64; 2] {
    let ports = relay::start(1);
    let mut server = start(&ports[1], &["quinn"]);
    let mut address: serde_json::Value = serde_json::from_str(&first_line(&mut server)).unwrap();
    address[0] = ports[1].public.to_string().into();
    finish(
        start(&ports[0], &["quinn", &address.to_string()]),
        vec![server],
    )
}

fn akt_round() -> [f64; 2] {
    let ports = relay::start(3);
    let addresses: Vec<_> = ports.iter().map(|port| port.public.to_string()).collect();
    let node = |index: usize| {
        start(
            &ports[index],
            &["akt", &index.to_string(), &addresses.join(",")],
        )
    };
    finish(node(0), (1..ports.len()).map(node).collect())
}

/// The windows that akt uses for one lane.
fn transport() -> quinn::TransportConfig {
    let mut config = quinn::TransportConfig::default();
    config
        .stream_receive_window((4_u32 << 20).into())
        .send_window(48 << 20);
    config
}

#[tokio::main(worker_threads = 2)]
async fn run(listen: &str, args: &[&str]) {
    let listen = listen.parse().unwrap();
    match *args {
        ["akt", index, addresses] => tokio::spawn(actors::run(
            listen,
            index.parse().unwrap(),
            addresses.to_owned(),
        )),
        [_, server] => tokio::spawn(raw::call(bind(listen), transport(), server.to_owned())),
        _ => tokio::spawn(raw::serve(bind(listen), transport())),
    }
    .await
    .unwrap();
}

fn main() {
    let args: Vec<_> = std::env::args().skip(1).collect();
    if let ["run", listen, args @ ..] = &*args.iter().map(String::as_str).collect::<Vec<_>>() {
        return run(listen, args);
    }
    let mut rounds = [(); ROUNDS].map(|()| [akt_round(), quinn_round()]);
    let mut median = |column: usize, row: usize| {
        rounds.sort_by(|a, b| a[column][row].total_cmp(&b[column][row]));
        rounds[ROUNDS / 2][column][row]
    };
    let [[akt_ask, quinn_ask], [akt_tell, quinn_tell]] =
        [0, 1].map(|row| [0, 1].map(|column| median(column, row)));
    println!("| | akt | quinn | Comparison |\n|---|--:|--:|--:|");
    println!(
        "| Ask, ms | {akt_ask:.2} | {quinn_ask:.2} | {:+.2} |",
        akt_ask - quinn_ask
    );
    println!(
        "| Tell, 1 KiB, per second | {akt_tell:.0} | {quinn_tell:.0} | {:.0}% |",
        100.0 * akt_tell / quinn_tell
    );
}

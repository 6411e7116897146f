//! Calls between two processes over loopback, beside raw quinn and other frameworks.
//!
//! `cargo bench -p akt-benches --bench remote [-- COLUMN...]` prints the median of 11 interleaved
//! rounds. Each column is a program: `run COLUMN` serves and prints its address, and
//! `run COLUMN ADDRESS` prints one rate per workload.

#![allow(
    unreachable_pub,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::disallowed_methods,
    reason = "a benchmark uses tokio directly and prints"
)]

mod actors;
mod raw;
mod workloads;

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const ROUNDS: usize = 11;
const COLUMNS: [&str; 9] = [
    "akt", "tcp", "grain", "keys", "strict", "quinn", "ractor", "kameo", "goakt",
];
const ROWS: [&str; 5] = [
    "Tell, 64 B",
    "Tell, 1 KiB",
    "Tell, 64 KiB",
    "Ask, sequential",
    "Ask, 64 in flight",
];

fn build(column: &str) -> Option<PathBuf> {
    let out = Path::new(env!("CARGO_TARGET_TMPDIR")).join("remote/");
    let (folder, tool, args, program) = match column {
        "ractor" | "kameo" => (
            "remote",
            "cargo",
            "build -q --locked --release --target-dir",
            "release/remote-peers",
        ),
        "goakt" => ("goakt/remote", "go", "build -o", "remote"),
        _ => return std::env::current_exe().ok(),
    };
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("peers")
        .join(folder);
    let status = Command::new(tool)
        .args(args.split(' '))
        .arg(&out)
        .current_dir(folder)
        .status();
    if !status.is_ok_and(|status| status.success()) {
        println!("skipping {column}: `{tool} build` failed");
        return None;
    }
    Some(out.join(program))
}

/// Returns `None` if a round of another framework failed.
fn round(column: &str, program: &Path) -> Option<Vec<f64>> {
    let mut command = Command::new(program);
    command
        .args(["run", column])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped());
    let mut server = command.spawn().unwrap();
    let address = BufReader::new(server.stdout.take().unwrap())
        .lines()
        .next()
        .unwrap()
        .unwrap();
    let output = command
        .arg(address)
        .stderr(Stdio::inherit())
        .output()
        .unwrap();
    server.wait().unwrap();
    if !output.status.success() {
        let is_other = matches!(column, "ractor" | "kameo" | "goakt");
        assert!(is_other, "{column} failed");
        println!("skipping a failed round of {column}");
        return None;
    }
    let rates = output.stdout.lines();
    Some(rates.map(|rate| rate.unwrap().parse().unwrap()).collect())
}

#[tokio::main(worker_threads = 2)]
async fn run(column: String, server: Option<String>) {
    let socket = || std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    match (column.as_str(), server) {
        ("quinn", None) => tokio::spawn(raw::serve(socket(), Default::default())),
        ("quinn", Some(server)) => tokio::spawn(raw::call(socket(), Default::default(), server)),
        (_, server) => tokio::spawn(actors::run(column, server)),
    }
    .await
    .unwrap();
}

fn main() {
    let args: Vec<_> = std::env::args()
        .skip(1)
        .filter(|arg| !arg.starts_with("--"))
        .collect();
    if args.first().is_some_and(|arg| arg == "run") {
        return run(args[1].clone(), args.get(2).cloned());
    }
    let mut columns: Vec<_> = COLUMNS
        .into_iter()
        .filter(|column| args.is_empty() || args.iter().any(|arg| arg == column))
        .filter_map(|column| Some((column, build(column)?, Vec::new())))
        .collect();
    for _ in 0..ROUNDS {
        for (column, program, rounds) in &mut columns {
            rounds.extend(round(column, program));
        }
    }
    columns.retain(|(_, _, rounds)| !rounds.is_empty());
    let names: Vec<_> = columns.iter().map(|column| column.0).collect();
    println!(
        "| Thousands per second | {} |\n|---|{}",
        names.join(" | "),
        "--:|".repeat(names.len())
    );
    for (row, name) in ROWS.iter().enumerate() {
        print!("| {name} |");
        for (_, _, rounds) in &mut columns {
            rounds.sort_by(|a, b| a[row].total_cmp(&b[row]));
            print!(" {:.1} |", rounds[rounds.len() / 2][row] / 1e3);
        }
        println!();
    }
}

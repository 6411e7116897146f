//! Kills the durable examples and checks their results.
#![cfg(test)]

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// A `bank` process and its address. Dropping it sends `SIGKILL`.
struct Bank(Child, String);

impl Bank {
    fn start(folder: &Path) -> Self {
        let mut command = Command::new(env!("CARGO_BIN_EXE_bank"));
        command
            .arg("127.0.0.1:0")
            .current_dir(folder)
            .stdout(Stdio::piped());
        let mut bank = Self(command.spawn().unwrap(), String::new());
        let line = BufReader::new(bank.0.stdout.take().unwrap()).lines().next();
        bank.1 = line.unwrap().unwrap().replace("listening on ", "");
        bank
    }

    /// Returns the status and the body.
    fn request(&self, request: &str, key: &str) -> String {
        let mut stream = TcpStream::connect(&self.1).unwrap();
        let mut response = String::new();
        write!(
            stream,
            "{request} HTTP/1.0\r\nIdempotency-Key: {key}\r\n\r\n"
        )
        .unwrap();
        stream.read_to_string(&mut response).unwrap();
        format!("{} {}", &response[9..12], response.lines().last().unwrap())
    }
}

impl Drop for Bank {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
#[allow(clippy::disallowed_methods, reason = "a deadline in real time")]
fn bank_survives_a_kill() {
    let folder = tempfile::tempdir().unwrap();
    for _ in 0..2 {
        let bank = Bank::start(folder.path());
        assert_eq!(bank.request("POST /a/deposit/100", "1"), "200 100");
        assert_eq!(bank.request("POST /a/transfer/b%00'/30", "2"), "200 70");
    }
    let bank = Bank::start(folder.path());
    let began = Instant::now();
    assert_eq!(
        bank.request("POST /a/transfer/b/71", "3"),
        "400 insufficient funds"
    );
    assert!(bank.request("POST /a/deposit/1", "").starts_with("400"));
    assert_eq!(bank.request("GET /a", ""), "200 70");
    assert_eq!(
        bank.request("GET /api/bank.Account/a/balance", ""),
        "200 \"70\""
    );
    while bank.request("GET /b%00'", "") != "200 30" {
        assert!(
            began.elapsed().as_secs() < 60,
            "the transfer did not arrive"
        );
    }
}

#[tokio::test]
async fn flights_survives_three_kills() {
    let mut command = tokio::process::Command::new(env!("CARGO_BIN_EXE_flights"));
    command.args(["--chaos", "--verify", "--rows", "4000"]);
    if let Ok(url) = std::env::var("AKT_TEST_POSTGRES") {
        command.args(["--store", &url]);
    }
    // A file keeps the output of a run that hangs. The nodes exit when the launcher is killed.
    let log = tempfile::NamedTempFile::new().unwrap();
    command
        .stdout(log.as_file().try_clone().unwrap())
        .stderr(log.as_file().try_clone().unwrap())
        .kill_on_drop(true);
    let status = tokio::time::timeout(Duration::from_secs(300), command.status()).await;
    let printed = std::fs::read_to_string(log.path()).unwrap();
    assert!(
        matches!(&status, Ok(Ok(status)) if status.success()),
        "{status:?}\n{printed}"
    );
    assert_eq!(
        ["killed", "recovered", "verified"].map(|word| printed.matches(word).count()),
        [3, 3, 1],
        "{printed}"
    );
}

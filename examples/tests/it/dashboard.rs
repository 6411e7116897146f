//! The admin servers of `flights` and `bank`.
#![cfg(test)]

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};

struct KillOnDrop(Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn get(address: &str, token: &str, path: &str) -> String {
    let mut stream = TcpStream::connect(address).unwrap();
    let mut response = String::new();
    let request = format!("GET {path} HTTP/1.0\r\nAuthorization: Bearer {token}\r\n\r\n");
    stream.write_all(request.as_bytes()).unwrap();
    stream.read_to_string(&mut response).unwrap();
    response
}

#[test]
fn flights_prints_what_opens_the_state_of_an_aircraft() {
    let folder = tempfile::tempdir().unwrap();
    let store = format!("sqlite:{}", folder.path().join("flights.db").display());
    let mut command = Command::new(env!("CARGO_BIN_EXE_flights"));
    command.args([
        "--dashboard",
        "127.0.0.1:0",
        "--rows",
        "20",
        "--store",
        &store,
    ]);
    command.env("AKT_DATA_READ_TOKEN", "a-token&that-reads");
    let mut flights = KillOnDrop(command.stdout(Stdio::piped()).spawn().unwrap());
    let mut lines = BufReader::new(flights.0.stdout.take().unwrap())
        .lines()
        .map(Result::unwrap);
    let first = lines.next().unwrap();
    let (address, _) = first
        .strip_prefix("dashboard: http://")
        .unwrap()
        .split_once('/')
        .unwrap();
    assert!(
        first.ends_with("&data-token=a%2Dtoken%26that%2Dreads"),
        "{first}"
    );
    let second = lines.next().unwrap();
    let run = second
        .strip_prefix("the keys of this run start with ")
        .unwrap();
    assert!(lines.any(|line| line.contains("Ctrl-C")));

    let path = format!("/api/v1/data/entity?kind=flights.durable.Aircraft&key={run}N14228");
    let state = get(address, "a-token&that-reads", &path);
    assert!(state.contains(r#""exists":true"#), "{state}");
}

#[test]
fn flights_serves_the_printed_link_until_it_is_interrupted() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_flights"));
    command.args(["--dashboard", "127.0.0.1:0", "--rows", "500", "--verify"]);
    let mut flights = KillOnDrop(command.stdout(Stdio::piped()).spawn().unwrap());
    let mut lines = BufReader::new(flights.0.stdout.take().unwrap())
        .lines()
        .map(Result::unwrap);
    let first = lines.next().unwrap();
    let link = first.strip_prefix("dashboard: http://").unwrap();
    let (address, tokens) = link.split_once("/dashboard#token=").unwrap();
    let (token, _) = tokens.split_once("&data-token=").unwrap();
    assert!(lines.any(|line| line.starts_with("verified")));
    assert!(lines.next().unwrap().contains("Ctrl-C"));

    let get = |path| get(address, token, path);
    assert!(get("/dashboard").contains("<!doctype html>"));
    assert!(get("/api/v1/tables/members").contains(r#""node":"node 3""#));
    assert!(
        get("/api/v1/explain?kind=flights.Airport&key=JFK")
            .contains(r#""path":"/grain/flights.Airport/JFK""#)
    );

    if cfg!(unix) {
        let interrupt = format!("kill -INT {}", flights.0.id());
        assert!(
            Command::new("sh")
                .args(["-c", &interrupt])
                .status()
                .unwrap()
                .success()
        );
        assert_eq!(flights.0.wait().unwrap().code(), Some(130));
        assert!(TcpStream::connect(address).is_err());
    }
}

#[test]
fn bank_names_an_invalid_admin_variable() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("token"), "hunter2\n").unwrap();
    for (name, value, reason) in [
        ("AKT_ADMIN_LISTEN", "7900", "cannot listen"),
        ("AKT_ADMIN_TOKEN", "hunter2", "16 to 512"),
        ("AKT_ADMIN_TOKEN_FILE", "token", "16 to 512"),
        ("AKT_ADMIN_TOKEN_FILE", "missing", "os error 2"),
    ] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_bank"));
        command.arg("127.0.0.1:0").current_dir(folder.path());
        let output = command
            .env("AKT_ADMIN_LISTEN", "none")
            .env(name, value)
            .output()
            .unwrap();
        let error = String::from_utf8(output.stderr).unwrap();
        assert!(
            error.contains(name) && error.contains(reason) && !error.contains("hunter2"),
            "{error}"
        );
    }
}

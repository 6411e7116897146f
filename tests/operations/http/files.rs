//! A node in a process with a low limit on open files.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::process::{Command, Stdio};
use std::time::Duration;

use akt::admin::Admin;
use akt_tests::support::{Wait, rerun_test};

use crate::admin::http::{eventually, send};
use crate::http::client::{begin, problem};
use crate::http::fixtures::{Account, Server, api, host, runtime};

const IS_NODE: &str = "TEST_IS_NODE";
const EVENTS: &str = "GET /api/Account/a/events";
const UNFINISHED: &str = "POST /api/Account/a/deposit HTTP/1.1\r\nHost: localhost\r\n\
    Content-Type: application/json\r\nContent-Length: 9\r\n\r\n";
/// What a limit of 256 files allows.
const STREAMS: usize = 168;
const CONNECTIONS: usize = 192;

/// Serves until its standard input closes.
fn run_node() {
    let runtime = runtime();
    let node = host().admin(Admin::builder().listen("127.0.0.1:0"));
    let node = runtime.wait(node.start()).unwrap();
    let router = api(node.system())
        .timeout(Duration::from_secs(60))
        .events::<Account>()
        .public();
    let server = Server::start(&runtime, node.system(), 0, router);
    println!("\naddress {}", server.address);
    println!("address {}", node.admin().unwrap().local_addr().unwrap());
    std::io::stdin().read_to_end(&mut Vec::new()).unwrap();
}

#[test]
fn excess_clients_are_refused_and_probes_still_work() {
    if std::env::var_os(IS_NODE).is_some() {
        return run_node();
    }
    let test = rerun_test();
    let mut node = Command::new("sh")
        .args(["-ec", r#"ulimit -Sn 64; ulimit -Hn 256; exec "$@""#, "sh"])
        .arg(test.get_program())
        .args(test.get_args())
        .arg("--nocapture")
        .env(IS_NODE, "1")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let lines = BufReader::new(node.stdout.take().unwrap()).lines();
    let mut addresses = lines
        .map(Result::unwrap)
        .filter_map(|line| line.strip_prefix("address ")?.parse::<SocketAddr>().ok());
    let address = addresses.next().unwrap();
    let admin = addresses.next().unwrap();
    let call = || send(address, "GET /api/Account/a/balance", &[], "").unwrap();

    // These exceed the soft limit.
    let streams: Vec<_> = (0..STREAMS)
        .map(|_| begin(address, EVENTS, &[], "").events())
        .collect();
    problem(
        &begin(address, EVENTS, &[], "").response(),
        503,
        "interrupted",
    );
    assert_eq!(call().status, 200);

    // Idle connections are closed for new ones.
    let silent = (STREAMS..CONNECTIONS + 4).map(|_| TcpStream::connect(address).unwrap());
    let silent: Vec<_> = silent.collect();
    eventually(call, |response| response.status == 200);
    for mut stream in silent {
        // Waits until the server has closed its side too.
        drop(stream.shutdown(Shutdown::Write));
        drop(stream.read_to_end(&mut Vec::new()));
    }

    let connect = || {
        let mut stream = TcpStream::connect(address).unwrap();
        stream.write_all(UNFINISHED.as_bytes()).unwrap();
        stream
    };
    let mut busy: Vec<_> = (STREAMS..CONNECTIONS).map(|_| connect()).collect();
    // An earlier call may have held its permit while these connected.
    let add_one = || {
        busy.push(connect());
        call()
    };
    let refused = eventually(add_one, |response| response.status != 200);
    problem(&refused, 503, "overloaded");
    let mut browser = begin(address, EVENTS, &["Accept: text/event-stream"], "").events();
    assert!(browser.next().unwrap().starts_with("event: failure"));

    // With these, there are more clients than the hard limit allows.
    busy.extend((0..80).map(|_| connect()));
    assert_eq!(send(admin, "GET /live", &[], "").unwrap().status, 200);
    let open = std::fs::read_dir(format!("/proc/{}/fd", node.id())).unwrap();
    assert!(open.count() < 245, "no files are left for the store");

    drop(streams);
    drop(busy);
    eventually(call, |response| response.status == 200);
    assert!(node.wait().unwrap().success());
}

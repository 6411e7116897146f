//! The probes during the life of a node.

use std::net::SocketAddr;

use akt::Node;
use akt::admin::{Admin, AdminError};
use akt::node::NodeError;
use akt::remote::Identity;
use akt::system::Phase;
use akt_tests::support::{Latch, Wait, threads};

use crate::admin::fixtures::{Api, TOKEN};
use crate::admin::http::{eventually, send};

/// The number of connections that the admin server keeps open.
const CONNECTIONS_MAX: usize = 256;

fn probes(address: SocketAddr) -> Option<String> {
    let probe = |path| {
        let response = send(address, &format!("GET /{path}"), &[], "").ok()?;
        Some(format!("{} {}", response.status, response.body.trim()))
    };
    Some([probe("live")?, probe("startup")?, probe("ready")?].join(", "))
}

#[test]
fn probes_follow_joining_draining_and_shutdown() {
    let [first, second, first_seed, second_seed] = akt_tests::support::free_addresses();
    let runtime = threads(2);
    let start = |seed: SocketAddr, admin: SocketAddr| {
        let node = Node::builder("shop")
            .read_env(false)
            .handle_signals(false)
            .listen(seed)
            .seeds([first_seed, second_seed])
            .identity(Identity::development("phrase").unwrap())
            .admin(Admin::builder().listen(admin).token(TOKEN));
        runtime.spawn(node.start())
    };
    let expect = |address, expected| {
        eventually(|| probes(address), |seen| seen.as_deref() == Some(expected))
    };

    let joining = start(first_seed, first);
    expect(first, "200 live, 503 starting, 503 starting");
    assert_eq!(Api(first).try_get("tables/members").status, 503);
    assert_eq!(send(first, "GET /metrics", &[], "").unwrap().status, 200);
    let [one, two] =
        [joining, start(second_seed, second)].map(|node| runtime.wait(node).unwrap().unwrap());
    expect(first, "200 live, 200 started, 200 ready");
    assert_eq!(one.admin().unwrap().local_addr(), Some(first));

    let taken = Node::builder("shop")
        .read_env(false)
        .admin(Admin::builder().listen(first));
    let taken = runtime.wait(taken.start());
    assert!(
        matches!(taken, Err(NodeError::Admin(AdminError::Bind { .. }))),
        "{taken:?}"
    );

    runtime.wait(two.cluster().leave());
    assert_eq!(
        probes(second).unwrap(),
        "200 live, 200 started, 503 draining"
    );

    let latch = Latch::default();
    let held = latch.clone();
    one.system()
        .on_shutdown(Phase::BEFORE_STOP, "hold", async move || held.wait().await)
        .unwrap();
    let stopping = runtime.spawn(async move { one.shutdown().await });
    runtime.wait(latch.reached());
    assert_eq!(
        probes(first).unwrap(),
        "200 live, 200 started, 503 draining"
    );
    latch.open(1);
    runtime.wait(stopping).unwrap();
    assert_eq!(probes(first), None);
    runtime.wait(two.shutdown());
}

#[test]
fn idle_connections_make_way_for_a_probe() {
    let runtime = threads(2);
    let node = Node::builder("shop").read_env(false).handle_signals(false);
    let node = node.admin(Admin::builder().listen("127.0.0.1:0"));
    let node = runtime.wait(node.start()).unwrap();
    let address = node.admin().unwrap().local_addr().unwrap();
    let connect = |_| std::net::TcpStream::connect(address).unwrap();
    let idle: Vec<_> = (0..CONNECTIONS_MAX).map(connect).collect();
    assert_eq!(send(address, "GET /live", &[], "").unwrap().status, 200);
    // Only the oldest is closed, so the probe did not wait for them to time out.
    let is_open = |stream: &&std::net::TcpStream| {
        stream.set_nonblocking(true).unwrap();
        stream
            .peek(&mut [0])
            .is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock)
    };
    assert!(idle.iter().filter(is_open).count() > idle.len() / 2);
    runtime.wait(node.shutdown());
}

//! Connections to PostgreSQL whose other end is gone without having closed them, or is read-only.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use crate::outage::fixtures::*;
use crate::outage::node::MARKER;
use crate::outage::postgres::{PRIMARY, STANDBY, address, cut_off, drop_packets};

/// The message with which a client ends a statement.
const SYNC: &[u8] = b"S\0\0\0\x04";

/// Relays the connections of `node`, and returns its port. Once `is_armed` is set, the node is cut
/// off just before the end of a projection's statement.
fn start_relay(node: usize, is_armed: Arc<AtomicBool>) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || {
        for client in listener.incoming() {
            let client = client.unwrap();
            let is_armed = Arc::clone(&is_armed);
            thread::spawn(move || relay(node, client, &is_armed));
        }
    });
    port
}

fn relay(node: usize, mut client: TcpStream, is_armed: &AtomicBool) -> io::Result<()> {
    let mut server = TcpStream::connect((address(node), PRIMARY))?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let mut replies = server.try_clone()?;
    let mut recipient = client.try_clone()?;
    thread::spawn(move || io::copy(&mut replies, &mut recipient));
    let mut buffer = vec![0; 1 << 16];
    while let length @ 1.. = client.read(&mut buffer)? {
        let bytes = &buffer[..length];
        if let Some(unfinished) = bytes.strip_suffix(SYNC)
            && String::from_utf8_lossy(bytes).contains(MARKER)
            && is_armed.swap(false, Ordering::SeqCst)
        {
            server.write_all(unfinished)?;
            cut_off(node);
            break;
        }
        server.write_all(bytes)?;
    }
    server.shutdown(Shutdown::Both)
}

#[test]
#[ignore = "needs PostgreSQL"]
fn power_loss_during_a_statement_releases_its_locks() {
    isolated(|mut cluster| {
        let is_armed = Arc::new(AtomicBool::new(false));
        let port = start_relay(2, Arc::clone(&is_armed));
        cluster.start(|node| match node {
            2 => format!("postgres://akt@127.0.0.1:{port}/postgres?sslmode=disable"),
            _ => url(node),
        });
        let fault = Instant::now();
        is_armed.store(true, Ordering::SeqCst);
        let stuck = "SELECT FROM pg_stat_activity JOIN pg_locks USING (pid)
            WHERE (state, wait_event, locktype) = ('active', 'ClientRead', 'advisory')
                AND state_change < now() - interval '300 ms'";
        cluster
            .database
            .wait_for(&format!("SELECT EXISTS ({stuck})"));
        cluster.harness.kill(2);

        cluster
            .database
            .wait_for(&format!("SELECT NOT EXISTS ({stuck})"));
        check_time("power loss: the locks were released", fault, LIMIT);
        cluster.wait_for_keys(&[0, 1]);
        check_time("power loss: every key answered", fault, LIMIT);
        cluster.wait_for_projection();
        check_time("power loss: the projection caught up", fault, LIMIT);
        cluster.verify();
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn failover_replaces_dead_connections() {
    const LIMIT: Duration = Duration::from_secs(15);
    isolated(|mut cluster| {
        let standby = cluster.database.start_standby();
        cluster.start(|node| {
            let host = address(node);
            let hosts = format!("{host}:{PRIMARY},{host}:{STANDBY}");
            format!("postgres://akt@{hosts}/postgres?target_session_attrs=read-write")
        });
        drop_packets(&format!("tcp dport {PRIMARY}"));
        drop_packets(&format!("tcp sport {PRIMARY}"));
        standby.promote();
        let promotion = Instant::now();
        cluster.database = standby;

        cluster.wait_for_keys(&ALL);
        check_time("failover: every key answered", promotion, LIMIT);
        cluster.wait_for_projection();
        check_time("failover: the projection caught up", promotion, LIMIT);
        cluster.verify();
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn grains_leave_a_node_that_can_only_read() {
    isolated(|mut cluster| {
        cluster.database.query("CREATE ROLE other SUPERUSER LOGIN");
        cluster.start(|node| match node {
            1 => url(node).replace("akt@", "other@"),
            _ => url(node),
        });
        // The server now rejects this node's writes with the same error as a standby.
        let fault = Instant::now();
        let database = &cluster.database;
        database.query("ALTER ROLE other SET default_transaction_read_only = on");
        database.query(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'other'",
        );
        cluster.wait_for_readiness(&[1], "NoStore");
        cluster.wait_for_keys(&[0, 2]);
        check_time("read-only: every key answered", fault, LIMIT);
        cluster.wait_for_projection();
        check_time("read-only: the projection caught up", fault, LIMIT);

        cluster.database.query("ALTER ROLE other RESET ALL");
        cluster.wait_for_all();
        cluster.verify();
    });
}

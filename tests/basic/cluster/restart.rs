//! A node that dies without closing its connections, and restarts on the same port.

use std::time::{Duration, Instant};

use akt::prelude::*;
use akt_tests::nodes::until;
use akt_tests::support::{Wait, one_thread, soon, threads};

use crate::cluster::grains::Counter;

async fn listen(addr: impl ToString) -> (ActorSystem, Remote) {
    let system = ActorSystem::new("restart").unwrap();
    // With this idle timeout, only a stateless reset can end the old connection.
    let remote = Remote::builder()
        .bind(addr)
        .identity(Identity::development("restart").unwrap())
        .keep_alive(Duration::from_secs(600), Duration::from_secs(1));
    let remote = remote.start(&system).await.unwrap();
    (system, remote)
}

#[test]
fn restarted_node_resets_old_connections_and_lost_tells_are_counted() {
    let runtime = threads(1);
    let doomed = one_thread();
    let (_system, caller) = runtime.wait(listen("127.0.0.1:0"));
    let (addr, counter) = doomed.wait(async {
        let (system, remote) = listen("127.0.0.1:0").await;
        system
            .spawn(Counter::default())
            .name("counter")
            .await
            .unwrap();
        let counter = caller
            .lookup::<Counter>(remote.local_addr(), "counter")
            .await
            .unwrap();
        counter.add(1).await.unwrap();
        (remote.local_addr(), counter)
    });
    drop(doomed);
    let sent = caller.stats().messages_sent;
    for _ in 0..1000 {
        counter.add(1).tell().unwrap();
    }
    until("the tells are written", || {
        caller.stats().messages_sent >= sent + 1000
    });
    runtime.wait(soon(async {
        let _restarted = listen(addr).await;
        let began = Instant::now();
        while caller.ping(addr).await.is_err() {}
        println!("reachable after {:?}", began.elapsed());
    }));
    assert_eq!(caller.stats().messages_lost, 1000);
}

//! Host names, and nodes that are reached at another address than they advertise.

use std::net::SocketAddr;

use akt::remote::{ConnectionEvent, LookupError};
use akt_tests::support::until;

use crate::remote::{Account, TestResult, builder, node, spawn, start};

/// Forwards one client's packets to `to`, like a NAT gateway.
async fn forwarder(to: SocketAddr) -> std::io::Result<SocketAddr> {
    let socket = tokio::net::UdpSocket::bind("127.0.0.1:0").await?;
    let addr = socket.local_addr();
    spawn(async move {
        let mut packet = vec![0; 65_536];
        let mut client = to;
        while let Ok((length, from)) = socket.recv_from(&mut packet).await {
            if from != to {
                client = from;
            }
            let _ = socket
                .send_to(&packet[..length], if from == to { client } else { to })
                .await;
        }
    });
    addr
}

#[tokio::test]
async fn two_addresses_of_a_node_share_one_connection() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let events = there
        .system
        .events()
        .subscribe::<ConnectionEvent>(akt::system::Subscribe::lagging(8));
    there.account().await?;
    let alias = forwarder(there.addr()).await?;
    let (a, b) = tokio::try_join!(
        here.remote.lookup::<Account>(alias, "account"),
        here.remote.lookup::<Account>(there.addr(), "account")
    )?;
    for number in 0..100 {
        a.note(number).tell()?;
        b.deposit(1).await?;
        here.remote.ping(alias).await?;
        there.remote.ping(here.addr()).await?;
    }
    assert_eq!(b.log().await?, (0..100).collect::<Vec<_>>());
    assert_eq!(std::iter::from_fn(|| events.try_recv().unwrap()).count(), 1);
    Ok(())
}

#[tokio::test]
async fn unreachable_node_is_redialed_through_forwarder() -> TestResult {
    let silent = std::net::UdpSocket::bind("127.0.0.1:0")?;
    let listen = crate::remote::nobody()?;
    let here = node().await?;
    let alias = forwarder(listen).await?;
    for _ in 0..2 {
        let there = start(
            builder("a phrase for tests")?
                .bind(listen)
                .advertise(silent.local_addr()?),
        )
        .await?;
        there.account().await?;
        assert_eq!(
            here.remote
                .lookup::<Account>(alias, "account")
                .await?
                .deposit(1)
                .await?,
            1
        );
        there.system.shutdown().await;
        until("the connection closes", || {
            here.remote.stats().connections == 0
        })
        .await;
    }
    Ok(())
}

#[tokio::test]
async fn host_names_are_resolved() -> TestResult {
    let here = node().await?;
    let there = start(
        builder("a phrase for tests")?
            .bind("localhost:0")
            .advertise("localhost:0"),
    )
    .await?;
    there.account().await?;
    let host = format!("localhost:{}", there.addr().port());
    assert_eq!(
        here.remote
            .lookup_host::<Account>(&host, "account")
            .await?
            .deposit(1)
            .await?,
        1
    );
    assert!(matches!(
        here.remote.connect("localhost").await,
        Err(LookupError::Resolve(_))
    ));
    Ok(())
}

//! QUIC packets over TCP.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use akt::remote::{LookupError, RefusalReason, RemoteBuilder, RemoteError, Transport};
use akt_tests::support::{Wait, one_thread};
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;

use crate::remote::{Account, TestResult, builder, soon, spawn, start};

fn over(transport: Transport) -> RemoteBuilder {
    builder("a phrase for tests").unwrap().transport(transport)
}

#[tokio::test]
async fn node_accepts_only_its_transports() -> TestResult {
    use Transport::{Tcp, TcpAcceptUdp, Udp, UdpAcceptTcp};
    for (from, to, connects) in [
        (Tcp, Tcp, true),
        (Tcp, UdpAcceptTcp, true),
        (Udp, UdpAcceptTcp, true),
        (Udp, TcpAcceptUdp, true),
        (TcpAcceptUdp, Tcp, true),
        (UdpAcceptTcp, Udp, true),
        (Tcp, Udp, false),
        (UdpAcceptTcp, Tcp, false),
    ] {
        let server = start(over(to)).await?;
        server.account().await?;
        let timeout = Duration::from_millis(if connects { 10_000 } else { 300 });
        let caller = start(over(from).dial_timeout(timeout)).await?;
        let found = soon(caller.remote.lookup::<Account>(server.addr(), "account")).await;
        assert_eq!(found.is_ok(), connects, "{from:?} to {to:?}: {found:?}");
        if let Ok(account) = found {
            assert_eq!(soon(account.deposit(5)).await?, 5);
        }
    }
    Ok(())
}

#[tokio::test]
async fn untrusted_certificate_is_refused() -> TestResult {
    let server = start(over(Transport::Tcp)).await?;
    let stranger = start(builder("another phrase")?.transport(Transport::Tcp)).await?;
    let found = soon(stranger.remote.lookup::<Account>(server.addr(), "account")).await;
    let Err(LookupError::Refused { reason, .. }) = found else {
        panic!("{found:?}");
    };
    assert_eq!(reason, RefusalReason::Identity);
    Ok(())
}

/// Relays connections to `to`, and closes the open ones whenever `reset` notifies its waiters.
async fn proxy(listener: TcpListener, to: SocketAddr, reset: Arc<Notify>) {
    while let Ok((mut incoming, _)) = listener.accept().await {
        let reset = Arc::clone(&reset);
        spawn(async move {
            let mut outgoing = TcpStream::connect(to).await.unwrap();
            tokio::select! {
                _ = copy_bidirectional(&mut incoming, &mut outgoing) => {}
                () = reset.notified() => {}
            }
        });
    }
}

#[tokio::test]
async fn reset_connections_lose_no_message() -> TestResult {
    let server = start(over(Transport::Tcp)).await?;
    server.account().await?;
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let public = listener.local_addr()?;
    let reset = Arc::new(Notify::new());
    spawn(proxy(listener, server.addr(), Arc::clone(&reset)));
    let caller = start(over(Transport::Tcp).client()).await?;
    let account = soon(caller.remote.lookup::<Account>(public, "account")).await?;
    for round in 0..3 {
        for number in 0..100 {
            account.note(round * 100 + number).tell()?;
        }
        // Larger than a connection's queue.
        let large = account.size(vec![1; 2 << 20]).into_future();
        reset.notify_waiters();
        assert_eq!(soon(large).await?, 2 << 20);
    }
    assert_eq!(soon(account.log()).await?, Vec::from_iter(0..300));
    Ok(())
}

/// A relay of one connection stands in for a firewall. `outage::crashes` uses real ones.
#[tokio::test]
async fn node_that_refuses_connections_calls_its_peer_back() -> TestResult {
    for server_sees_reset in [false, true] {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let public = listener.local_addr()?;
        let server = start(over(Transport::Tcp)).await?;
        server.account().await?;
        let caller = start(over(Transport::Tcp)).await?;

        let mut server_side = TcpStream::connect(server.addr()).await?;
        let relay = async {
            let (mut caller_side, _) = listener.accept().await?;
            drop(listener);
            copy_bidirectional(&mut caller_side, &mut server_side).await
        };
        let account = tokio::select! {
            found = soon(caller.remote.lookup::<Account>(public, "account")) => found?,
            ended = relay => panic!("{ended:?}"),
        };
        if server_sees_reset {
            drop(server_side);
        }

        for number in 0..100 {
            account.note(number).tell()?;
        }
        assert_eq!(soon(account.log()).await?, Vec::from_iter(0..100));
    }
    Ok(())
}

#[tokio::test]
async fn only_authenticated_connections_stay_open() -> TestResult {
    let server = start(over(Transport::Tcp).max_handshakes(1)).await?;
    server.account().await?;
    let caller = start(over(Transport::Tcp)).await?;
    let account = soon(caller.remote.lookup::<Account>(server.addr(), "account")).await?;
    // Another protocol, two invalid lengths, and a peer that never starts a handshake.
    let inputs: [&[u8]; 4] = [
        b"GET / HTTP/1.1\r\n\r\n",
        b"akt/tcp1\0\0",
        b"akt/tcp1\xff\xff",
        b"akt/tcp1\0\x01x",
    ];
    for input in inputs {
        let mut stream = TcpStream::connect(server.addr()).await?;
        stream.write_all(input).await?;
        assert_eq!(soon(stream.read(&mut [0; 16])).await.unwrap_or(0), 0);
    }
    assert_eq!(soon(account.deposit(5)).await?, 5);
    assert_eq!(server.remote.stats().connections, 1);
    Ok(())
}

#[tokio::test]
async fn port_is_exclusive_until_shutdown() -> TestResult {
    let first = start(over(Transport::TcpAcceptUdp)).await?;
    let caller = start(over(Transport::Tcp)).await?;
    let addr = first.addr();
    soon(caller.remote.ping(addr)).await?;
    let again = || over(Transport::TcpAcceptUdp).bind(addr);
    let taken = again().start(&caller.system).await;
    assert!(matches!(taken, Err(RemoteError::Bind { .. })), "{taken:?}");
    first.system.shutdown().await;
    start(again()).await?;
    Ok(())
}

#[tokio::test]
async fn restart_of_the_connecting_node_is_noticed_before_the_idle_timeout() -> TestResult {
    let patient =
        || over(Transport::Tcp).keep_alive(Duration::from_secs(600), Duration::from_secs(1));
    let survivor = start(patient()).await?;
    let to = survivor.addr();
    let remote = survivor.remote.clone();
    // Dropping the runtime ends the node without a goodbye.
    let crashed = tokio::task::spawn_blocking(move || {
        one_thread().wait(async {
            let node = start(patient()).await.unwrap();
            node.remote.ping(to).await.unwrap();
            remote.ping(node.addr()).await.unwrap();
            node.addr()
        })
    });
    let addr = crashed.await?;
    assert_eq!(survivor.remote.stats().connections, 1);
    let restarted = start(patient().bind(addr)).await?;
    restarted.account().await?;
    soon(async {
        let mut retries = tokio::time::interval(Duration::from_millis(50));
        while survivor
            .remote
            .lookup::<Account>(addr, "account")
            .await
            .is_err()
        {
            retries.tick().await;
        }
    })
    .await;
    Ok(())
}

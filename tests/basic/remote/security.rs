//! Authorization by certificate, and limits on connections.

use crate::remote::{Account, TestResult, builder, member_with, soon, start};
use akt::prelude::*;
use std::time::Duration;

use crate::remote::operations::accounts;
use akt::cluster::JoinError;
use akt::node::NodeError;
use akt::remote::{LookupError, OperationError, Permissions, RefusalReason, RemoteBuilder};

fn client(name: &str) -> RemoteBuilder {
    builder("p")
        .unwrap()
        .identity(Identity::development_client("p", name).unwrap())
        .client()
}

#[tokio::test]
async fn client_certificate_can_only_call() -> TestResult {
    let here = start(client("web")).await?;
    let there = start(builder("p")?).await?;
    there.remote.register(accounts());
    there.account().await?;
    there
        .system
        .spawn(crate::remote::Teller)
        .name("akt-internal")
        .await?;
    let account = here
        .remote
        .lookup::<Account>(there.addr(), "account")
        .await?;
    account.kill();
    assert_eq!(account.deposit(1).await?, 1);
    assert_eq!(there.remote.stats().denied, 1);
    assert_eq!(
        here.remote.restart(&account).await,
        Err(OperationError::Unauthorized)
    );
    assert_eq!(
        here.remote.spawn::<Account>(there.addr(), 0).await,
        Err(OperationError::Unauthorized)
    );
    assert!(matches!(
        here.remote
            .lookup::<crate::remote::Teller>(there.addr(), "akt-internal")
            .await,
        Err(LookupError::NoSuchActor { .. })
    ));
    Ok(())
}

#[tokio::test]
async fn watch_without_permission_is_refused_and_the_actor_is_not_stopped() -> TestResult {
    let there = start(builder("p")?.authorize(|_| Permissions::SPAWN)).await?;
    there.remote.register(accounts());
    let here = start(client("spawner")).await?;
    let account = here.remote.spawn::<Account>(there.addr(), 1).await?;
    let reason = account.stopped().await.reason;
    assert_eq!(reason, akt::actor::StopReason::WatchRefused);
    assert!(!account.is_stopped());
    Ok(())
}

#[tokio::test]
async fn policy_decides_by_name() -> TestResult {
    let there = start(builder("p")?.authorize(|peer| {
        if peer.names() == ["admin"] {
            Permissions::CALL | Permissions::SPAWN
        } else {
            Permissions::NONE
        }
    }))
    .await?;
    there.remote.register(accounts());
    assert_eq!(
        start(client("admin"))
            .await?
            .remote
            .spawn::<Account>(there.addr(), 1)
            .await?
            .deposit(1)
            .await?,
        2
    );
    let refused = start(client("web")).await?.remote.ping(there.addr()).await;
    assert!(
        matches!(
            refused,
            Err(LookupError::Refused {
                reason: RefusalReason::Unauthorized,
                ..
            })
        ),
        "{refused:?}"
    );
    Ok(())
}

#[tokio::test]
async fn restricted_peer_can_neither_join_nor_replace_a_member() -> TestResult {
    let first = std::sync::OnceLock::new();
    let seed = member_with(builder("p")?.authorize(move |peer| {
        if first.get_or_init(|| peer.der().to_vec()) == peer.der() {
            Permissions::MEMBER
        } else {
            Permissions::CALL
        }
    }))
    .start()
    .await?;
    let cluster = seed.cluster();
    let seed_addr = cluster.local_node().addr;
    let member = start(builder("p")?).await?;
    member.account().await?;
    let remote = seed.remote().ok_or("the seed listens")?;
    let account = remote.lookup::<Account>(member.addr(), "account").await?;
    let restricted = start(builder("p")?.advertise(member.addr())).await?;
    restricted.remote.ping(seed_addr).await?;
    let joined = member_with(builder("p")?.advertise(member.addr()))
        .seeds([seed_addr])
        .join_timeout(Duration::from_secs(2))
        .start()
        .await;
    assert!(
        matches!(
            joined,
            Err(NodeError::Join(JoinError::Refused {
                reason: RefusalReason::Unauthorized,
                ..
            }))
        ),
        "{joined:?}"
    );
    assert_eq!((account.deposit(1).await?, cluster.members().len()), (1, 1));
    Ok(())
}

#[tokio::test]
async fn clients_cannot_take_the_connections_of_nodes() -> TestResult {
    let there = start(builder("p")?.max_connections(1, 1).max_handshakes(1)).await?;
    let first = start(client("a")).await?;
    let second = start(client("b")).await?;
    first.remote.ping(there.addr()).await?;
    let refused = second.remote.ping(there.addr()).await;
    assert!(
        matches!(
            refused,
            Err(LookupError::Refused {
                reason: RefusalReason::Overloaded,
                ..
            })
        ),
        "{refused:?}"
    );
    start(builder("p")?)
        .await?
        .remote
        .ping(there.addr())
        .await?;
    first.system.shutdown().await;
    soon(async { while second.remote.ping(there.addr()).await.is_err() {} }).await;
    Ok(())
}

//! Remote spawning, lifecycle commands, routers and work pools.

use std::time::Duration;

use akt::pattern::delivery::WorkPool;
use akt::pattern::router::{Group, Router};
use akt::prelude::*;
use akt::remote::{ActorKind, OperationError, Spawnable};
use akt_tests::support::until;

use crate::remote::processes::Sink;
use crate::remote::{Account, TestResult, builder, node, soon, start};

impl Spawnable for Account {
    type Args = u64;
}

pub fn accounts() -> ActorKind<Account> {
    ActorKind::new(|balance: &u64| Account {
        balance: *balance,
        log: Vec::new(),
    })
}

#[tokio::test]
async fn spawn_top_level_and_child() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let spawn = || here.remote.spawn::<Account>(there.addr(), 5).name("a");
    assert_eq!(
        spawn().await,
        Err(OperationError::UnknownKind("bank.Account".into()))
    );
    there.remote.register(accounts());
    assert_eq!(
        here.remote.describe(there.addr()).await?.kinds,
        ["bank.Account"]
    );
    let parent = spawn().await?;
    assert_eq!(spawn().await, Err(OperationError::NameTaken("a".into())));
    let child = soon(here.remote.spawn_child::<Account>(&parent, 7).name("b")).await?;
    assert_eq!((parent.deposit(1).await?, child.deposit(1).await?), (6, 8));
    assert_eq!(child.path().as_str(), "/user/a/b");
    assert_eq!(here.remote.actor_stats(&parent).await?.children, 1);
    parent.stop();
    soon(child.stopped()).await;
    soon(parent.stopped()).await;
    assert_eq!(
        here.remote.spawn_child::<Account>(&parent, 0).await,
        Err(OperationError::NoSuchActor)
    );
    Ok(())
}

#[tokio::test]
async fn restart_suspend_and_reinstate() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there.remote.register(accounts());
    let account = here.remote.spawn::<Account>(there.addr(), 5).await?;
    account.deposit(10).await?;
    here.remote.restart(&account).await?;
    assert_eq!(account.deposit(1).await?, 6);
    account.suspend()?;
    soon(async { while !here.remote.actor_stats(&account).await.unwrap().suspended {} }).await;
    let ask = account.deposit(1).into_future();
    here.remote.reinstate(&account).await?;
    assert_eq!(soon(ask).await?, 7);
    assert_eq!(here.remote.actor_stats(&account).await?.restarts, 1);
    Ok(())
}

#[tokio::test]
async fn router_drops_a_stopped_remote_routee() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there.remote.register(accounts());
    let a = here.remote.spawn::<Account>(there.addr(), 0).await?;
    let b = here.remote.spawn::<Account>(there.addr(), 0).await?;
    let group = Router::<Account, Group>::group(&here.system).build();
    group.add(&a)?;
    group.add(&b)?;
    for expected in [1, 1, 2, 2] {
        assert_eq!(group.reference().deposit(1).await?, expected);
    }
    a.stop();
    until("the routee is removed", || group.routees().len() == 1).await;
    for expected in 3..6 {
        assert_eq!(group.reference().deposit(1).await?, expected);
    }
    Ok(())
}

#[tokio::test]
async fn pool_moves_the_jobs_of_a_lost_worker() -> TestResult {
    let here =
        start(builder("a phrase for tests")?.dial_timeout(Duration::from_millis(500))).await?;
    let nodes = [node().await?, node().await?];
    let pool = WorkPool::<u64>::named("jobs").start(&here.system).await?;
    let mut workers = Vec::new();
    for node in &nodes {
        workers.push(node.system.spawn(Sink).name("sink").await?);
        let worker = here.remote.lookup::<Sink>(node.addr(), "sink").await?;
        pool.add(&worker).await?;
    }
    workers[0].suspend()?;
    for job in 0..20 {
        pool.send(job).await?;
    }
    until("the first worker has a job", || {
        workers[0].stats().unwrap().mailbox > 0
    })
    .await;
    nodes[0].remote.shutdown().await;
    soon(pool.flush()).await?;
    assert_eq!(workers[1].stats()?.processed, 20);
    Ok(())
}

#[tokio::test]
async fn a_remote_call_reaches_the_routee_of_its_computed_key() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let empty = || Account {
        balance: 0,
        log: Vec::new(),
    };
    let pool = Router::<Account>::pool(&there.system).name("pool").size(4);
    let pool = pool
        .consistent_hash()
        .key_by(|message| message.argument::<u64>("number").copied())
        .spawn_with(empty)
        .await?;
    let found = here.remote.lookup::<Account>(there.addr(), "pool").await?;
    for number in (0..20_u64).chain(0..20) {
        soon(found.note(number)).await?;
    }
    for number in 0..20_u64 {
        let log = pool.keyed(&number).log().await?;
        assert_eq!(log.iter().filter(|noted| **noted == number).count(), 2);
    }
    Ok(())
}

/// Declares a release of an actor that is spawned with these settings.
macro_rules! importer {
    ($name:ident, $settings:ty) => {
        #[actor(remote, name = "test.Importer")]
        struct $name;

        #[handlers]
        impl $name {
            #[handler]
            pub fn ping(&self) {}
        }

        impl Spawnable for $name {
            type Args = $settings;
        }
    };
}

#[message(name = "test.Settings")]
struct OldSettings {
    rows: u32,
}

#[message(name = "test.Settings")]
struct NewSettings {
    rows: u32,
    #[default]
    dry_run: bool,
}

importer!(OldImporter, OldSettings);
importer!(NewImporter, NewSettings);

#[tokio::test]
async fn spawn_is_refused_only_if_it_sets_an_unknown_field() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there
        .remote
        .register(ActorKind::<OldImporter>::new(|_: &OldSettings| OldImporter));
    let spawn = |dry_run| {
        here.remote
            .spawn::<NewImporter>(there.addr(), NewSettings { rows: 1, dry_run })
    };
    let refused = spawn(true).await.map(drop);
    assert!(
        matches!(&refused, Err(OperationError::Arguments(reason)) if reason.contains("`dry_run`")),
        "{refused:?}"
    );
    spawn(false).await?.ping().await?;
    Ok(())
}

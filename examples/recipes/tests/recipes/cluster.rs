//! The canary and the restore, on SQLite.

use std::time::Duration;

use akt::Node;
use akt::persistence::backup;
use akt::prelude::*;
use akt_recipes::Account;
use akt_recipes::canary::{canary, stable};
use akt_recipes::restore::restore;

use crate::{balance, eventually, host, sqlite};

#[tokio::test(flavor = "multi_thread")]
async fn canary_gets_a_small_share_and_hands_it_back() {
    let folder = tempfile::tempdir().unwrap();
    let member = |seed: Option<&Node>| {
        host(&sqlite(&folder))
            .listen("127.0.0.1:0")
            .seeds(seed.map(|seed| seed.cluster().local_node().addr))
            .identity(Identity::development("recipes").unwrap())
    };
    let first = stable(member(None), "1").start().await.unwrap();
    let _second = stable(member(Some(&first)), "1").start().await.unwrap();
    let third = canary(member(Some(&first)), "2").start().await.unwrap();
    for key in 0..630 {
        third
            .grain::<Account>(key.to_string())
            .deposit(1)
            .await
            .unwrap();
    }
    // The mean is 30, and would be 210 with equal weights.
    eventually(async || (5..70).contains(&third.grains().count())).await;
    third.shutdown().await;
    for key in 0..630 {
        assert_eq!(balance(&first, &key.to_string()).await, 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_restored_grain_goes_back() {
    let folder = tempfile::tempdir().unwrap();
    let export = folder.path().join("bank.akt");
    let node = host(&sqlite(&folder)).start().await.unwrap();
    let [ada, bob, cy] = ["ada", "bob", "cy"].map(|key| node.grain::<Account>(key.into()));
    ada.deposit(1).await.unwrap();
    bob.deposit(1).await.unwrap();
    // This reminder is overdue in the backup, and must not run there.
    ada.deposit_later(10, Duration::from_secs(5)).await.unwrap();
    backup::export(&sqlite(&folder), &export, |_| {})
        .await
        .unwrap();
    bob.deposit(10).await.unwrap();
    cy.deposit(10).await.unwrap();
    eventually(async || balance(&node, "ada").await == 11).await;

    restore(&node, &export, "ada".into()).await.unwrap();
    restore(&node, &export, "cy".into()).await.unwrap_err();
    for (key, expected) in [("ada", 1), ("bob", 11), ("cy", 10)] {
        assert_eq!(balance(&node, key).await, expected);
    }

    let stored = node.stored::<Account>().entity(&"bob".to_owned()).unwrap();
    let _purged = stored.purge().await.unwrap();
    restore(&node, &export, "bob".into()).await.unwrap();
    assert_eq!(balance(&node, "bob").await, 1);
}

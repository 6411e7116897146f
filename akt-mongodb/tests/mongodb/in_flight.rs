//! Databases that the releases left with unfinished work, which this build must complete.

#![allow(
    dead_code,
    reason = "the tests of the SQL stores use the rest of the shared modules"
)]

#[path = "../../../tests/compat/bookings/mod.rs"]
mod bookings;
#[path = "../../../tests/compat/mailers.rs"]
mod mailers;
#[path = "../../../tests/compat/orders.rs"]
mod orders;
#[path = "../../../tests/compat/samples.rs"]
mod samples;
#[path = "../../../tests/compat/shelves.rs"]
mod shelves;
#[path = "../../../tests/compat/shipments.rs"]
mod shipments;
#[path = "../../../tests/compat/workload.rs"]
mod workload;

use akt::persistence::encryption::Encryption;
use akt_mongodb::{MongoKeyStore, MongoStore};
use mongodb::bson::Document;

use self::samples::{Mode, Release};
use crate::support::servers::ReplicaSet;

/// Runs the commands of a sample, which create the release's indexes and documents. Returns the URL.
async fn restore(set: &ReplicaSet, release: Release, mode: Mode) -> String {
    let name = release.database(mode);
    let database = set.members[0].client.database(&name);
    let sample = release.sample(mode, "bson");
    let mut commands = sample.as_slice();
    while !commands.is_empty() {
        let command = Document::from_reader(&mut commands).unwrap();
        let reply = database.run_command(command).await.unwrap();
        assert!(!reply.contains_key("writeErrors"), "{reply}");
    }
    set.url(&name)
}

async fn check_completes(release: Release) {
    let set = ReplicaSet::single().await;
    for mode in [Mode::Plain, Mode::Encrypted] {
        let url = restore(&set, release, mode).await;
        let observer = MongoStore::connect(&url).await.unwrap();
        let indexes = samples::shelf_indexes(&observer).await;

        let store = MongoStore::connect(&url).await.unwrap();
        let mut node = release.builder().store(store);
        if mode == Mode::Encrypted {
            let keys = MongoKeyStore::connect(&url).await.unwrap();
            node = node.encryption(Encryption::new(workload::master_key(), keys));
        }
        let node = node.start().await.unwrap();
        release.complete(&node).await;
        node.shutdown().await;
        assert_eq!(samples::shelf_indexes(&observer).await, indexes);
    }
}

macro_rules! check_releases {
    ($($name:ident: $release:ident,)+) => {
        $(
            #[tokio::test]
            #[ignore = "needs .ci/services"]
            async fn $name() {
                check_completes(Release::$release).await;
            }
        )+
    };
}

check_releases! {
    completes_0_1_3: V0_1_3,
    completes_0_1_4: V0_1_4,
    completes_0_1_5_v1: V0_1_5V1,
    completes_0_1_5_v2: V0_1_5V2,
    completes_0_2_0: V0_2_0,
}

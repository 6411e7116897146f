//! Hashing strategies: key assignment and stability across resizes.

use std::collections::BTreeMap;
use std::hash::{BuildHasherDefault, Hasher};

use akt::actor::{NotRouted, SendFault};
use akt::pattern::router::Router;
use akt::prelude::*;
use akt_tests::support::{in_virtual_time, soon};

use super::{Shop, Worker, events, hold_all, next, pool, routed};

const KEYS: u64 = 600;

async fn owners<K>(router: &Router<Worker, K>) -> BTreeMap<u64, usize> {
    let mut owners = BTreeMap::new();
    for key in 0..KEYS {
        owners.insert(key, router.keyed(&key).count().await.unwrap());
    }
    owners
}

#[test]
fn keys_are_sticky_and_few_move_on_resize() {
    in_virtual_time(|system| async move {
        let shop = Shop::default();
        let builder = pool(&system, 4).consistent_hash();
        let workers = builder.spawn_with(shop.factory()).await.unwrap();
        let before = owners(&workers).await;
        assert_eq!(owners(&workers).await, before);
        workers.resize(5).await.unwrap();
        let after = owners(&workers).await;
        let moved: Vec<u64> = (0..KEYS).filter(|key| before[key] != after[key]).collect();
        assert!(
            moved.iter().all(|key| after[key] == 4),
            "they move to the new one"
        );
        // About a fifth of the keys should move.
        assert!((60..=180).contains(&moved.len()), "{}", moved.len());
        workers.resize(4).await.unwrap();
        assert_eq!(owners(&workers).await, before, "and back");
    });
}

#[test]
fn replacement_inherits_keys() {
    in_virtual_time(|system| async move {
        let shop = Shop::default();
        let builder = pool(&system, 3).consistent_hash();
        let workers = builder.spawn_with(shop.factory()).await.unwrap();
        let before = owners(&workers).await;
        let events = events(&system);
        workers.routees()[1].kill();
        assert!(next(&events).await.contains("terminated: killed"));
        assert!(next(&events).await.contains("replaced"));
        let after = owners(&workers).await;
        for key in 0..KEYS {
            let expected = if before[&key] == 1 { 3 } else { before[&key] };
            assert_eq!(after[&key], expected);
        }
    });
}

#[test]
fn only_keys_of_a_stopped_routee_move() {
    in_virtual_time(|system| async move {
        let shop = Shop::default();
        let builder = Router::<Worker, _>::group(&system).consistent_hash();
        let group = builder.build();
        for name in ["anna", "berta", "carla"] {
            let worker = system.spawn(shop.worker()).name(name).await.unwrap();
            group.add(&worker).unwrap();
        }
        let before = owners(&group).await;
        let gone = group.routees()[0].clone();
        gone.kill();
        soon(gone.stopped()).await;
        for (key, owner) in owners(&group).await {
            assert_ne!(owner, 0);
            assert!(owner == before[&key] || before[&key] == 0);
        }
        let back = system.spawn(shop.worker()).name("anna").await.unwrap();
        group.add(&back).unwrap();
        for (key, owner) in owners(&group).await {
            let expected = if before[&key] == 0 { 3 } else { before[&key] };
            assert_eq!(
                owner, expected,
                "who comes back by its name has its keys again"
            );
        }
    });
}

#[test]
fn same_key_keeps_order_and_waits_for_routee() {
    in_virtual_time(|system| async move {
        let shop = Shop::default();
        let builder = pool(&system, 3).consistent_hash();
        let builder = builder.routees(|spawn| spawn.mailbox(MailboxKind::bounded(5)));
        let workers = builder.spawn_with(shop.factory()).await.unwrap();
        hold_all(&workers, &shop).await;
        let keyed = workers.keyed("customer-7");
        for number in 0..5 {
            keyed.work(number).tell().unwrap();
        }
        let full = keyed.work(5).tell().unwrap_err();
        assert_eq!(
            full.fault(),
            &SendFault::MailboxFull,
            "it stays where it is"
        );
        let last = akt_tests::support::task(async move { keyed.work(5).await });
        akt_tests::support::settle().await;
        shop.latch.open(3);
        let owner = soon(last).await.unwrap();
        let order: Vec<String> = (0..6).map(|number| format!("{owner}:{number}")).collect();
        assert_eq!(shop.log.all(), order);
    });
}

#[test]
fn message_without_a_key_is_refused() {
    in_virtual_time(|system| async move {
        let builder = || Router::<Worker>::pool(&system).size(3);
        let misspelled = builder().consistent_hash();
        let misspelled = misspelled.key_by(|message| message.argument::<u64>("numbr").copied());
        for builder in [
            builder().consistent_hash(),
            builder().bounded_hash(),
            misspelled,
        ] {
            let workers = builder.spawn_with(Shop::default().factory()).await.unwrap();
            let fault = SendFault::NotRouted(NotRouted::NoKey);
            assert_eq!(workers.work(7).tell().unwrap_err().fault(), &fault);
            assert_eq!(workers.work(7).await, Err(AskError::NotSent(fault)));
            assert_eq!(routed(&workers.stats()), [0, 0, 0]);
            assert!(workers.keyed(&7).work(7).await.is_ok());
        }
    });
}

#[test]
fn bounded_loads_hold_for_hot_key() {
    in_virtual_time(|system| async move {
        let shop = Shop::default();
        let builder = pool(&system, 4).bounded_hash();
        let workers = builder.spawn_with(shop.factory()).await.unwrap();
        let keyed = workers.keyed("famous");
        let owner = keyed.count().await.unwrap();
        for _ in 0..10 {
            assert_eq!(keyed.count().await.unwrap(), owner, "it has time");
        }
        hold_all(&workers, &shop).await;
        for number in 0..400 {
            keyed.work(number).tell().unwrap();
            let stats = workers.stats().routees;
            let loads: Vec<usize> = stats.iter().map(|routee| routee.load.unwrap()).collect();
            let total: usize = loads.iter().sum();
            let bound = (total * 125).div_ceil(400).max(16);
            assert!(
                loads.iter().all(|&load| load <= bound),
                "{loads:?} over {bound}"
            );
        }
        let stats = workers.stats();
        assert!(
            stats.routees[owner].load > Some(100),
            "its own has most of it: {stats:?}"
        );
        shop.latch.open(4);
        shop.has_done(411).await;
    });
}

#[test]
fn unbounded_hot_key_uses_one_routee() {
    in_virtual_time(|system| async move {
        let shop = Shop::default();
        let builder = pool(&system, 4).consistent_hash();
        let workers = builder.spawn_with(shop.factory()).await.unwrap();
        for number in 0..400 {
            workers.keyed("famous").work(number).tell().unwrap();
        }
        let mut routed = routed(&workers.stats());
        routed.sort_unstable();
        assert_eq!(routed, [0, 0, 0, 400]);
    });
}

/// Gives ten consecutive numbers the same small hash.
#[derive(Default)]
struct Tens(u64);

impl Hasher for Tens {
    fn write(&mut self, bytes: &[u8]) {
        self.0 = u64::from_ne_bytes(bytes.try_into().unwrap());
    }

    fn finish(&self) -> u64 {
        self.0 / 10
    }
}

#[test]
fn custom_hasher_decides_which_keys_share_a_routee() {
    in_virtual_time(|system| async move {
        let builder = pool(&system, 4).consistent_hash();
        let builder = builder.hasher(BuildHasherDefault::<Tens>::default());
        let workers = builder.spawn_with(Shop::default().factory()).await.unwrap();
        let owners = owners(&workers).await;
        assert!((0..KEYS).all(|key| owners[&key] == owners[&(key / 10 * 10)]));
        assert!(!routed(&workers.stats()).contains(&0));
    });
}

#[test]
fn more_virtual_nodes_spread_keys_more_evenly() {
    in_virtual_time(|system| async move {
        let mut largest_shares = Vec::new();
        for points in [0, 1, u32::MAX] {
            let builder = Router::<Worker>::pool(&system).size(8).consistent_hash();
            let builder = builder.virtual_nodes(points);
            let workers = builder.spawn_with(Shop::default().factory()).await.unwrap();
            owners(&workers).await;
            largest_shares.extend(routed(&workers.stats()).into_iter().max());
        }
        assert_eq!(largest_shares[0], largest_shares[1]);
        assert!(largest_shares[1] > largest_shares[2], "{largest_shares:?}");
    });
}

#[test]
fn a_pool_that_is_found_by_name_routes_by_the_computed_key() {
    in_virtual_time(|system| async move {
        let shop = Shop::default();
        let builder = pool(&system, 4).consistent_hash();
        let builder = builder.key_by(|message| message.argument::<u64>("number").copied());
        let workers = builder.spawn_with(shop.factory()).await.unwrap();
        let found = system.find::<Worker>("workers").unwrap();
        let owners = owners(&workers).await;
        for key in 0..KEYS {
            assert_eq!(found.work(key).await, Ok(owners[&key]));
            // An explicit key takes precedence.
            assert_eq!(workers.keyed(&0_u64).work(key).await, Ok(owners[&0]));
        }
        let no_key = AskError::NotSent(NotRouted::NoKey.into());
        assert_eq!(found.count().await, Err(no_key));

        assert!(!found.is_stopped());
        workers.stop();
        found.stopped().await;
        assert!(found.is_stopped());
    });
}

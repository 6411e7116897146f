//! Durable maps and logs in a running grain.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use akt::grain::TransactionError;
use akt::persistence::store::{ENTRY_PREFIX, LogSync, PageLimit, Record, RecordRange, Write};
use akt::persistence::{DurableLog, DurableMap};
use akt::testkit::TestKit;
use futures_util::future::BoxFuture;

use crate::durable::fixtures::*;

type Numbers = DurableLog<u64>;

type Action = Box<dyn for<'a> FnOnce(&'a mut Board) -> BoxFuture<'a, ()> + Send>;

#[grain(key = String, name = "Board", durable)]
#[derive(Default)]
struct Board {
    log: Numbers,
    archive: Numbers,
    texts: DurableLog<String>,
    map: DurableMap<String, String>,
    times: DurableMap<(SystemTime, u64), SystemTime>,
    #[transient(keep)]
    taken: Option<Numbers>,
    #[transient(keep)]
    trims_on_stop: bool,
}

#[handlers]
impl Board {
    #[handler]
    pub fn push(&mut self, item: u64) -> u64 {
        self.log.push(item)
    }

    /// Appends the successor of the last item, and then declines if asked to.
    #[handler]
    pub async fn count(&mut self, declines: bool) -> Result<u64, u64> {
        let last = self.log.range_rev(.., 1).await.pop();
        let next = last.map_or(0, |(_, item)| item + 1);
        self.log.push(next);
        if declines { Err(next) } else { Ok(next) }
    }

    /// Inserts the entry, or removes it if there is no value.
    #[handler]
    pub async fn set(&mut self, key: String, value: Option<String>) -> Result<u64, u64> {
        match value {
            Some(value) => drop(self.map.insert(key, value).await),
            None => drop(self.map.remove(&key).await),
        }
        Ok(self.map.len())
    }

    #[handler]
    pub fn count_later(&mut self, ctx: &mut Ctx<Self>) {
        ctx.reminder("count").once(secs(5), |me| me.count(false));
    }

    #[handler]
    pub async fn items(&self) -> Vec<u64> {
        let entries = self.log.range(.., usize::MAX).await;
        assert_eq!(entries.len() as u64, self.log.len());
        entries.into_iter().map(|(_, item)| item).collect()
    }

    #[handler]
    pub fn clear_and_decline(&mut self) -> Result<u64, u64> {
        self.log.clear();
        Err(self.log.push(99))
    }

    #[handler]
    pub fn delete(&self, ctx: &mut Ctx<Self>) {
        ctx.delete_state();
    }

    #[handler(local)]
    pub async fn act(&mut self, action: Action) {
        action(self).await;
    }

    #[on(stop)]
    async fn stop(&mut self) {
        if self.trims_on_stop {
            self.log.remove_range(.., 1).await;
        }
    }
}

fn act(
    board: &BoardRef,
    action: impl for<'a> FnOnce(&'a mut Board) -> BoxFuture<'a, ()> + Send + 'static,
) -> akt::actor::Ask<()> {
    let action: Action = Box::new(action);
    board.act(action).into_future()
}

/// Runs the block as a handler, in which the name refers to the state. The call is sent at once.
macro_rules! handle {
    ($board:ident, { $($body:tt)* }) => {
        act(&$board, move |$board| Box::pin(async move { $($body)* }))
    };
}

async fn open(store: &MemoryStore) -> (Node, BoardRef) {
    let node = overlapping(store.clone())
        .grain::<Board>()
        .start()
        .await
        .unwrap();
    let board = node.grain::<Board>("a".to_owned());
    (node, board)
}

/// Returns a board whose log has 0, 1 and 2 in the store, but not in its cache.
async fn with_three_items() -> (MemoryStore, Node, BoardRef) {
    let store = MemoryStore::new();
    let (node, board) = open(&store).await;
    for item in 0..3 {
        assert_eq!(board.push(item).await, Ok(item));
    }
    settle().await;
    (store, node, board)
}

/// Returns the entry records of the grain `a`.
pub async fn entry_records(store: &MemoryStore, kind: &str) -> Vec<Record> {
    let range = RecordRange {
        entity: entity(kind, "a"),
        start: vec![ENTRY_PREFIX].into(),
        end: vec![u8::MAX].into(),
        is_reversed: false,
        limit: PageLimit {
            count: 1 << 20,
            bytes: 1 << 30,
        },
    };
    store.range(range).await.unwrap().records
}

#[tokio::test(start_paused = true)]
async fn map_matches_a_plain_one_while_commits_are_in_flight() {
    let store = MemoryStore::new();
    let mut model = BTreeMap::<String, String>::new();
    let mut seed = 1_u64;
    let mut random_key = || {
        seed = seed * 48_271 % 0x7fff_ffff;
        (seed % 60).to_string()
    };
    let delay = Duration::from_millis(3);
    for fault in [Fault::SlowCommits(delay), Fault::Slow(delay)] {
        let (node, board) = open(&store).await;
        store.inject(fault);
        let mut calls = Vec::new();
        for round in 0..150_usize {
            let [added, removed, bound] = [random_key(), random_key(), random_key()];
            // The cache holds only a part of the map.
            let value = format!("{round:5000}");
            let replaced = model.insert(added.clone(), value.clone());
            let old = model.remove(&removed);
            let copy = |(key, value): (&String, &String)| (key.clone(), value.clone());
            let above: Vec<_> = model
                .range(bound.clone()..)
                .take(round % 7)
                .map(copy)
                .collect();
            let below: Vec<_> = model
                .range(..=bound.clone())
                .rev()
                .take(3)
                .map(copy)
                .collect();
            let len = model.len() as u64;
            calls.push(handle!(board, {
                let map = &mut board.map;
                assert_eq!(map.insert(added, value).await, replaced);
                assert_eq!(map.remove(&removed).await, old);
                assert!(!map.contains_key(removed.as_str()).await);
                assert_eq!(map.len(), len);
                let up = map.range(bound.clone().., round % 7);
                let down = map.range_rev(..=bound, 3);
                assert_eq!(futures_util::future::join(up, down).await, (above, below));
            }));
        }
        for result in join_all(calls).await {
            result.unwrap();
        }
        store.heal();
        node.shutdown().await;
        assert_eq!(entry_records(&store, "Board").await.len(), model.len());
    }
}

#[tokio::test(start_paused = true)]
async fn log_keeps_its_positions() {
    let (store, node, board) = with_three_items().await;
    handle!(board, {
        let log = &mut board.log;
        assert_eq!(log.remove(1).await, Some(1));
        assert_eq!(log.remove(1).await, None);
        assert_eq!(log.replace(1, 7).await, None);
        assert_eq!(log.replace(2, 7).await, Some(2));
        assert_eq!(log.get(3).await, None);
        assert_eq!(log.push(8), 3);
        assert_eq!(log.range_rev(..3, 5).await, [(2, 7), (0, 0)]);
        assert!(log.range(log.next_position()..2, 5).await.is_empty());
        board.trims_on_stop = true;
    })
    .await
    .unwrap();
    handle!(board, {
        assert_eq!(board.log.get(3).await, Some(8));
    })
    .await
    .unwrap();
    node.shutdown().await;

    let (_node, board) = open(&store).await;
    assert_eq!(board.items().await.unwrap(), [7, 8]);
    handle!(board, {
        board.log.clear();
    })
    .await
    .unwrap();
    assert_eq!(board.push(9).await, Ok(4));
    assert_eq!(board.items().await.unwrap(), [9]);
}

#[tokio::test(start_paused = true)]
async fn entries_follow_their_collection_and_are_deleted_with_it() {
    let (store, _node, board) = with_three_items().await;
    handle!(board, {
        board.archive = std::mem::take(&mut board.log);
        board.log = (0..2500).collect();
    })
    .await
    .unwrap();
    pass(30).await;
    assert_eq!(board.items().await.unwrap(), Vec::from_iter(0..2500_u64));
    handle!(board, {
        std::mem::swap(&mut board.log, &mut board.archive);
        board.archive = Numbers::default();
    })
    .await
    .unwrap();
    pass(30).await;
    assert_eq!(board.items().await.unwrap(), [0, 1, 2]);
    assert_eq!(entry_records(&store, "Board").await.len(), 3);

    board.delete().await.unwrap();
    assert_eq!(board.push(5).await, Ok(0));
    assert_eq!(board.items().await.unwrap(), [5]);
    pass(30).await;
    assert_eq!(entry_records(&store, "Board").await.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn taken_collection_ends_with_its_handler() {
    for puts_back in [false, true] {
        let (_store, _node, board) = with_three_items().await;
        handle!(board, {
            let taken = std::mem::take(&mut board.log);
            assert_eq!(taken.get(0).await, Some(0));
            board.taken = Some(taken);
        })
        .await
        .unwrap();
        let later = handle!(board, {
            let taken = board.taken.take().unwrap();
            if puts_back {
                board.log = taken;
            } else {
                taken.get(1).await;
            }
        });
        assert_eq!(kind(later.await), Rejected);
        assert!(board.items().await.unwrap().is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn read_waits_for_the_store_if_the_grain_has_memory() {
    let (store, _node, board) = with_three_items().await;
    let faulty = store.clone();
    let (resumed, has_resumed) = tokio::sync::oneshot::channel();
    let call = handle!(board, {
        board.log.push(3);
        faulty.inject(Fault::Down);
        resumed.send(board.log.get(0).await).unwrap();
    });
    assert_eq!(call.await, Err(AskError::Timeout));
    store.heal();
    assert_eq!(has_resumed.await, Ok(Some(0)));
    assert_eq!(board.items().await.unwrap(), [0, 1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn undecodable_entry_fails_its_readers_until_it_is_removed() {
    let (store, node, _) = with_three_items().await;
    node.shutdown().await;
    let mut record = entry_records(&store, "Board").await.pop().unwrap();
    record.data = b"\x01garbage".to_vec().into();
    let row = store
        .activate(vec![record.entity.clone()], LogSync::Awaited)
        .await
        .unwrap()
        .remove(0);
    let mut write = Write::new(record.entity.clone(), row.epoch, row.sequence);
    write.put.push(record);
    store.commit(vec![write]).await.unwrap();

    let (node, board) = open(&store).await;
    assert_eq!(kind(board.count(false).idempotency_key("k").await), Corrupt);
    let aborted = node.transaction(vec![board.count(false)]).await;
    assert!(matches!(aborted, Err(TransactionError::Aborted { .. })));
    let abandoned = handle!(board, {
        let _ = board.log.get(2).now_or_never();
        board.log.push(9);
    });
    assert_eq!(kind(abandoned.await), Corrupt);
    board.count_later().await.unwrap();
    pass(6).await;

    handle!(board, {
        assert_eq!(board.log.remove_range(2.., 9).await, 1);
    })
    .await
    .unwrap();
    assert_eq!(board.count(false).idempotency_key("k").await, Ok(2));
    pass(120).await;
    assert_eq!(board.items().await.unwrap(), [0, 1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn superseded_activation_reads_no_newer_entry() {
    let (store, _node, old) = with_three_items().await;
    let entry = entry_records(&store, "Board").await.remove(0);
    supersede(&store, entry.entity).await;
    assert_eq!(kind(old.items().await), Superseded);
    assert_eq!(old.items().await.unwrap(), [0, 1, 2]);

    let (_other, new) = open(&store).await;
    new.push(3).await.unwrap();
    assert_eq!(old.items().await.unwrap(), [0, 1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn changes_over_a_limit_are_rolled_back() {
    let (_store, _node, board) = with_three_items().await;
    for (key_bytes, value_bytes, count) in [(2000, 1, 1), (1, 300_000, 1), (1, 200_000, 25)] {
        let call = handle!(board, {
            board.log.clear();
            for number in 0..count {
                board
                    .map
                    .insert("k".repeat(key_bytes + number), "v".repeat(value_bytes))
                    .await;
            }
        });
        assert_eq!(kind(call.await), Rejected);
        assert_eq!(board.items().await.unwrap(), [0, 1, 2]);
    }
}

#[tokio::test(start_paused = true)]
async fn removals_do_not_depend_on_the_size_of_the_values() {
    let store = MemoryStore::new();
    let (_node, board) = open(&store).await;
    let key = |number: u64| format!("{number:03}");
    for number in 0..115 {
        let call = handle!(board, {
            board.texts.push("v".repeat(200_000));
            board.map.insert(key(number), "v".repeat(200_000)).await;
        });
        call.await.unwrap();
    }
    let read = handle!(board, {
        board.texts.range(..90, 1000).await;
    });
    assert_eq!(kind(read.await), Rejected);
    let removal = handle!(board, {
        board.map.insert(key(1), "uncommitted".into()).await;
        assert_eq!(board.texts.remove_range(..90, 1000).await, 90);
        assert_eq!(board.map.remove_range(..key(90), 1000).await, 90);
        assert_eq!(board.map.get(&key(1)).await, None);
        // Together, these values exceed the limit on a handler's changes.
        for number in 90..114 {
            assert!(board.texts.remove(number).await.is_some());
            assert!(board.map.remove(&key(number)).await.is_some());
        }
        assert_eq!([board.texts.len(), board.map.len()], [1, 1]);
    });
    removal.await.unwrap();
    assert_eq!(entry_records(&store, "Board").await.len(), 2);
}

#[tokio::test(start_paused = true)]
async fn transactions_share_commits_whatever_they_do_to_entries() {
    const COMMIT: Duration = Duration::from_millis(100);
    // Transaction `n` changes the entry `n % keys`, and removes it if `n % period` is 0.
    for (keys, period) in [(16, 99), (16, 1), (16, 2), (1, 2), (1, 3), (3, 2), (5, 3)] {
        let store = MemoryStore::new();
        let (node, board) = open(&store).await;
        let mut model = BTreeMap::new();
        for key in 0..16 {
            model.insert(key.to_string(), String::new());
            board
                .set(key.to_string(), Some(String::new()))
                .await
                .unwrap();
        }
        store.inject(Fault::SlowCommits(COMMIT));
        let began = tokio::time::Instant::now();
        let mut transactions = Vec::new();
        for n in 1..=16 {
            let key = (n % keys).to_string();
            let value = (n % period != 0).then(|| n.to_string());
            model.remove(&key);
            model.extend(value.clone().map(|value| (key.clone(), value)));
            let expected = model.len() as u64;
            let transaction = node.transaction(vec![board.set(key, value)]);
            transactions.push(async move {
                tokio::time::sleep(Duration::from_millis(n)).await;
                assert_eq!(transaction.await.unwrap(), [expected]);
            });
        }
        join_all(transactions).await;
        let time = began.elapsed();
        assert!(time < 3 * COMMIT, "{keys} keys, period {period}: {time:?}");

        store.heal();
        node.shutdown().await;
        assert_eq!(entry_records(&store, "Board").await.len(), model.len());
        let (_node, board) = open(&store).await;
        let compared = handle!(board, {
            assert_eq!(board.map.range(.., 99).await, Vec::from_iter(model));
        });
        compared.await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn transactions_see_earlier_entries_and_aborts_leave_none() {
    let (store, node, board) = with_three_items().await;
    assert!(
        node.transaction(vec![board.clear_and_decline()])
            .await
            .is_err()
    );
    store.inject(Fault::SlowCommits(Duration::from_millis(10)));
    let others: Vec<_> = (0..12)
        .map(|number| node.grain::<Board>(format!("b{number}")))
        .collect();
    let transactions = others.iter().enumerate().map(|(number, other)| {
        let calls = vec![board.count(number == 4), other.count(number == 8)];
        node.transaction(calls).into_future()
    });
    let results = join_all(transactions).await;
    assert_eq!(results.iter().filter(|result| result.is_ok()).count(), 10);
    store.heal();
    pass(30).await;
    assert_eq!(board.items().await.unwrap(), Vec::from_iter(0..13_u64));
    assert_eq!(entry_records(&store, "Board").await.len(), 13);
}

#[test]
fn test_kit_stores_entries() {
    TestKit::builder().grain::<Board>().run(async |kit| {
        let board = kit.grain::<Board>("a".to_owned());
        let time = SystemTime::UNIX_EPOCH + secs(5);
        handle!(board, {
            board.times = DurableMap::from_iter([((time, 1), time)]);
        })
        .await
        .unwrap();
        handle!(board, {
            assert_eq!(board.times.range(.., 9).await, [((time, 1), time)]);
        })
        .await
        .unwrap();
    });
}

#[tokio::test]
async fn collection_without_an_actor_works_in_memory() {
    let mut board = Board::default();
    board.push(4);
    assert_eq!(board.count(false).await, Ok(5));
    assert_eq!(board.items().await, [4, 5]);
}

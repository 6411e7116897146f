//! A grain with memory decides a transaction or a write however many of the store's replies are lost, and keeps that memory.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use akt::node::NodeBuilder;
use akt::persistence::StoreError;
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::persistence::store::{EntityId, LogSync, StoreFuture, Write, WriteOutcome};
use akt::wire::KeyBytes;
use akt_tests::wrapper::{Hooks, Wrapper};

use crate::durable::fixtures::*;

#[grain(key = u64, name = "lost.Meter", durable(events = Change))]
#[derive(Default)]
struct Meter {
    total: u64,
    #[transient(keep)]
    is_warm: bool,
}

#[handlers]
impl Meter {
    #[handler(transient)]
    pub fn warm_up(&mut self) {
        self.is_warm = true;
    }

    #[handler]
    pub fn add(&self, amount: u64, ctx: &mut Ctx<Self>) {
        ctx.emit(Change::Deposited(amount));
    }

    #[handler]
    pub fn view(&self) -> (u64, bool) {
        (self.total, self.is_warm)
    }

    #[on(event)]
    fn apply(&mut self, change: Change) {
        if let Change::Deposited(amount) = change {
            self.total += amount;
        }
    }
}

/// The operations that can change a row.
const WRITES: &[&str] = &["commit", "load", "activate"];

const READS_AND_WRITES: &[&str] = &["commit", "load", "activate", "read"];

/// What the network does from the next commit of a transaction on, which itself gets no reply.
#[derive(Debug, Clone, Copy)]
struct Loss {
    /// Otherwise, the commit is held until the test [delivers](Network::deliver_late) it.
    is_applied: bool,
    /// The number of further replies that are lost, and the operations to which they belong.
    replies: usize,
    operations: &'static [&'static str],
}

#[derive(Default)]
struct State {
    next: Option<Loss>,
    current: Option<Loss>,
    held: Vec<Vec<Write>>,
}

#[derive(Clone, Default)]
struct Network(Arc<Mutex<State>>);

impl Network {
    fn lose(&self, loss: Loss) {
        self.0.lock().unwrap().next = Some(loss);
    }

    fn heal(&self) {
        self.0.lock().unwrap().current = None;
    }

    /// Fails unless the store refuses the commit that was held.
    async fn deliver_late(&self, store: &MemoryStore) {
        let held = std::mem::take(&mut self.0.lock().unwrap().held);
        let refused = vec![WriteOutcome::Conflict; held.len()];
        assert_eq!(store.commit_transactions(held).await, Ok(refused));
    }
}

fn no_reply() -> StoreError {
    StoreError::new(OutcomeUnknown, "the reply was lost")
}

impl Hooks for Network {
    fn after(&self, operation: &'static str) -> Result<(), StoreError> {
        match &mut self.0.lock().unwrap().current {
            Some(loss) if loss.replies > 0 && loss.operations.contains(&operation) => {
                loss.replies -= 1;
                Err(no_reply())
            }
            _ => Ok(()),
        }
    }

    fn commit_transactions<'a>(
        &'a self,
        inner: &'a dyn Store,
        transactions: Vec<Vec<Write>>,
    ) -> StoreFuture<'a, Vec<WriteOutcome>> {
        Box::pin(async move {
            let next = self.0.lock().unwrap().next.take();
            let Some(loss) = next else {
                return inner.commit_transactions(transactions).await;
            };
            // Meanwhile, the next transaction can build on this one.
            tokio::time::sleep(Duration::from_millis(10)).await;
            if loss.is_applied {
                inner.commit_transactions(transactions).await?;
            } else {
                self.0.lock().unwrap().held = transactions;
            }
            self.0.lock().unwrap().current = Some(loss);
            Err(no_reply())
        })
    }
}

/// Two meters that each have a total of 1, and memory.
struct Site {
    store: MemoryStore,
    network: Network,
    encryption: Option<Encryption>,
    node: Node,
    meters: [MeterRef; 2],
}

fn with_meters(node: NodeBuilder, encryption: Option<&Encryption>) -> NodeBuilder {
    match encryption {
        Some(encryption) => node.encryption(encryption.clone()).grain::<Meter>(),
        None => node.grain::<Meter>(),
    }
}

impl Site {
    async fn open(is_encrypted: bool) -> Self {
        let store = MemoryStore::new();
        let network = Network::default();
        let encryption =
            is_encrypted.then(|| Encryption::new(MasterKey::new([1; 32]), MemoryKeyStore::new()));
        let node = overlapping(Wrapper::new(Arc::new(store.clone()), network.clone()));
        let node = with_meters(node, encryption.as_ref());
        let node = node.start().await.unwrap();
        let meters = [1, 2].map(|key| node.grain::<Meter>(key));
        for meter in &meters {
            meter.add(1).await.unwrap();
            meter.warm_up().await.unwrap();
        }
        Self {
            store,
            network,
            encryption,
            node,
            meters,
        }
    }

    /// Returns `false` if the transaction has certainly had no effect.
    async fn add_to_both(&self, amount: u64) -> bool {
        let calls = Vec::from_iter(self.meters.iter().map(|meter| meter.add(amount)));
        let result = self.node.transaction(calls).await;
        result.is_ok() || result.is_err_and(|error| error.may_have_committed())
    }

    /// Checks that both meters have their memory and `total`, and that their events can be continued and replayed.
    async fn audit(self, total: u64, case: &str) {
        self.network.deliver_late(&self.store).await;
        for meter in &self.meters {
            assert_eq!(meter.view().await, Ok((total, true)), "{case}");
            meter.add(1000).await.unwrap();
        }
        self.node.shutdown().await;

        let node = with_meters(overlapping(self.store), self.encryption.as_ref());
        let node = node.start().await.unwrap();
        for key in [1, 2] {
            let stored = node.grain::<Meter>(key).view().await;
            assert_eq!(stored, Ok((total + 1000, false)), "{case}");
        }
    }
}

fn first_meter() -> EntityId {
    let key = KeyBytes::of(&1_u64).unwrap().as_slice().to_vec();
    EntityId::new("lost.Meter", key)
}

fn losses() -> Vec<Loss> {
    let mut losses = Vec::new();
    for is_applied in [true, false] {
        for operations in [WRITES, READS_AND_WRITES] {
            losses.extend([0, 1, 2, 3, 20].map(|replies| Loss {
                is_applied,
                replies,
                operations,
            }));
        }
    }
    losses
}

#[tokio::test(start_paused = true)]
async fn memory_outlasts_any_number_of_lost_replies() {
    for is_encrypted in [false, true] {
        for loss in losses() {
            let case = format!("{loss:?}, encrypted: {is_encrypted}");
            let site = Site::open(is_encrypted).await;
            site.network.lose(loss);
            let may_have_committed = site.add_to_both(10).await;
            assert!(may_have_committed || !loss.is_applied, "{case}");
            pass(90).await;
            site.network.heal();
            site.audit(if loss.is_applied { 11 } else { 1 }, &case)
                .await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn memory_outlasts_one_such_transaction_after_another() {
    let site = Site::open(false).await;
    for (amount, is_applied) in [(10, false), (100, true), (10, false)] {
        site.network.lose(Loss {
            is_applied,
            replies: 2,
            operations: WRITES,
        });
        site.add_to_both(amount).await;
        pass(30).await;
        site.network.heal();
    }
    site.audit(101, "the second of three is applied").await;
}

#[tokio::test(start_paused = true)]
async fn transaction_that_builds_on_a_fenced_one_is_aborted() {
    for replies in [0, 2] {
        let site = Site::open(false).await;
        site.network.lose(Loss {
            is_applied: false,
            replies,
            operations: WRITES,
        });
        let second = async {
            tokio::time::sleep(Duration::from_millis(5)).await;
            site.add_to_both(100).await
        };
        let (_, may_have_committed) = tokio::join!(site.add_to_both(10), second);
        assert!(!may_have_committed, "{replies}");
        pass(30).await;
        site.network.heal();
        site.audit(1, &format!("{replies} replies")).await;
    }
}

#[tokio::test(start_paused = true)]
async fn grain_that_another_node_has_loaded_is_not_taken_back() {
    for is_applied in [true, false] {
        let site = Site::open(false).await;
        site.network.lose(Loss {
            is_applied,
            replies: usize::MAX,
            operations: &["read"],
        });
        site.add_to_both(10).await;
        let id = first_meter();
        let rival = site.store.activate(vec![id.clone()], LogSync::Awaited);
        let rival = rival.await.unwrap().remove(0);
        site.network.heal();
        pass(30).await;

        let row = site.store.read(&id).await.unwrap().unwrap();
        assert_eq!((row.epoch, row.sequence), (rival.epoch, rival.sequence));
        let total = if is_applied { 11 } else { 1 };
        assert_eq!(site.meters[0].view().await, Ok((total, false)));
        assert_eq!(site.meters[1].view().await, Ok((total, true)));
    }
}

#[tokio::test(start_paused = true)]
async fn repair_is_not_taken_for_the_commit() {
    for replies in [0, 3] {
        let site = Site::open(false).await;
        let row = site.store.read(&first_meter()).await.unwrap().unwrap();
        let mut repair = Write::new(first_meter(), row.epoch, row.sequence);
        repair.last_event = row.last_event;
        site.store.commit(vec![repair]).await.unwrap();

        site.network.lose(Loss {
            is_applied: true,
            replies,
            operations: WRITES,
        });
        site.add_to_both(10).await;
        pass(30).await;
        site.network.heal();
        assert_eq!(site.meters[0].view().await, Ok((1, false)), "{replies}");
        assert_eq!(site.meters[1].view().await, Ok((1, true)), "{replies}");
    }
}

#[tokio::test(start_paused = true)]
async fn repair_is_not_taken_for_an_ordinary_write() {
    for is_encrypted in [false, true] {
        for is_repaired in [false, true] {
            let site = Site::open(is_encrypted).await;
            let row = site.store.read(&first_meter()).await.unwrap().unwrap();
            if is_repaired {
                let mut repair = Write::new(first_meter(), row.epoch, row.sequence);
                repair.last_event = row.last_event;
                site.store.commit(vec![repair]).await.unwrap();
            }

            site.store.inject(Fault::LostAck);
            site.meters[0].add(10).idempotency_key("a").tell().unwrap();
            pass(1).await;
            site.store.heal();
            pass(30).await;
            let expected = if is_repaired { (1, false) } else { (11, true) };
            let view = site.meters[0].view().await;
            assert_eq!(view, Ok(expected), "encrypted: {is_encrypted}");
        }
    }
}

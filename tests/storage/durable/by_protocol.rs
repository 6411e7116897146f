//! Grains that are called through a protocol which names them, by programs without the grain's type.

use akt::grain::{CallError, TransactionError};
use akt::node::NodeBuilder;
use akt_tests::support::{Warnings, eventually};

use crate::durable::cluster::identity;
use crate::durable::fixtures::*;

#[protocol(name = "Ledger", grain(name = "Purse", key = u64, durable))]
pub trait Ledger {
    fn post(&self, amount: i64) -> Result<i64, String>;
}

/// `Purse` does not implement it.
#[protocol(name = "Audit", grain(name = "Purse", key = u64, durable))]
pub trait Audit {
    fn audit(&self);
}

#[grain(key = u64, name = "Purse", durable)]
#[derive(Default)]
struct Purse(i64);

#[handlers(Ledger)]
impl Purse {
    #[handler]
    pub fn post(&mut self, amount: i64) -> Result<i64, String> {
        if self.0 + amount < 0 {
            return Err("short".to_owned());
        }
        self.0 += amount;
        Ok(self.0)
    }
}

fn ledger(system: &ActorSystem, key: u64) -> LedgerRef {
    system.grain_as::<dyn Ledger>(key)
}

fn member(store: &MemoryStore, seed: Option<&Node>) -> NodeBuilder {
    let seeds = seed.map(|seed| seed.cluster().local_node().addr);
    let node = builder(store.clone()).listen("127.0.0.1:0");
    node.seeds(seeds).identity(identity())
}

/// Uses the grains `first` and `first + 1`, and reads them back with their own type on `host`.
async fn check_calls(caller: &ActorSystem, host: &Node, first: u64) {
    let from = ledger(caller, first);
    let to = ledger(caller, first + 1);
    let own_from = host.grain::<Purse>(first);
    let own_to = host.grain::<Purse>(first + 1);
    assert_eq!(from.path(), own_from.path());
    assert_eq!(from.post(10).await, Ok(10));
    assert_eq!(from.post(-11).await, Err(AskError::Handler("short".into())));

    // A key is the same key through either reference. A client has its own keys.
    let typed = |key| caller.grain::<Purse>(key);
    for _ in 0..2 {
        assert_eq!(from.post(5).idempotency_key("k").await, Ok(15));
    }
    assert_eq!(typed(first).post(5).idempotency_key("k").await, Ok(15));

    for _ in 0..2 {
        let transfer = caller.transaction((from.post(-3), to.post(3)));
        assert_eq!(transfer.idempotency_key("t").await, Ok((12, 3)));
    }
    let transfer = caller.transaction((typed(first).post(-3), typed(first + 1).post(3)));
    assert_eq!(transfer.idempotency_key("t").await, Ok((12, 3)));

    let overdrawn = caller.transaction((to.post(13), from.post(-13))).await;
    let error = CallError::Second("short".to_owned());
    assert_eq!(
        overdrawn,
        Err(TransactionError::Handler { index: 1, error })
    );
    assert_eq!(own_from.post(0).await, Ok(12));
    assert_eq!(own_to.post(0).await, Ok(3));
}

#[tokio::test(start_paused = true)]
async fn single_node_calls_its_own_grains() {
    let node = builder(MemoryStore::new()).grain::<Purse>();
    let node = node.start().await.unwrap();
    check_calls(node.system(), &node, 0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hosts_other_members_and_clients_call_alike() {
    let store = MemoryStore::new();
    let first = member(&store, None).grain::<Purse>().start().await.unwrap();
    let second = member(&store, Some(&first)).grain::<Purse>();
    let second = second.start().await.unwrap();
    let other = member(&store, Some(&first)).grain::<List>();
    let other = other.start().await.unwrap();
    let client = akt::Client::builder("durable")
        .contacts([first.cluster().local_node().addr])
        .identity(Identity::development_client("durable tests", "web").unwrap())
        .remote(|remote| remote.bind("127.0.0.1:0"));
    let client = client.start().await.unwrap();

    let callers = [second.system(), other.system(), client.system()];
    for (caller, key) in callers.iter().cycle().zip((0..36).step_by(2)) {
        check_calls(caller, &first, key).await;
    }
    assert!(first.grains().count() > 0 && second.grains().count() > 0);

    // A durable send, from a grain on the member that does not host the kind.
    let sent = run(&list(&other, "a"), |_, ctx| {
        let ledger = ctx.grain_as::<dyn Ledger>(100);
        ctx.send_durable_ignoring_refusal(ledger.post(7));
    });
    sent.await.unwrap();
    let recipient = client.grain_as::<dyn Ledger>(100);
    eventually("the durable send", async || {
        recipient.post(0).await == Ok(7)
    })
    .await;

    // A reference outlasts the host that it has used.
    let all: Vec<_> = (0..18).map(|key| ledger(other.system(), 2 * key)).collect();
    for ledger in &all {
        assert_eq!(ledger.post(0).await, Ok(12));
    }
    second.shutdown().await;
    for ledger in &all {
        assert_eq!(ledger.post(0).await, Ok(12));
    }
}

#[tokio::test(start_paused = true)]
async fn reference_from_before_the_start_reaches_a_hosted_grain() {
    let node = builder(MemoryStore::new())
        .system(|system| system.extension_with(|system| ledger(system, 1)));
    let node = node.grain::<Purse>().start().await.unwrap();
    let early = node.system().extension::<LedgerRef>().unwrap();
    assert_eq!(*early, node.grain_as::<dyn Ledger>(1));
    assert_eq!(early.post(5).idempotency_key("k").await, Ok(5));

    let other = node.grain::<Purse>(2);
    let transfer = node.transaction((early.post(-2), other.post(2)));
    assert_eq!(transfer.await, Ok((3, 2)));
}

#[tokio::test(start_paused = true)]
async fn protocol_that_the_grain_lacks_is_reported() {
    let warnings = Warnings::capture();
    let node = builder(MemoryStore::new()).grain::<Purse>();
    let node = node.start().await.unwrap();
    assert_eq!(node.grain_as::<dyn Ledger>(1).post(1).await, Ok(1));
    assert!(!warnings.take().contains("does not implement"));

    assert!(node.grain_as::<dyn Audit>(1).audit().await.is_err());
    assert!(warnings.take().contains("does not implement"));
}

macro_rules! implementer {
    ($name:ident, $attribute:meta) => {
        #[$attribute]
        #[derive(Default)]
        struct $name;

        #[handlers(Audit)]
        impl $name {
            #[handler]
            pub fn audit(&self) {}
        }
    };
}

implementer!(OtherKey, grain(key = i64, name = "Purse", durable));
implementer!(NotDurable, grain(key = u64, name = "Purse"));
implementer!(OtherKind, grain(key = i64, name = "Vault"));

#[tokio::test(start_paused = true)]
async fn host_refuses_only_the_named_kind_if_it_differs() {
    let node = || builder(MemoryStore::new());
    for (node, expected) in [
        (node().grain::<OtherKey>(), "`key` differs"),
        (node().grain::<NotDurable>(), "must be `durable`"),
    ] {
        let error = node.start().await.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }

    let node = node().grain::<OtherKind>().start().await.unwrap();
    assert_eq!(node.grain::<OtherKind>(1).audit().await, Ok(()));
    let unhosted = node.grain_as::<dyn Audit>(1).audit().await;
    let fault = akt::actor::SendFault::NoSuchGrainKind;
    assert_eq!(unhosted, Err(AskError::NotSent(fault)));
}

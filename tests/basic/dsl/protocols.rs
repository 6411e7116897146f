//! Remote calls through protocols, where the caller does not know the actor's type.

use akt::actor::Passivation;
use akt::remote::LookupError;
use akt::schema::SchemaLock;
use akt::testkit::{self, TestKit};
use akt_tests::ledger::{BankError, Exchange, Ledger, LedgerRef};
use akt_tests::nodes::three;

use super::*;

/// Not remote, so other nodes can call it only through its protocols.
#[actor(name = "dsl.Till")]
#[derive(Default)]
struct Till {
    balance: i64,
}

#[handlers(Ledger, Exchange)]
impl Till {
    /// The argument name differs from the protocol's.
    #[handler]
    pub fn post(&mut self, sum: i64) -> Result<u64, BankError> {
        let balance = self.balance + sum;
        let rest = u64::try_from(balance).map_err(|_| BankError::Short(balance.unsigned_abs()))?;
        self.balance = balance;
        Ok(rest)
    }

    /// For both protocols.
    #[handler]
    pub fn total(&self) -> u64 {
        self.balance.unsigned_abs()
    }

    #[handler]
    pub fn note(&mut self, line: String, times: u8) {
        self.balance += i64::from(times) * i64::try_from(line.len()).unwrap();
    }

    #[handler]
    pub async fn settle(
        &mut self,
        from: LedgerRef,
        to: LedgerRef,
        amount: i64,
    ) -> Result<u64, BankError> {
        let plain = |error| match error {
            AskError::Handler(error) => error,
            other => panic!("{other}"),
        };
        from.post(-amount).await.map_err(plain)?;
        self.balance += amount;
        to.post(amount).await.map_err(plain)
    }

    #[handler]
    pub fn same(&self, ledger: LedgerRef) -> LedgerRef {
        ledger
    }
}

/// Remote, but does not implement `Ledger`.
#[actor(remote, name = "dsl.Door")]
struct Door;

#[handlers]
impl Door {
    #[handler]
    pub fn open(&self) {}
}

async fn till(node: &Node, name: &str, balance: i64) -> Result<TillRef, SpawnError> {
    node.system.spawn(Till { balance }).name(name).await
}

#[tokio::test]
async fn an_actor_of_another_node_is_called_by_its_protocols() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let local = till(&there, "till", 1).await?;
    let remote = here.remote.clone();
    let addr = there.addr();
    // Spawning checks that the lookup future is `Send`.
    let (ledger, exchange) = tokio::spawn(async move {
        let ledger = soon(remote.lookup::<dyn Ledger>(addr, "till")).await?;
        let exchange = soon(remote.lookup::<dyn Exchange>(addr, "till")).await?;
        Ok::<_, LookupError>((ledger, exchange))
    })
    .await??;
    assert_eq!(soon(ledger.post(4)).await, Ok(5));
    ledger.note("four".to_owned(), 2).tell()?;
    assert_eq!(soon(ledger.total()).await, Ok(13));
    assert_eq!(soon(exchange.total()).await, Ok(13));
    let short = soon(ledger.post(-20)).await;
    assert_eq!(short, Err(AskError::Handler(BankError::Short(7))));
    assert_eq!(local.total().await, Ok(13));
    local.stop();
    local.stopped().await;
    assert!(soon(ledger.total()).await.unwrap_err().not_delivered());
    Ok(())
}

/// Shares a method with `Till`.
#[actor(remote)]
struct Spy;

#[handlers]
impl Spy {
    #[handler]
    pub fn total(&self) -> u64 {
        0
    }
}

/// Declares a reference with the wrong type.
#[protocol(remote, name = "bank.Exchange")]
trait Forged {
    fn same(&self, ledger: LedgerRef) -> SpyRef;
}

#[tokio::test]
async fn protocol_reference_exposes_only_its_methods() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    till(&there, "till", 1).await?;
    let ledger = soon(here.remote.lookup::<dyn Ledger>(there.addr(), "till")).await?;
    let forged = soon(here.remote.lookup::<dyn Forged>(there.addr(), "till")).await?;
    let spy = soon(forged.same(ledger.clone())).await?;
    let total = soon(spy.total()).await;
    assert!(matches!(total, Err(AskError::Decode(_))), "{total:?}");
    spy.stop();
    assert!(soon(spy.total()).await.is_err());
    assert_eq!(soon(ledger.total()).await, Ok(1));
    Ok(())
}

#[tokio::test]
async fn protocol_lookup_errors_name_the_problem() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    till(&there, "till", 1).await?;
    there.system.spawn(Door).name("door").await?;
    let door = soon(here.remote.lookup::<dyn Ledger>(there.addr(), "door")).await;
    let expected = LookupError::WrongProtocol {
        found: "dsl.Door".to_owned(),
        wanted: "dyn bank.Ledger".to_owned(),
    };
    assert_eq!(door, Err(expected));
    // Look up a non-remote actor through a protocol that it does not implement.
    let vault = soon(here.remote.lookup::<dyn Vault>(there.addr(), "till")).await;
    assert!(
        matches!(vault, Err(LookupError::NotRemote { .. })),
        "{vault:?}"
    );
    Ok(())
}

#[protocol(remote)]
trait Vault {
    fn open(&self);
}

/// Other releases of the crate with the protocol.
mod releases {
    use akt::prelude::*;

    /// Adds to the protocol and changes the types of one method.
    #[protocol(remote, name = "bank.Ledger")]
    pub trait Newer {
        fn post(&self, amount: String) -> u64;
        fn total(&self) -> u64;
        fn close(&self);
    }

    /// The version before `times` was added.
    #[protocol(remote, name = "dsl.Bell")]
    pub trait BellV1 {
        fn ring(&self, why: String) -> u32;
    }

    #[protocol(remote, name = "dsl.Bell")]
    pub trait Bell {
        fn ring(&self, #[default(3)] times: u32, why: &str) -> u32;
    }

    /// The version before the rename.
    #[protocol(remote, name = "dsl.Gong")]
    pub trait GongV1 {
        fn hit(&self) -> u32;
        fn rest(&self) -> u32;
    }

    /// One method has an alias for its old name, and the other keeps it as its wire name.
    #[protocol(remote, name = "dsl.Gong")]
    pub trait Gong {
        #[handler(alias = "hit")]
        fn strike(&self) -> u32;
        #[handler(name = "rest")]
        fn pause(&self) -> u32;
    }

    /// Has nothing in common with the original.
    #[protocol(remote, name = "bank.Ledger")]
    pub trait Other {
        fn balance(&self) -> u64;
    }
}

#[tokio::test]
async fn protocol_version_mismatch_is_detected_by_types() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    till(&there, "till", 1).await?;
    let newer = here
        .remote
        .lookup::<dyn releases::Newer>(there.addr(), "till");
    let newer = soon(newer).await?;
    assert_eq!(soon(newer.total()).await, Ok(1));
    let post = soon(newer.post("4".to_owned())).await;
    assert!(
        matches!(post, Err(AskError::Incompatible { .. })),
        "{post:?}"
    );
    let close = soon(newer.close()).await;
    assert!(
        matches!(
            close,
            Err(AskError::NotSent(
                akt::actor::SendFault::UnknownHandler { .. }
            ))
        ),
        "{close:?}"
    );
    let other = here
        .remote
        .lookup::<dyn releases::Other>(there.addr(), "till");
    let other = soon(other).await;
    assert!(
        matches!(other, Err(LookupError::Incompatible { .. })),
        "{other:?}"
    );
    Ok(())
}

#[actor]
struct Tower;

#[handlers(releases::Bell)]
impl Tower {
    #[handler]
    pub fn ring(&self, times: u32, _why: &str) -> u32 {
        times
    }
}

#[tokio::test]
async fn older_protocol_callers_get_argument_defaults() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there.system.spawn(Tower).name("tower").await?;
    let bell = here
        .remote
        .lookup::<dyn releases::BellV1>(there.addr(), "tower");
    assert_eq!(soon(soon(bell).await?.ring("noon".to_owned())).await, Ok(3));
    let bell = here
        .remote
        .lookup::<dyn releases::Bell>(there.addr(), "tower");
    assert_eq!(soon(soon(bell).await?.ring(12, "noon")).await, Ok(12));
    Ok(())
}

#[actor]
struct Temple;

#[handlers(releases::Gong)]
impl Temple {
    #[handler]
    pub fn strike(&self) -> u32 {
        1
    }

    #[handler]
    pub fn pause(&self) -> u32 {
        2
    }
}

#[actor]
struct OldTemple;

#[handlers(releases::GongV1)]
impl OldTemple {
    #[handler]
    pub fn hit(&self) -> u32 {
        3
    }

    #[handler]
    pub fn rest(&self) -> u32 {
        4
    }
}

#[tokio::test]
async fn protocol_methods_accept_aliases() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let before = node().await?;
    there.system.spawn(Temple).name("temple").await?;
    before.system.spawn(OldTemple).name("temple").await?;
    let old = here
        .remote
        .lookup::<dyn releases::GongV1>(there.addr(), "temple");
    let old = soon(old).await?;
    assert_eq!((soon(old.hit()).await?, soon(old.rest()).await?), (1, 2));
    let new = here
        .remote
        .lookup::<dyn releases::Gong>(before.addr(), "temple");
    let new = soon(new).await?;
    assert_eq!(
        (soon(new.strike()).await?, soon(new.pause()).await?),
        (3, 4)
    );
    Ok(())
}

#[tokio::test]
async fn protocol_references_are_serializable() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let third = node().await?;
    till(&there, "till", 0).await?;
    let clerk = soon(here.remote.lookup::<dyn Exchange>(there.addr(), "till")).await?;
    // Use a local actor that was never looked up, and one on a third node.
    let mine = here.system.spawn(Till { balance: 30 }).await?;
    till(&third, "theirs", 1).await?;
    let theirs = soon(here.remote.lookup::<dyn Ledger>(third.addr(), "theirs")).await?;
    let settled = clerk.settle(mine.narrow(), theirs.clone(), 20);
    assert_eq!(soon(settled).await, Ok(21));
    assert_eq!(mine.total().await, Ok(10));
    let settled = clerk.settle(mine.narrow(), theirs.clone(), 11);
    let short = AskError::Handler(BankError::Short(1));
    assert_eq!(soon(settled).await, Err(short));

    let back = soon(clerk.same(mine.narrow())).await?;
    assert_eq!(back, mine.narrow());
    assert!(back.is_local());
    assert_eq!(soon(back.post(1)).await, Ok(11));
    assert_eq!(soon(clerk.same(theirs.clone())).await?, theirs);
    Ok(())
}

/// A ledger grain with a numeric key.
#[grain(key = u64, name = "dsl.Page")]
#[derive(Default)]
struct Page(i64);

#[handlers(Ledger)]
impl Page {
    #[handler]
    pub fn post(&mut self, amount: i64) -> Result<u64, BankError> {
        self.0 += amount;
        Ok(self.0.unsigned_abs())
    }

    #[handler]
    pub fn total(&self) -> u64 {
        self.0.unsigned_abs()
    }

    #[handler]
    pub fn note(&mut self, _line: String, _times: u8) {}
}

#[test]
fn grain_is_callable_through_received_protocol_reference() {
    let nodes = three(|grains| grains.register::<Page>());
    let [here, there, _] = &nodes;
    there.run(async {
        let till = there.system.spawn(Till::default()).name("till");
        till.await.unwrap();
    });
    here.run(async {
        let clerk = here
            .remote
            .lookup::<dyn Exchange>(there.remote.local_addr(), "till");
        let clerk = clerk.await.unwrap();
        for key in 0..20 {
            let page = here.system.grain::<Page>(key);
            let next = here.system.grain::<Page>(key + 100);
            page.post(5).await.unwrap();
            let settled = clerk.settle(page.narrow(), next.narrow(), 3).await;
            assert_eq!(settled, Ok(3));
            assert_eq!((page.total().await, next.total().await), (Ok(2), Ok(3)));
            let back = clerk.same(page.narrow()).await.unwrap();
            assert_eq!(back, page.narrow());
            assert_eq!(back.total().await, Ok(2));
        }
    });
}

/// Implements only a local protocol.
#[actor]
struct Hermit;

#[protocol]
trait Prayer {
    fn pray(&self);
}

#[handlers(Prayer)]
impl Hermit {
    #[handler]
    pub fn pray(&self) {}
}

#[test]
fn actor_report_lists_remote_method_ids() {
    let till = akt::report::<Till>();
    let ledger = akt::report::<dyn Ledger>();
    assert!(till.is_remote && ledger.is_remote);
    assert!(ledger.type_name.ends_with("ledger::Ledger"), "{ledger}");
    let names: Vec<&str> = till
        .protocols
        .iter()
        .map(|protocol| protocol.name)
        .collect();
    assert_eq!(names, ["dyn bank.Ledger", "dyn bank.Exchange"]);
    assert_eq!(till.protocols[0].methods, ledger.methods);
    let lock = SchemaLock::new().protocol::<dyn Ledger>().text();
    for method in &ledger.methods {
        let id = method.id.0;
        let types = method.fingerprint;
        let line = format!("{} id {id:08x} types {types:08x}", method.name);
        assert!(lock.contains(&line), "{line} is not in\n{lock}");
        assert!(till.to_string().contains(&format!("id {id:08x}")), "{till}");
    }
    // It cannot be called remotely through its own type.
    assert!(till.methods.iter().all(|method| method.id.0 == 0));
    let hermit = akt::report::<Hermit>();
    assert!(
        !hermit.is_remote && hermit.to_string().contains("local"),
        "{hermit}"
    );
}

#[tokio::test]
async fn an_actor_is_found_by_its_protocols() -> TestResult {
    let system = ActorSystem::new("bank")?;
    system.spawn(Till { balance: 1 }).name("till").await?;
    system.spawn(Door).name("door").await?;
    let ledger = system.find::<dyn Ledger>("till").ok_or("no ledger")?;
    assert_eq!(ledger.post(1).await, Ok(2));
    assert!(system.find::<dyn Ledger>("door").is_none());
    assert!(system.find::<dyn Vault>("till").is_none());
    // This also works for a passivated actor.
    let rests = system.spawn_with(|| Till { balance: 7 }).name("rests");
    let rests = rests
        .passivate(Passivation::Messages(1))
        .reactivate()
        .await?;
    rests.post(1).await?;
    soon(async {
        while system.find_any("/user/rests").is_some() {
            tokio::task::yield_now().await;
        }
    })
    .await;
    let ledger = system.find::<dyn Ledger>("rests").ok_or("no ledger")?;
    assert_eq!(soon(ledger.total()).await, Ok(7));
    assert!(system.find::<dyn Vault>("rests").is_none());
    Ok(())
}

#[test]
fn a_protocol_is_mocked_without_an_actor() {
    testkit::run(async |kit| {
        let (ledger, mock) = kit.mock_named::<dyn Ledger>("ledger");
        let asked = ledger.post(5).into_future();
        let call = mock.expect(|ledger| ledger.post(0)).await;
        assert_eq!(call.argument::<i64>("amount"), &5);
        call.fail(BankError::Short(1));
        assert_eq!(asked.await, Err(AskError::Handler(BankError::Short(1))));
        mock.reply_with(
            |ledger| ledger.post(0),
            |call| Ok(call.get::<i64>("amount").unsigned_abs()),
        );
        let found = kit.system().find::<dyn Ledger>("ledger").unwrap();
        assert_eq!(found.post(-3).await, Ok(3));
        assert_eq!(found, ledger);
        // A protocol can be mocked without an actor type.
        let (exchange, mock) = kit.mock::<dyn Exchange>();
        mock.reply_with(|exchange| exchange.total(), |_| Ok(9));
        assert_eq!(exchange.total().await, Ok(9));
    });
}

#[tokio::test]
async fn a_mock_of_a_protocol_is_called_from_another_node() -> TestResult {
    let here = node().await?;
    let (sender, receiver) = tokio::sync::oneshot::channel();
    let there = std::thread::spawn(move || {
        let kit = TestKit::builder().real_time().expect_timeout(DEADLINE);
        kit.run(async |kit| {
            let remote = Remote::builder().bind("127.0.0.1:0");
            let remote = remote.identity(Identity::development("a phrase for tests").unwrap());
            let remote = remote.start(kit.system()).await.unwrap();
            let (_, mock) = kit.mock_named::<dyn Ledger>("ledger");
            sender.send(remote.local_addr()).unwrap();
            mock.expect(|ledger| ledger.total()).await.reply(8);
            // Flush the reply.
            remote.shutdown().await;
        });
    });
    let ledger = soon(here.remote.lookup::<dyn Ledger>(receiver.await?, "ledger")).await?;
    assert_eq!(soon(ledger.total()).await, Ok(8));
    there.join().map_err(|_| "the other node failed")?;
    Ok(())
}

#[test]
fn protocol_references_survive_forced_serialization() {
    TestKit::builder().always_serialize().run(async |kit| {
        let (exchange, mock) = kit.mock::<dyn Exchange>();
        let till = kit.spawn(Till { balance: 4 }).await.unwrap();
        mock.reply_with(
            |exchange| exchange.same(till.narrow()),
            |call| Ok(call.get::<LedgerRef>("ledger").clone()),
        );
        let back = exchange.same(till.narrow()).await.unwrap();
        assert_eq!(back, till.narrow());
        assert_eq!(back.total().await, Ok(4));
    });
}

#[test]
fn lock_records_protocol_schema() {
    let lines = |lock: SchemaLock| -> Vec<String> {
        lock.text().lines().skip(1).map(str::to_owned).collect()
    };
    let ours = lines(SchemaLock::new().protocol::<dyn Ledger>());
    let newer = lines(SchemaLock::new().protocol::<dyn releases::Newer>());
    assert_eq!(ours[0], "protocol bank.Ledger");
    assert_eq!(ours.len(), 4);
    let shared: Vec<&String> = ours.iter().filter(|line| newer.contains(line)).collect();
    assert_eq!(shared[0], &ours[0]);
    assert!(
        shared.len() == 2 && shared[1].starts_with("  total id "),
        "{shared:?}"
    );
}

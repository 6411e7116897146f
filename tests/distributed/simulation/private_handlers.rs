//! Handlers without `pub`: members can call them, and nothing outside the cluster can.

use std::time::SystemTime;

use akt::actor::{CallInfo, SendFault};
use akt::grain::TransactionError;
use akt::node::NodeBuilder;
use akt::pattern::router::Router;
use akt::persistence::MemoryStore;
use akt::prelude::*;
use akt::remote::{ActorKind, Spawnable};
use akt::testkit::sim::Simulation;
use akt::{Client, Node};
use akt_tests::support::{Warnings, soon};

use crate::simulation::seed;

const KEYS: u64 = 12;

#[grain(key = u64, name = "Till", durable)]
#[derive(Default)]
struct Till(u64);

#[handlers]
impl Till {
    /// A hook refuses a keyed call whose handler it cannot name.
    #[on(call)]
    fn check(&self, _call: &CallInfo) -> bool {
        true
    }

    #[handler(alias = "total")]
    pub fn ping(&self) -> u64 {
        0
    }

    #[handler]
    fn add(&mut self, amount: u64) -> u64 {
        self.0 += amount;
        self.0
    }

    #[handler]
    fn total(&self) -> u64 {
        self.0
    }

    #[handler]
    fn unserializable(&self, _at: Option<std::time::Instant>) {}

    #[handler]
    fn call_self(&mut self, ctx: &mut Ctx<Self>) {
        ctx.this().unserializable(None).tell().unwrap();
    }

    #[handler]
    fn add_later(&mut self, ctx: &mut Ctx<Self>) {
        let this = ctx.this();
        ctx.send_durable(this.add(1));
    }
}

#[actor(remote, name = "Clock")]
struct Clock;

impl Spawnable for Clock {
    type Args = ();
}

#[handlers]
impl Clock {
    #[handler]
    pub fn ping(&self) {}

    #[handler]
    fn echo(&self, time: SystemTime) -> SystemTime {
        time
    }

    #[handler(local)]
    pub fn local_only(&self) {}
}

/// Another version of the same types, in which the handlers are `pub`.
mod public {
    use std::time::SystemTime;

    use akt::prelude::*;

    #[grain(key = u64, name = "Till", durable)]
    #[derive(Default)]
    pub(super) struct Till(u64);

    #[handlers]
    impl Till {
        #[handler]
        pub fn ping(&self) -> u64 {
            0
        }

        #[handler]
        pub fn add(&self, amount: u64) -> u64 {
            self.0 + amount
        }
    }

    #[actor(remote, name = "Clock")]
    pub(super) struct Clock;

    #[handlers]
    impl Clock {
        #[handler]
        pub fn ping(&self) {}

        #[handler]
        pub fn echo(&self, time: SystemTime) -> SystemTime {
            time
        }
    }
}

fn hosting(node: NodeBuilder) -> NodeBuilder {
    node.grain::<Till>().actor(ActorKind::new(|(): &()| Clock))
}

#[test]
fn members_call_private_handlers_wherever_they_run() {
    let mut sim = Simulation::new(seed(), 3, |_, node| hosting(node));
    sim.start_all();
    sim.run_on(0, |node| async move {
        node.spawn_global::<Clock>(()).name("clock").await.unwrap();
    });
    for from in 0..3 {
        sim.run_on(from, move |node| async move {
            let before = 3 * from as u64;
            for key in 0..KEYS {
                let till = node.grain::<Till>(key);
                let other = node.grain::<Till>(KEYS + key);
                assert_eq!(till.add(1).await, Ok(before + 1));
                for _ in 0..2 {
                    let keyed = till.add(1).idempotency_key(from.to_string());
                    assert_eq!(keyed.await, Ok(before + 2));
                }
                let both = node.transaction((till.add(1), other.add(0)));
                assert_eq!(both.await, Ok((before + 3, 0)));
                assert_eq!(till.total().watch().recv().await, Some(Ok(before + 3)));
            }
            let clock = node.lookup_global::<Clock>("clock").await.unwrap();
            let time = SystemTime::UNIX_EPOCH;
            assert_eq!(clock.echo(time).await, Ok(time));
        });
    }
}

/// Calls the private handlers in every way, and expects the same fault each time.
macro_rules! assert_refused {
    ($client:expr, $addr:expr, $till:ty, $clock:ty, $read:ident($($argument:expr)?), $fault:expr) => {
        let refused = Some(AskError::NotSent($fault));
        for key in 0..KEYS {
            let till = $client.grain::<$till>(key);
            let other = $client.grain::<$till>((key + 1) % KEYS);
            assert_eq!(till.ping().await, Ok(0));
            assert_eq!(till.add(1).await.err(), refused);
            assert_eq!(till.add(1).idempotency_key("k").await.err(), refused);
            let mut view = till.$read($($argument)?).watch();
            assert_eq!(soon(view.recv()).await.unwrap().err(), refused);
            match $client.transaction((other.ping(), till.add(1))).await {
                Err(TransactionError::Aborted { fault, .. }) => assert_eq!(Some(fault), refused),
                other => panic!("{other:?}"),
            }
        }
        let named = $client.lookup_global::<$clock>("clock").await.unwrap();
        let remote = $client.remote().lookup::<$clock>($addr, "own").await.unwrap();
        let pool = $client.remote().lookup::<$clock>($addr, "pool").await.unwrap();
        for clock in [named, remote, pool] {
            assert_eq!(clock.echo(SystemTime::UNIX_EPOCH).await.err(), refused);
        }
    };
}

#[tokio::test]
async fn clients_cannot_call_private_handlers() {
    const PHRASE: &str = "private handlers";
    let store = MemoryStore::new();
    let member = || {
        let node = hosting(Node::builder("tills")).store(store.clone());
        node.listen("127.0.0.1:0")
            .identity(Identity::development(PHRASE).unwrap())
    };
    let first = member().start().await.unwrap();
    let addr = first.cluster().local_node().addr;
    first.spawn_global::<Clock>(()).name("clock").await.unwrap();
    first.system().spawn(Clock).name("own").await.unwrap();
    let pool = Router::<Clock>::pool(first.system()).name("pool").size(1);
    let _pool = pool.spawn_with(|| Clock).await.unwrap();
    let client = |identity| {
        let client = Client::builder("tills").contacts([addr]).identity(identity);
        client.remote(|remote| remote.bind("127.0.0.1:0")).start()
    };
    let outsider = client(Identity::development_client(PHRASE, "web").unwrap())
        .await
        .unwrap();
    let trusted = client(Identity::development(PHRASE).unwrap())
        .await
        .unwrap();
    // Until the clients learn of this member, the first one forwards their calls.
    let second = member().seeds([addr]).start().await.unwrap();
    for key in 0..KEYS {
        let till = second.grain::<Till>(key);
        assert_eq!(till.add(1).idempotency_key("k").await, Ok(1));
    }

    assert_refused!(
        outsider,
        addr,
        public::Till,
        public::Clock,
        add(1),
        SendFault::Unauthorized
    );
    for client in [&outsider, &trusted] {
        assert_refused!(client, addr, Till, Clock, total(), SendFault::LocalOnly);
    }
    for key in 0..KEYS {
        assert_eq!(first.grain::<Till>(key).total().await, Ok(1));
    }
}

#[tokio::test]
async fn one_node_reports_calls_that_cannot_leave_it() {
    let node = hosting(Node::builder("tills")).store(MemoryStore::new());
    let node = node.start().await.unwrap();
    let clock = node.spawn_global::<Clock>(()).name("clock").await.unwrap();
    let warnings = Warnings::capture();
    let till = node.grain::<Till>(1);
    till.call_self().await.unwrap();
    let stored = till.add_later().await.unwrap_err();
    assert!(stored.to_string().contains("must be `pub`"), "{stored}");
    assert!(!warnings.take().contains("on another node"));
    for _ in 0..2 {
        till.unserializable(None).await.unwrap();
        clock.local_only().await.unwrap();
    }
    let logged = warnings.take();
    assert_eq!(logged.matches("on another node").count(), 2, "{logged}");
    assert!(logged.contains("Till.unserializable") && logged.contains("Clock.local_only"));
}

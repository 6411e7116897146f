//! Calls from an upgraded node to hosts that lack a new argument, field or handler.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use akt::Node;
use akt::actor::SendFault;
use akt::grain::TransactionError;
use akt::pattern::delivery::Delivery;
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx};
use akt::testkit::sim::Simulation;

use crate::simulation::SECOND;

const KEYS: u64 = 18;

/// The placement of the keys depends on it, and each test needs some on both releases.
const SEED: u64 = 1;

#[message(name = "Totals")]
#[derive(Debug, Default, Clone, Copy, PartialEq)]
pub struct Totals {
    charges: u64,
    dry_runs: u64,
}

impl Totals {
    fn count(&mut self, is_dry_run: bool) {
        self.dry_runs += u64::from(is_dry_run);
        self.charges += u64::from(!is_dry_run);
    }
}

/// Declares a durable grain and another one, with what both releases have.
macro_rules! release {
    ({ $($handlers:tt)* } { $($durable:tt)* }) => {
        #[grain(key = u64, name = "Card", durable)]
        #[derive(Default)]
        pub struct Card {
            totals: Totals,
        }

        #[handlers]
        impl Card {
            /// With a hook, a host must name the handler of a keyed call before it opens the call.
            #[on(call)]
            fn check(&self, _call: &akt::actor::CallInfo) -> bool {
                true
            }

            #[handler(message)]
            pub fn take_memo(&mut self, _memo: Delivery<Memo>) {
                self.totals.count(false);
            }

            #[handler]
            pub fn totals(&self) -> Totals {
                self.totals
            }

            $($handlers)*
            $($durable)*
        }

        #[grain(key = u64, name = "Meter")]
        #[derive(Default)]
        pub struct Meter {
            totals: Totals,
        }

        #[handlers]
        impl Meter {
            $($handlers)*
        }
    };
}

mod old {
    use super::*;

    #[message(name = "Memo")]
    pub struct Memo {
        text: String,
    }

    release! {
        {
            #[handler]
            pub fn charge(&mut self, _amount: u64, _memo: Option<Memo>) -> Totals {
                self.totals.count(false);
                self.totals
            }
        } {}
    }
}

mod new {
    use super::*;

    #[message(name = "Memo")]
    #[derive(Clone)]
    pub struct Memo {
        text: String,
        #[default]
        dry_run: bool,
    }

    pub fn memo(dry_run: bool) -> Memo {
        Memo {
            text: "lunch".to_owned(),
            dry_run,
        }
    }

    release! {
        {
            #[handler]
            pub fn charge(
                &mut self,
                _amount: u64,
                memo: Option<Memo>,
                #[default(false)] dry_run: bool,
            ) -> Totals {
                self.totals.count(dry_run || memo.is_some_and(|memo| memo.dry_run));
                self.totals
            }
        } {
            #[handler]
            pub fn refund(&mut self) {}

            #[handler(message)]
            pub fn take_fee(&mut self, _fee: Delivery<u64>) {
                self.totals.count(false);
            }

            #[handler]
            pub fn charge_other(&mut self, to: u64, dry_run: bool, ctx: &mut Ctx<Self>) {
                let card = ctx.grain::<Self>(to);
                ctx.send_durable(card.charge(1, None, dry_run));
            }

            #[handler]
            pub fn remind(&mut self, dry_run: bool, ctx: &mut Ctx<Self>) {
                ctx.reminder("charge").once(60 * SECOND, |card| card.charge(1, None, dry_run));
            }
        }
    }
}

use new::{Card, Meter};

/// A dry run, made by each kind of step.
#[message]
enum Rehearsal {
    Durable(u64),
    InMemory(u64),
    Transaction(u64, u64),
}

impl Saga for Rehearsal {
    const NAME: &'static str = "Rehearsal";
    const ATTEMPTS: u32 = 2;
    type Output = Totals;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<Totals, String> {
        Ok(match self {
            Self::Durable(key) => {
                let card = ctx.grain::<Card>(key);
                ctx.call(card.charge(1, None, true)).await
            }
            Self::InMemory(key) => {
                let meter = ctx.grain::<Meter>(key);
                ctx.call(meter.charge(1, None, true)).await
            }
            Self::Transaction(first, second) => {
                let first = ctx.grain::<Card>(first);
                let second = ctx.grain::<Card>(second);
                let calls = (first.totals(), second.charge(1, None, true));
                ctx.transaction(calls)
                    .await
                    .map_err(|error| error.to_string())?
                    .1
            }
        })
    }
}

/// Three nodes, of which the first runs the new release.
struct Deploy {
    sim: Simulation,
    upgraded: Arc<AtomicUsize>,
    /// The keys whose cards are on the first node, and those on the others.
    on_new: Vec<u64>,
    on_old: Vec<u64>,
    /// A dry run is asked for by a field of an argument, instead of by an argument.
    is_nested: bool,
}

impl Deploy {
    fn start() -> Self {
        let upgraded = Arc::new(AtomicUsize::new(1));
        let count = Arc::clone(&upgraded);
        let mut sim = Simulation::new(SEED, 3, move |index, node| {
            if index >= count.load(Ordering::Relaxed) {
                return node.grain::<old::Card>().grain::<old::Meter>();
            }
            let node = node.grain::<Card>().grain::<Meter>();
            node.saga::<Rehearsal>()
        });
        sim.start_all();
        let mut deploy = Self {
            sim,
            upgraded,
            on_new: Vec::new(),
            on_old: Vec::new(),
            is_nested: false,
        };
        deploy.sim.run_for(5 * SECOND);
        for key in 0..KEYS {
            match deploy.run(move |node| async move { node.grain::<Card>(key).refund().await }) {
                Ok(()) => deploy.on_new.push(key),
                Err(_) => deploy.on_old.push(key),
            }
        }
        assert!(
            deploy.on_new.len() >= 2 && deploy.on_old.len() >= 6,
            "{:?}",
            deploy.on_new
        );
        deploy
    }

    fn run<F: Future<Output: Send + 'static> + Send>(
        &mut self,
        work: impl FnOnce(Node) -> F + Send + 'static,
    ) -> F::Output {
        self.sim.run_on(0, work)
    }

    fn finish(&mut self) {
        for node in 1..3 {
            self.sim.shutdown(node);
            self.upgraded.store(node + 1, Ordering::Relaxed);
            self.sim.start_all();
        }
        self.sim.run_for(5 * SECOND);
    }

    fn totals(&mut self, key: u64) -> Totals {
        self.run(move |node| async move { node.grain::<Card>(key).totals().await.unwrap() })
    }

    fn call(&mut self, way: Way, key: u64, dry_run: bool) -> Result<(), AskError> {
        let near = self.on_new[0];
        let far = self.on_old[0];
        let is_nested = self.is_nested;
        self.run(move |node| way.charge(node, key, Partners { near, far }, dry_run, is_nested))
    }
}

/// The other cards of transactions. The first is on the new release, and the second on the old one.
struct Partners {
    near: u64,
    far: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Way {
    Ask,
    Tell,
    Keyed,
    TransactionWithNewHost,
    TransactionWithOldHost,
}

impl Way {
    const ALL: [Self; 5] = [
        Self::Ask,
        Self::Tell,
        Self::Keyed,
        Self::TransactionWithNewHost,
        Self::TransactionWithOldHost,
    ];

    async fn charge(
        self,
        node: Node,
        key: u64,
        partners: Partners,
        dry_run: bool,
        is_nested: bool,
    ) -> Result<(), AskError> {
        let card = node.grain::<Card>(key);
        let call = card.charge(
            1,
            is_nested.then(|| new::memo(dry_run)),
            dry_run && !is_nested,
        );
        let partner = match self {
            Self::Ask => return call.await.map(drop),
            Self::Tell => return call.tell().map_err(|error| error.fault().clone().into()),
            Self::Keyed => return call.idempotency_key(dry_run.to_string()).await.map(drop),
            Self::TransactionWithNewHost => node.grain::<Card>(partners.near),
            Self::TransactionWithOldHost => node.grain::<Card>(partners.far),
        };
        let transaction = node.transaction((partner.totals(), call));
        match transaction
            .idempotency_key(format!("{self:?} {dry_run}"))
            .await
        {
            Ok(_) => Ok(()),
            Err(TransactionError::Aborted {
                index: Some(1),
                fault,
            }) => Err(fault),
            Err(other) => panic!("{other:?}"),
        }
    }
}

fn totals(charges: u64, dry_runs: u64) -> Totals {
    Totals { charges, dry_runs }
}

#[track_caller]
fn assert_unknown_argument(result: &Result<(), AskError>, case: &str) {
    let Err(error @ AskError::NotSent(SendFault::UnknownArgument(reason))) = result else {
        panic!("{case}: {result:?}");
    };
    assert!(error.is_transient() && error.not_delivered(), "{case}");
    assert!(reason.contains("`dry_run`"), "{case}: {reason}");
}

#[test]
fn call_that_sets_an_unknown_argument_is_refused_until_the_deploy_ends() {
    check_refusals(Deploy::start());
}

#[test]
fn call_that_sets_an_unknown_field_is_refused_until_the_deploy_ends() {
    check_refusals(Deploy {
        is_nested: true,
        ..Deploy::start()
    });
}

fn check_refusals(mut deploy: Deploy) {
    let key = deploy.on_old[1];
    let ways = Way::ALL.len() as u64;
    for way in Way::ALL {
        let case = format!("{way:?}");
        let result = deploy.call(way, key, true);
        // The host refuses the tell, which is a dead letter there.
        if way != Way::Tell {
            assert_unknown_argument(&result, &case);
        }
        assert_eq!(deploy.call(way, key, false), Ok(()), "{case}");
    }
    assert_eq!(deploy.totals(key), totals(ways, 0));
    assert_eq!(deploy.call(Way::Ask, deploy.on_new[1], true), Ok(()));

    // The retries use the same idempotency keys.
    deploy.finish();
    for way in Way::ALL {
        assert_eq!(deploy.call(way, key, true), Ok(()), "{way:?}");
    }
    assert_eq!(deploy.totals(key), totals(ways, ways));
}

#[test]
fn host_accepts_an_optional_argument_that_it_knows() {
    let mut deploy = Deploy::start();
    let key = deploy.on_old[0];
    deploy.run(move |node| async move {
        let card = node.grain::<Card>(key);
        let charge = || card.charge(1, Some(new::memo(false)), false);
        assert_eq!(charge().await, Ok(totals(1, 0)));
        assert_eq!(charge().idempotency_key("k").await, Ok(totals(2, 0)));
    });
}

#[test]
fn stored_calls_wait_for_an_upgraded_host() {
    let mut deploy = Deploy::start();
    let [sender, partner, ..] = deploy.on_new[..] else {
        unreachable!()
    };
    let [sent, sent_default, stepped, in_transaction, ..] = deploy.on_old[..] else {
        unreachable!()
    };
    let meters = (0..6).map(|key| (format!("meter {key}"), Rehearsal::InMemory(key)));
    let mut sagas = BTreeMap::from_iter(meters);
    sagas.insert("step".to_owned(), Rehearsal::Durable(stepped));
    let transaction = Rehearsal::Transaction(partner, in_transaction);
    sagas.insert("transaction".to_owned(), transaction);
    let ids: Vec<_> = sagas.keys().cloned().collect();
    deploy.run(move |node| async move {
        let card = node.grain::<Card>(sender);
        card.charge_other(sent, true).await.unwrap();
        card.charge_other(sent_default, false).await.unwrap();
        for (id, input) in sagas {
            node.saga::<Rehearsal>(id).start(input).await.unwrap();
        }
    });

    // A step's own retries would have ended by now.
    deploy.sim.set_step(SECOND / 50);
    deploy.sim.run_for(10 * SECOND);
    for key in [sent, stepped, in_transaction] {
        assert_eq!(deploy.totals(key), totals(0, 0));
    }
    assert_eq!(deploy.totals(sent_default), totals(1, 0));

    deploy.finish();
    deploy.sim.run_for(70 * SECOND);
    for id in ids {
        let saga = id.clone();
        let result = deploy.run(|node| async move { node.saga::<Rehearsal>(saga).result().await });
        assert_eq!(result, Ok(totals(0, 1)), "{id}");
    }
    assert_eq!(deploy.totals(sent), totals(0, 1));
}

#[test]
fn reminder_waits_while_its_grain_is_on_the_old_release() {
    let mut deploy = Deploy::start();
    let [rehearsed, charged, ..] = deploy.on_new[..] else {
        unreachable!()
    };
    deploy.run(move |node| async move {
        node.grain::<Card>(rehearsed).remind(true).await.unwrap();
        node.grain::<Card>(charged).remind(false).await.unwrap();
    });
    let on_old_release = |deploy: &mut Deploy, key| {
        let read = move |node: Node| async move { node.grain::<old::Card>(key).totals().await };
        deploy.sim.run_on(1, read).unwrap()
    };

    deploy.sim.shutdown(0);
    deploy.sim.set_step(SECOND / 50);
    deploy.sim.run_for(70 * SECOND);
    assert_eq!(on_old_release(&mut deploy, rehearsed), totals(0, 0));
    assert_eq!(on_old_release(&mut deploy, charged), totals(1, 0));

    deploy.sim.start_all();
    deploy.finish();
    deploy.sim.run_for(70 * SECOND);
    assert_eq!(deploy.totals(rehearsed), totals(0, 1));
}

#[test]
fn call_to_a_new_handler_is_transient() {
    let mut deploy = Deploy::start();
    let near = deploy.on_new[0];
    let far = deploy.on_old[0];
    deploy.run(move |node| async move {
        let near = node.grain::<Card>(near);
        let far = node.grain::<Card>(far);
        let transaction = node.transaction((near.refund(), far.refund())).await;
        let Err(TransactionError::Aborted { fault, .. }) = transaction else {
            panic!("{transaction:?}");
        };
        let plain = far.refund().await.unwrap_err();
        let keyed = far.refund().idempotency_key("k").await.unwrap_err();
        for error in [plain, keyed, fault] {
            assert!(
                matches!(
                    error,
                    AskError::NotSent(akt::actor::SendFault::UnknownHandler { .. })
                ),
                "{error:?}"
            );
            assert!(error.is_transient() && error.not_delivered(), "{error}");
        }

        // No deploy ends this refusal.
        let meter = node.grain::<Meter>(0);
        let keyed = meter.charge(1, None, false).idempotency_key("k").await;
        assert!(!keyed.unwrap_err().is_transient());
    });
    deploy.finish();
    let retry = move |node: Node| async move {
        node.grain::<Card>(far).refund().idempotency_key("k").await
    };
    assert_eq!(deploy.run(retry), Ok(()));
}

#[test]
fn delivery_to_a_new_handler_waits_for_the_deploy() {
    let mut deploy = Deploy::start();
    let key = deploy.on_old[0];
    let producer = deploy.run(move |node| async move {
        let card = node.grain::<Card>(key);
        let producer = Delivery::<u64>::to(&card).attempts(1);
        let producer = producer.start(node.system()).await.unwrap();
        producer.send(1_u64).await.unwrap();
        producer
    });
    deploy.sim.run_for(5 * SECOND);

    deploy.finish();
    let flushed = deploy.run(move |_| async move { producer.flush().await });
    assert_eq!(flushed, Ok(()));
    assert_eq!(deploy.totals(key).charges, 1);
}

#[test]
fn delivery_waits_for_the_deploy_only_if_it_sets_an_unknown_field() {
    let mut deploy = Deploy::start();
    let key = deploy.on_old[0];
    let producer = deploy.run(move |node| async move {
        let card = node.grain::<Card>(key);
        let producer = Delivery::<new::Memo>::to(&card).attempts(1);
        let producer = producer.start(node.system()).await.unwrap();
        producer.send(new::memo(false)).await.unwrap();
        producer.send(new::memo(true)).await.unwrap();
        producer
    });
    deploy.sim.run_for(5 * SECOND);
    assert_eq!(deploy.totals(key).charges, 1);

    deploy.finish();
    let flushed = deploy.run(move |_| async move { producer.flush().await });
    assert_eq!(flushed, Ok(()));
    assert_eq!(deploy.totals(key).charges, 2);
}

/// Declares a grain whose arguments have codecs. `$field` is what the two releases' `Options` differ in.
macro_rules! coded_release {
    ($release:ident, [$($option:tt)*], $($field:tt)*) => {
        mod $release {
            use super::*;

            #[message(name = "Options", codec = json $($option)*)]
            #[derive(serde::Serialize, serde::Deserialize, Default, Clone, PartialEq)]
            #[serde(default)]
            pub struct Options {
                pub tags: std::collections::HashMap<String, u64>,
                $($field)*
            }

            #[derive(serde::Serialize, serde::Deserialize, Default, Clone, PartialEq)]
            #[serde(default)]
            pub struct Line {
                pub sku: u64,
                $($field)*
            }

            #[message(name = "Basket" $($option)*)]
            #[derive(Default)]
            pub struct Basket {
                #[message(codec = cbor)]
                pub lines: Vec<Line>,
            }

            #[grain(key = u64, name = "Till", durable)]
            #[derive(Default)]
            pub struct Till;

            #[handlers]
            impl Till {
                #[handler]
                pub fn charge(&mut self, _options: Options, _basket: Basket) {}
            }
        }
    };
}

coded_release!(with_field, [], pub dry_run: bool,);
coded_release!(without_field, [],);
coded_release!(with_alias, [], #[serde(alias = "dry_run")] pub is_rehearsal: bool,);
coded_release!(dropping_field, [, drop_fields("dry_run")],);

#[test]
fn call_that_sets_an_unknown_field_in_a_codec_is_refused() {
    use with_field::{Basket, Line, Options, Till};

    type Register = fn(akt::node::NodeBuilder) -> akt::node::NodeBuilder;
    let hosts: [(Register, bool); 4] = [
        (|node| node.grain::<without_field::Till>(), true),
        (|node| node.grain::<Till>(), false),
        (|node| node.grain::<with_alias::Till>(), false),
        (|node| node.grain::<dropping_field::Till>(), false),
    ];
    for (release, (register, lacks_field)) in hosts.into_iter().enumerate() {
        let mut sim = Simulation::new(SEED, 2, move |index, node| match index {
            0 => node,
            _ => register(node),
        });
        sim.start_all();
        sim.run_for(5 * SECOND);
        sim.run_on(0, move |node| async move {
            for (in_json, in_cbor) in [(false, false), (true, false), (false, true)] {
                let till = node.grain::<Till>(1);
                let call = || {
                    let tags = (0..9).map(|tag| (tag.to_string(), tag)).collect();
                    let line = |dry_run| Line { sku: 7, dry_run };
                    let lines = vec![line(false), line(in_cbor)];
                    till.charge(
                        Options {
                            tags,
                            dry_run: in_json,
                        },
                        Basket { lines },
                    )
                };
                let case = format!("release {release}, json {in_json}, cbor {in_cbor}");
                for result in [call().await, call().idempotency_key(&case).await] {
                    if lacks_field && (in_json || in_cbor) {
                        assert_unknown_argument(&result, &case);
                    } else {
                        assert_eq!(result, Ok(()), "{case}");
                    }
                }
            }
        });
    }
}

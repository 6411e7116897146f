//! Runs random histories through two releases of one program, and compares them with a plain model.

use std::collections::{BTreeMap, HashMap};
use std::time::{Duration, UNIX_EPOCH};

use akt::persistence::StoreSource;
use akt_tests::support::Seeded;

use crate::durable::fixtures::*;

const SHOPS: u64 = 3;
const STEPS: u64 = 250;

/// Longer than a reminder's delay. All other time in a run adds up to less.
const OUTAGE: u64 = 2 * 3600;

/// What both releases store.
#[message]
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Books {
    charged: u64,
    /// By sender, in the order of arrival.
    received: BTreeMap<u64, Vec<u64>>,
    refunded: u64,
    rung: Vec<u64>,
    /// Counts the sends that panic in the first release.
    fragile: u64,
}

#[message]
pub struct Sold(u64);

macro_rules! release {
    ($module:ident, $is_second:literal, #[$handler:meta] fn $charge:ident, { $($field:tt)* }) => {
        mod $module {
            use super::*;

            #[grain(key = u64, name = "Shop", durable)]
            #[derive(Default)]
            pub struct Shop {
                books: Books,
                $($field)* points: u64,
            }

            #[handlers]
            impl Shop {
                #[$handler]
                pub fn $charge(&mut self, amount: u64, ctx: &mut Ctx<Self>) -> u64 {
                    self.books.charged += amount;
                    self.points += u64::from($is_second);
                    ctx.send_durable(ctx.grain::<Ledger>(0).sell(amount));
                    self.books.charged
                }

                #[handler]
                pub fn crash(&mut self, to: u64, ctx: &mut Ctx<Self>) {
                    self.books.charged += 1;
                    self.send(to, 0, ctx);
                    panic!("planned");
                }

                #[handler]
                pub fn send(&mut self, to: u64, item: u64, ctx: &mut Ctx<Self>) {
                    let to = ctx.grain::<Shop>(to);
                    ctx.send_durable_or(to.receive(*ctx.key(), item), |me| me.refund(item));
                }

                #[handler]
                pub fn receive(&mut self, from: u64, item: u64) -> Result<(), String> {
                    self.books.received.entry(from).or_default().push(item);
                    if is_refused(item) { Err("refused".into()) } else { Ok(()) }
                }

                #[handler]
                pub fn refund(&mut self, item: u64) {
                    self.books.refunded += item;
                }

                #[handler]
                pub fn send_fragile(&mut self, to: u64, ctx: &mut Ctx<Self>) {
                    ctx.send_durable(ctx.grain::<Shop>(to).fragile());
                }

                #[handler]
                pub fn fragile(&mut self) {
                    self.books.fragile += 1;
                    assert!(std::hint::black_box($is_second), "planned");
                }

                #[handler]
                pub fn remind(&mut self, name: u64, due: Option<u64>, ctx: &mut Ctx<Self>) {
                    match due.map(|due| UNIX_EPOCH + secs(due)) {
                        Some(due) => ctx.reminder(&name.to_string()).at(due, |me| me.ring(name)),
                        None => ctx.cancel_reminder(&name.to_string()),
                    }
                }

                #[handler]
                pub fn ring(&mut self, name: u64) {
                    self.books.rung.push(name);
                }

                #[handler]
                pub fn read(&self) -> (Books, u64) {
                    (self.books.clone(), self.points)
                }
            }

            #[grain(key = u64, name = "Ledger", durable(events = Sold, snapshot_every = 5))]
            #[derive(Default)]
            pub struct Ledger {
                total: u64,
                $($field)* sales: u64,
            }

            #[handlers]
            impl Ledger {
                #[handler]
                pub fn sell(&self, amount: u64, ctx: &mut Ctx<Self>) {
                    ctx.emit(Sold(amount));
                }

                #[handler]
                pub fn read(&self) -> (u64, u64) {
                    (self.total, self.sales)
                }

                #[on(event)]
                fn apply(&mut self, event: Sold) {
                    self.total += event.0;
                    self.sales += 1;
                }
            }

            pub async fn start(builder: akt::node::NodeBuilder) -> Node {
                builder.grain::<Shop>().grain::<Ledger>().start().await.unwrap()
            }

            /// Makes one attempt at a call, and returns its reply.
            pub async fn call(node: &Node, call: &Request) -> Result<u64, AskError> {
                let shop = node.grain::<Shop>(call.shop);
                let key = call.key.to_string();
                match call.action {
                    Action::Charge { amount } => {
                        return shop.$charge(amount).idempotency_key(key).await;
                    }
                    Action::Crash { to } => shop.crash(to).idempotency_key(key).await?,
                    Action::Send { to } => shop.send(to, call.key).idempotency_key(key).await?,
                    Action::SendFragile { to } => shop.send_fragile(to).idempotency_key(key).await?,
                    Action::Remind { name, due } => shop.remind(name, due).idempotency_key(key).await?,
                }
                Ok(0)
            }

            pub async fn observe(node: &Node) -> Option<Observed> {
                let mut observed = Observed::default();
                for key in 0..SHOPS {
                    let (books, points) = node.grain::<Shop>(key).read().await.ok()?;
                    observed.books.push(books);
                    observed.points.push(points);
                }
                let (total, sales) = node.grain::<Ledger>(0).read().await.ok()?;
                observed.total = total;
                observed.sales = sales;
                Some(observed)
            }
        }
    };
}

// The second release renames a handler, and stores two more fields.
release!(first, false, #[handler] fn charge, { #[transient] });
release!(second, true, #[handler(alias = "charge")] fn debit, { #[default] });

fn is_refused(item: u64) -> bool {
    item.is_multiple_of(3)
}

#[derive(Debug, Clone)]
pub struct Request {
    shop: u64,
    key: u64,
    action: Action,
}

#[derive(Debug, Clone, Copy)]
enum Action {
    Charge { amount: u64 },
    Crash { to: u64 },
    Send { to: u64 },
    SendFragile { to: u64 },
    Remind { name: u64, due: Option<u64> },
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Observed {
    books: Vec<Books>,
    points: Vec<u64>,
    total: u64,
    sales: u64,
}

impl Observed {
    /// Leaves out what the first release does not store, and what may still be postponed.
    fn comparable(mut self, is_second: bool, is_final: bool) -> Self {
        if !is_second {
            self.points.clear();
            self.sales = 0;
        }
        if !is_final {
            self.books.iter_mut().for_each(|books| books.fragile = 0);
        }
        self
    }
}

struct Handled {
    key: u64,
    reply: u64,
}

#[derive(Default)]
struct Model {
    expected: Observed,
    /// By shop, oldest first.
    handled: HashMap<u64, Vec<Handled>>,
    /// The due time of each reminder, by shop and name.
    reminders: BTreeMap<(u64, u64), u64>,
    outages: u64,
    is_second: bool,
}

impl Model {
    fn call(&mut self, call: &Request) -> Option<u64> {
        let handled = self.handled.entry(call.shop).or_default();
        if let Some(earlier) = handled.iter().find(|earlier| earlier.key == call.key) {
            return Some(earlier.reply);
        }
        let books = &mut self.expected.books;
        let shop = call.shop as usize;
        let mut reply = 0;
        match call.action {
            Action::Charge { amount } => {
                books[shop].charged += amount;
                reply = books[shop].charged;
                self.expected.points[shop] += u64::from(self.is_second);
                self.expected.total += amount;
                self.expected.sales += 1;
            }
            Action::Crash { .. } => return None,
            // The recipient's error discards its change.
            Action::Send { .. } if is_refused(call.key) => books[shop].refunded += call.key,
            Action::Send { to } => {
                let received = books[to as usize].received.entry(call.shop);
                received.or_default().push(call.key);
            }
            Action::SendFragile { to } => books[to as usize].fragile += 1,
            Action::Remind {
                name,
                due: Some(due),
            } => drop(self.reminders.insert((call.shop, name), due)),
            Action::Remind { name, due: None } => drop(self.reminders.remove(&(call.shop, name))),
        }
        handled.push(Handled {
            key: call.key,
            reply,
        });
        Some(reply)
    }

    fn outage(&mut self) {
        self.outages += 1;
        let mut due = Vec::from_iter(std::mem::take(&mut self.reminders));
        due.sort_by_key(|(_, due)| *due);
        for ((shop, name), _) in due {
            self.expected.books[shop as usize].rung.push(name);
        }
    }
}

struct Run {
    store: StoreSource,
    /// Lets the run inject faults.
    memory: Option<MemoryStore>,
    random: Seeded,
    model: Model,
    node: Option<Node>,
    restarts: u64,
}

impl Run {
    async fn restart(&mut self, is_second: bool, is_outage: bool) {
        if let Some(node) = self.node.take() {
            match self.random.below(2) {
                0 => drop(node.shutdown().await),
                _ => drop(node.system().shutdown_now().await),
            }
        }
        self.restarts += 1;
        self.model.is_second = is_second;
        if is_outage {
            self.model.outage();
        }
        // The pause lets the node find the work that the last one had claimed.
        let clock = UNIX_EPOCH + secs(self.model.outages * OUTAGE + self.restarts * 20);
        let builder =
            builder(self.store.clone()).system(move |system| system.wall_clock_from(clock));
        self.node = Some(match is_second {
            true => second::start(builder).await,
            false => first::start(builder).await,
        });
        if is_outage {
            // Replacing a reminder that is due but has not fired would make the model ambiguous.
            self.check(false).await;
        }
    }

    fn request(&mut self, key: u64) -> Request {
        let to = self.random.below(SHOPS);
        let action = match self.random.below(20) {
            0 => Action::Crash { to },
            1 => Action::SendFragile { to },
            2 => Action::Remind {
                name: to,
                due: None,
            },
            3..6 => {
                // Unique, in random order, and in the next outage.
                let offset = self.random.below(8) * STEPS + key;
                let due = Some(self.model.outages * OUTAGE + OUTAGE / 2 + offset);
                Action::Remind { name: to, due }
            }
            6..12 => Action::Send { to },
            _ => Action::Charge {
                amount: 1 + self.random.below(100),
            },
        };
        let shop = self.random.below(SHOPS);
        Request { shop, key, action }
    }

    /// Retries a call until it has a result, as a client would.
    async fn call(&mut self, call: &Request) {
        let expected = self.model.call(call);
        let node = self.node.as_ref().unwrap();
        if let Some(store) = &self.memory {
            let faults = [Fault::Down, Fault::Full, Fault::LostAck];
            faults
                .get(self.random.below(20) as usize)
                .inspect(|fault| store.inject(**fault));
        }
        let attempts = async {
            let mut ticks = tokio::time::interval(Duration::from_millis(10));
            loop {
                ticks.tick().await;
                let reply = match self.model.is_second {
                    true => second::call(node, call).await,
                    false => first::call(node, call).await,
                };
                self.memory.as_ref().inspect(|store| store.heal());
                match reply {
                    Err(AskError::Panicked) if expected.is_none() => break None,
                    Err(error) => assert!(error.is_transient(), "{call:?}: {error}"),
                    Ok(reply) => break Some(reply),
                }
            }
        };
        assert_eq!(soon(attempts).await, expected, "{call:?}");
    }

    /// Waits until the grains have caught up with the model.
    async fn check(&self, is_final: bool) {
        let node = self.node.as_ref().unwrap();
        let is_second = self.model.is_second;
        let expected = self.model.expected.clone().comparable(is_second, is_final);
        let deadline = tokio::time::Instant::now() + secs(30);
        let mut ticks = tokio::time::interval(Duration::from_millis(10));
        loop {
            let observed = match is_second {
                true => second::observe(node).await,
                false => first::observe(node).await,
            };
            let observed = observed.map(|observed| observed.comparable(is_second, is_final));
            if observed.as_ref() == Some(&expected) || ticks.tick().await > deadline {
                return assert_eq!(observed, Some(expected));
            }
        }
    }
}

/// Runs one random history on an empty store.
pub async fn check_history(store: impl Into<StoreSource>, memory: Option<MemoryStore>) {
    let mut run = Run {
        store: store.into(),
        memory,
        random: Seeded::new(),
        model: Model::default(),
        node: None,
        restarts: 0,
    };
    run.model.expected.books = vec![Books::default(); SHOPS as usize];
    run.model.expected.points = vec![0; SHOPS as usize];
    run.restart(false, false).await;
    let mut calls = Vec::<Request>::new();
    for key in 0..STEPS {
        let is_second = run.random.below(2) == 0;
        match run.random.below(40) {
            0 => run.restart(is_second, true).await,
            1..4 => run.restart(is_second, false).await,
            4 => run.check(false).await,
            5..15 if !calls.is_empty() => {
                let back = run.random.below(calls.len().min(40) as u64) as usize;
                run.call(&calls[calls.len() - 1 - back]).await;
            }
            _ => {
                let call = run.request(key);
                run.call(&call).await;
                // Repeating a reminder after its key has expired would set it in the past.
                if !matches!(call.action, Action::Remind { .. }) {
                    calls.push(call);
                }
            }
        }
    }
    run.restart(true, true).await;
    run.check(true).await;
    run.node.unwrap().shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn memory_store_matches_the_model() {
    let runs = std::env::var("AKT_RUNS").map_or(3, |runs| runs.parse().unwrap());
    for _ in 0..runs {
        let store = MemoryStore::new();
        check_history(store.clone(), Some(store)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_matches_the_model() {
    let folder = tempfile::tempdir().unwrap();
    check_history(format!("sqlite:{}/model.db", folder.path().display()), None).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn postgres_matches_the_model() {
    check_history(crate::durable::postgres::database("model").await, None).await;
}

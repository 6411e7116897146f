//! Each stored thing, as several releases declare it.

use akt::grain::{Finished, GrainKind, Task, TaskContext};
use akt::node::NodeBuilder;
use akt::projection::{Event, Feed, Projection};
use akt::saga::{Saga, SagaCtx};

use crate::durable::fixtures::*;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Thing {
    Kind,
    /// The package in a kind's name.
    Package,
    /// A kind that also loses one field and gains another.
    Reshaped,
    Saga,
    Actor,
    /// A field of a durable actor.
    ActorField,
    Task,
    Projection,
    Part,
    /// The fields of a kind's key.
    Key,
    /// A field that another one replaces.
    Field,
    /// A field without a default, which is dropped.
    RequiredField,
    /// The datacenter of a stored grain.
    Home,
    /// The type of a field that a handoff carries.
    MigratedField,
    /// The name of a field that a handoff carries.
    MigratedName,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    /// It has stored the data.
    First,
    /// It is running when the change is deployed. Only a field differs from `First`.
    Old,
    /// It would not find the data.
    Changed,
    /// It has the change, and the fix that the refusal names.
    Fixed,
    /// Another thing, which looks like `Changed`.
    Separate,
}

macro_rules! counter {
    ($name:ident, $attribute:meta, $(#[$mark:meta])* $field:ident $(, $($others:tt)*)?) => {
        #[$attribute]
        #[derive(Default)]
        struct $name {
            $(#[$mark])*
            $field: u64,
            $($($others)*)?
        }

        #[handlers]
        impl $name {
            #[handler]
            pub fn add(&mut self, amount: u64) -> u64 {
                self.$field += amount;
                self.$field
            }
        }
    };
}

counter!(
    Purse,
    grain(key = u64, name = "bank.Purse", durable),
    balance
);
counter!(Wallet, grain(key = u64, name = "bank.Wallet", durable), balance, note: Option<String>);
counter!(FixedWallet, grain(key = u64, name = "bank.Purse", durable), balance, note: Option<String>);
counter!(
    MovedPurse,
    grain(key = u64, name = "ledger.Purse", durable),
    cents
);

counter!(Card, grain(key = u64, name = "bank.Card", durable), balance, pin: Option<u16>);
counter!(Pass, grain(key = u64, name = "bank.Pass", durable), balance, tier: Option<u8>);
counter!(FixedPass, grain(key = u64, name = "bank.Card", durable(drop_fields("pin"))), balance, tier: Option<u8>);

counter!(Till, actor(name = "bank.Till", durable), balance);
counter!(Drawer, actor(name = "bank.Drawer", durable), balance);
counter!(FixedDrawer, actor(name = "bank.Till", durable), balance);
counter!(
    CashTill,
    actor(name = "bank.Till", durable),
    #[default]
    cash
);
counter!(
    FixedCashTill,
    actor(name = "bank.Till", durable),
    #[rename_from = "balance"]
    cash
);

#[derive(Debug, Clone, PartialEq, Eq, Hash, GrainKey)]
struct ByTenant {
    tenant: u64,
    user: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, GrainKey)]
struct ByUser {
    user: u64,
    tenant: u64,
}

/// The fields have other names, but stay in their places.
#[derive(Debug, Clone, PartialEq, Eq, Hash, GrainKey)]
struct ByCompany {
    company: u64,
    user: u64,
}

counter!(
    Seat,
    grain(key = ByTenant, name = "bank.Seat", durable),
    logins
);
counter!(
    SwappedSeat,
    grain(key = ByUser, name = "bank.Seat", durable),
    logins
);
counter!(
    FixedSeat,
    grain(key = ByCompany, name = "bank.Seat", durable),
    logins
);

/// Gives each purse the home that its key selects. The data is under the key 1.
fn purses_in(homes: [&'static str; 2]) -> GrainKind<Purse> {
    GrainKind::<Purse>::default().home_with(homes, |homes, key| homes[*key as usize])
}

counter!(Meter, grain(key = u64, name = "bank.Meter"), sum);
counter!(FixedMeter, grain(key = u64, name = "bank.Meter"), total);

#[grain(key = u64, name = "bank.Meter")]
#[derive(Default)]
struct NarrowMeter {
    sum: u8,
}

#[handlers]
impl NarrowMeter {
    #[handler]
    pub fn sum(&self) -> u64 {
        self.sum.into()
    }
}

counter!(Euros, grain(key = u64, name = "bank.Price", durable), euros);
counter!(Both, grain(key = u64, name = "bank.Price", durable), #[default] euros, cents: Option<u64>);

#[grain(key = u64, name = "bank.Price", durable(drop_fields("euros")))]
#[derive(Default)]
struct Cents {
    cents: Option<u64>,
}

#[handlers]
impl Cents {}

counter!(Contact, grain(key = u64, name = "bank.Contact", durable), calls, fax: u64);
counter!(
    ShortContact,
    grain(
        key = u64,
        name = "bank.Contact",
        durable(drop_fields("fax"))
    ),
    calls
);
counter!(FixedContact, grain(key = u64, name = "bank.Contact", durable), calls, #[default] fax: u64);

macro_rules! saga {
    ($name:ident, $stored:literal) => {
        #[message]
        struct $name {
            amount: u64,
        }

        impl Saga for $name {
            const NAME: &'static str = $stored;
            type Output = u64;
            type Error = String;

            async fn run(self, _: &mut SagaCtx) -> Result<u64, String> {
                Ok(self.amount)
            }
        }
    };
}

saga!(Transfer, "bank.Transfer");
saga!(Payment, "bank.Payment");
saga!(FixedPayment, "bank.Transfer");

/// Every release hosts it, so it is the feed of the projections and the owner of the tasks.
#[grain(key = u64, name = "bank.Orders", durable(events = u64))]
#[derive(Default)]
struct Orders(u64);

#[handlers]
impl Orders {
    #[handler]
    pub fn place(&self, ctx: &mut Ctx<Self>) -> u64 {
        ctx.emit(self.0 + 1);
        self.0 + 1
    }

    #[handler]
    pub fn export(&self, ctx: &mut Ctx<Self>) {
        ctx.start_task("export", Export);
    }

    #[on(event)]
    fn apply(&mut self, count: u64) {
        self.0 = count;
    }
}

macro_rules! task {
    ($name:ident, $stored:literal, $aliases:expr) => {
        #[message]
        struct $name;

        impl Task for $name {
            type Owner = Orders;
            const NAME: &'static str = $stored;
            const ALIASES: &'static [&'static str] = $aliases;

            async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
                log(&task.system()).add("attempt");
                std::future::pending().await
            }
        }
    };
}

task!(Export, "Export", &[]);
task!(Upload, "Upload", &[]);
task!(FixedUpload, "Upload", &["Export"]);

fn log(system: &ActorSystem) -> Log {
    Log::clone(&system.extension::<Log>().unwrap())
}

fn orders() -> Feed<u64, u64> {
    Feed::events::<Orders>()
}

type Handled = std::future::Ready<Result<(), akt::projection::BoxError>>;

/// Returns a handler that logs `effect` for each event.
fn logging(effect: &'static str) -> impl Fn(Event<u64, u64>, ActorSystem) -> Handled {
    move |_, system| {
        log(&system).add(effect);
        std::future::ready(Ok(()))
    }
}

pub fn projection(name: &'static str, effect: &'static str) -> Projection<u64, u64> {
    Projection::new(name, orders(), logging(effect))
}

/// Adds what stays the same in all releases of the program.
pub fn unchanged(node: NodeBuilder) -> NodeBuilder {
    node.grain::<Orders>()
        .projection(projection("audit", "audit"))
}

impl Thing {
    pub const ALL: [Self; 15] = [
        Self::Kind,
        Self::Package,
        Self::Reshaped,
        Self::Saga,
        Self::Actor,
        Self::ActorField,
        Self::Task,
        Self::Projection,
        Self::Part,
        Self::Key,
        Self::Field,
        Self::RequiredField,
        Self::Home,
        Self::MigratedField,
        Self::MigratedName,
    ];

    /// Such a thing is deployed to a cluster, in real time, and each release starts beside the previous one.
    pub fn needs_cluster(self) -> bool {
        matches!(self, Self::Home | Self::MigratedField | Self::MigratedName)
    }

    /// Returns what the refusal must say, and the name that `accept_schema` needs.
    pub fn refusal(self) -> (&'static str, &'static str) {
        match self {
            Self::Kind => (r#"keep the name "bank.Purse""#, "bank.Wallet"),
            Self::Package => (r#"keep the name "bank.Purse""#, "ledger.Purse"),
            Self::Reshaped => (r#"keep the name "bank.Card""#, "bank.Pass"),
            Self::Saga => (r#"keep the name "bank.Transfer""#, "bank.Payment"),
            Self::Actor => (r#"keep the name "bank.Till""#, "bank.Drawer"),
            Self::ActorField => (r#"#[rename_from = "balance"]"#, "bank.Till"),
            Self::Task => ("`Export` is not registered", "bank.Orders"),
            Self::Projection => (r#"add `.renamed_from("mails")`"#, "receipts"),
            Self::Part => (
                r#"`.renamed_from("mails")` after the part"#,
                "shop/receipts",
            ),
            Self::Key => ("has moved within the key", "bank.Seat"),
            Self::Field => ("run `akt data migrate`", "bank.Price"),
            Self::RequiredField => ("gives it a `#[default]`", "bank.Contact"),
            Self::Home => ("restore the `home` function", "bank.Purse"),
            Self::MigratedField => ("`u8` cannot hold every value of `u64`", "bank.Meter"),
            Self::MigratedName => (r#"`migrate_as("sum", …)`"#, "bank.Meter"),
        }
    }

    pub fn register(self, mut node: NodeBuilder, forms: &[Form]) -> NodeBuilder {
        let mut root = projection("shop", "shop");
        for form in forms {
            let is_old = matches!(form, Form::First | Form::Old);
            node = match (self, form) {
                (Self::Kind | Self::Package, _) if is_old => node.grain::<Purse>(),
                (Self::Kind | Self::Package, Form::Fixed) => node.grain::<FixedWallet>(),
                (Self::Kind, _) => node.grain::<Wallet>(),
                (Self::Package, _) => node.grain::<MovedPurse>(),
                (Self::Reshaped, _) if is_old => node.grain::<Card>(),
                (Self::Reshaped, Form::Fixed) => node.grain::<FixedPass>(),
                (Self::Reshaped, _) => node.grain::<Pass>(),
                (Self::Saga, _) if is_old => node.saga::<Transfer>(),
                (Self::Saga, Form::Fixed) => node.saga::<FixedPayment>(),
                (Self::Saga, _) => node.saga::<Payment>(),
                (Self::Actor | Self::ActorField, _) => node,
                (Self::Task, _) if is_old => node.task::<Export>(),
                (Self::Task, Form::Fixed) => node.task::<FixedUpload>(),
                (Self::Task, _) => node.task::<Upload>(),
                (Self::Projection, _) if is_old => node.projection(projection("mails", "mail")),
                (Self::Projection, Form::Fixed) => {
                    node.projection(projection("receipts", "mail").renamed_from("mails"))
                }
                (Self::Projection, _) => node.projection(projection("receipts", "receipt")),
                (Self::Part, _) => {
                    root = match form {
                        Form::First | Form::Old => root.and("mails", orders(), logging("mail")),
                        Form::Fixed => root
                            .and("receipts", orders(), logging("mail"))
                            .renamed_from("mails"),
                        _ => root.and("receipts", orders(), logging("receipt")),
                    };
                    node
                }
                (Self::Key, _) if is_old => node.grain::<Seat>(),
                (Self::Key, Form::Fixed) => node.grain::<FixedSeat>(),
                (Self::Key, _) => node.grain::<SwappedSeat>(),
                (Self::Field, Form::First) => node.grain::<Euros>(),
                (Self::Field, Form::Old) => node.grain::<Both>(),
                (Self::Field, _) => node.grain::<Cents>(),
                (Self::RequiredField, _) if is_old => node.grain::<Contact>(),
                (Self::RequiredField, Form::Fixed) => node.grain::<FixedContact>(),
                (Self::RequiredField, _) => node.grain::<ShortContact>(),
                (Self::Home, _) if is_old => node.grain_kind(purses_in(["eu", "eu"])),
                (Self::Home, Form::Fixed) => node.grain_kind(purses_in(["us", "eu"])),
                (Self::Home, _) => node.grain_kind(purses_in(["us", "us"])),
                (Self::MigratedName, Form::Changed) => {
                    node.grain_kind(GrainKind::<FixedMeter>::default().migrate(|it| &mut it.total))
                }
                (Self::MigratedField | Self::MigratedName, _) => with_meter(node, *form),
            };
        }
        if self == Self::Part {
            node = node.projection(root);
        }
        node
    }

    /// Stores the data in the first release. In a later one, checks that the data is there, or that
    /// the changed thing can be used. Returns the refusal of a durable actor.
    pub async fn exercise(self, node: &Node, form: Form) -> Result<(), String> {
        let amount = if form == Form::First { 100 } else { 0 };
        let balance = match (self, form) {
            (Self::Actor | Self::ActorField, _) => {
                return exercise_actor(self, node, form, amount).await;
            }
            (Self::MigratedField, Form::Changed) => node.grain::<NarrowMeter>(1).sum().await,
            (Self::MigratedName, Form::Changed) => {
                let total = node.grain::<FixedMeter>(1).add(0).await;
                return expect("the new value", total.map_err(|it| it.to_string())?, 0);
            }
            (Self::MigratedField | Self::MigratedName, Form::Fixed) => {
                node.grain::<FixedMeter>(1).add(0).await
            }
            (Self::MigratedField | Self::MigratedName, _) => {
                node.grain::<Meter>(1).add(amount).await
            }
            (_, Form::Changed | Form::Separate) | (Self::Field, Form::Fixed) => return Ok(()),
            (Self::Kind | Self::Package, Form::Fixed) => node.grain::<FixedWallet>(1).add(0).await,
            (Self::Kind | Self::Package | Self::Home, _) => {
                node.grain::<Purse>(1).add(amount).await
            }
            (Self::Reshaped, Form::Fixed) => node.grain::<FixedPass>(1).add(0).await,
            (Self::Reshaped, _) => node.grain::<Card>(1).add(amount).await,
            (Self::Key, Form::Fixed) => {
                let key = ByCompany {
                    company: 1,
                    user: 2,
                };
                node.grain::<FixedSeat>(key).add(0).await
            }
            (Self::Key, _) => {
                let key = ByTenant { tenant: 1, user: 2 };
                node.grain::<Seat>(key).add(amount).await
            }
            (Self::Field, Form::First) => {
                // This grain stays idle from here on.
                node.grain::<Euros>(2).add(amount).await.unwrap();
                node.grain::<Euros>(1).add(amount).await
            }
            (Self::Field, _) => node.grain::<Both>(1).add(0).await,
            (Self::RequiredField, Form::Fixed) => node.grain::<FixedContact>(1).add(0).await,
            (Self::RequiredField, _) => node.grain::<Contact>(1).add(amount).await,
            (Self::Saga, _) => Ok(saga_result(node, form, amount).await),
            (Self::Task, _) => return exercise_task(node, form).await,
            (Self::Projection | Self::Part, _) => return exercise_projection(node).await,
        };
        expect("the value", balance.map_err(|it| it.to_string())?, 100)
    }

    /// Does what the refusal tells an operator to do on the old release.
    pub async fn prepare_fix(self, node: &Node) {
        if self == Self::Field {
            assert_eq!(node.stored::<Both>().migrate().await.unwrap(), 2);
        }
    }
}

fn with_meter(node: NodeBuilder, form: Form) -> NodeBuilder {
    match form {
        Form::First | Form::Old => {
            node.grain_kind(GrainKind::<Meter>::default().migrate(|it| &mut it.sum))
        }
        Form::Fixed => node
            .grain_kind(GrainKind::<FixedMeter>::default().migrate_as("sum", |it| &mut it.total)),
        Form::Changed | Form::Separate => {
            node.grain_kind(GrainKind::<NarrowMeter>::default().migrate(|it| &mut it.sum))
        }
    }
}

fn expect(what: &str, found: u64, expected: u64) -> Result<(), String> {
    if found != expected {
        return Err(format!("{what} is {found} instead of {expected}"));
    }
    Ok(())
}

async fn exercise_actor(thing: Thing, node: &Node, form: Form, amount: u64) -> Result<(), String> {
    macro_rules! add {
        ($actor:ident, $path:literal, $amount:expr) => {{
            let actor = node.system().spawn($actor::default()).name($path).await;
            let actor = actor.map_err(|error| error.to_string())?;
            actor.add($amount).await.unwrap()
        }};
    }
    let balance = match form {
        Form::First | Form::Old => add!(Till, "first", amount),
        Form::Fixed if thing == Thing::ActorField => add!(FixedCashTill, "first", 0),
        Form::Changed if thing == Thing::ActorField => add!(CashTill, "first", 1),
        Form::Fixed => add!(FixedDrawer, "first", 0),
        Form::Changed => add!(Drawer, "first", 1),
        Form::Separate => add!(Drawer, "second", 1),
    };
    if matches!(form, Form::Changed | Form::Separate) {
        return Ok(());
    }
    expect("the balance", balance, 100)
}

async fn saga_result(node: &Node, form: Form, amount: u64) -> u64 {
    // A saga that exists refuses the new input.
    if form == Form::Fixed {
        let saga = node.saga::<FixedPayment>("a");
        drop(saga.start(FixedPayment { amount }).await);
        return saga.result().await.unwrap();
    }
    let saga = node.saga::<Transfer>("a");
    drop(saga.start(Transfer { amount }).await);
    saga.result().await.unwrap()
}

async fn exercise_task(node: &Node, form: Form) -> Result<(), String> {
    let log = log(node.system());
    if form == Form::First {
        node.grain::<Orders>(1).export().await.unwrap();
    }
    pass(120).await;
    let lines = log.all();
    let latest = lines.rsplit(|line| line == "deploy").next().unwrap();
    let attempts = latest.iter().filter(|line| *line == "attempt").count();
    expect("the number of attempts", attempts as u64, 1)
}

/// Returns the number of orders so far.
pub async fn place_order(node: &Node) -> u64 {
    node.grain::<Orders>(1).place().await.unwrap()
}

async fn exercise_projection(node: &Node) -> Result<(), String> {
    let orders = place_order(node).await;
    pass(10).await;
    let mails = log(node.system()).count("mail");
    expect("the number of mails", mails as u64, orders)
}

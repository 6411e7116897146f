//! The application, written against akt's public API.
//!
//! Each movement of money is a set of ledger entries that name their operation, so the audit can tell
//! what was lost or repeated.

pub mod bank;
mod basket;
mod order;
mod report;
mod shop;
mod stall;
pub mod supplier;
mod tasks;
mod wallet;

use std::sync::Arc;
use std::time::Duration;

use akt::grain::live::Broadcast;
use akt::grain::{Grain, GrainKind};
use akt::node::NodeBuilder;
use akt::persistence::Durable;
use akt::persistence::encryption::{Encryption, KeyStore, MasterKey};
use akt::prelude::*;

pub use self::basket::*;
pub use self::order::*;
pub use self::report::*;
pub use self::shop::*;
pub use self::stall::*;
pub use self::tasks::*;
pub use self::wallet::*;
use crate::plan::{Feature, OpId};
use crate::world::World;

pub const OPENING_BALANCE: i64 = 10_000;
/// The key of the wallet and the shop that make trouble.
pub const BAD_NEIGHBOR: u64 = 1 << 32;
pub const LIFETIME: Duration = Duration::from_secs(4);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Release {
    First,
    /// Adds a step to orders, a field to a JSON argument, and an index of suppliers.
    /// Changes the bank's stored fields.
    Second,
    /// Like the second, but every grain expires.
    Closing,
    /// Cannot read the bank's state, so it must not start.
    Incompatible,
}

/// The system extension through which grains and sagas reach the outside.
pub struct Process {
    pub world: Arc<World>,
    pub release: Release,
}

impl Release {
    pub fn of(system: &ActorSystem) -> Self {
        system.extension::<Process>().unwrap().release
    }
}

/// An entry's role. An operation has at most one entry for each.
#[message]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Leg {
    Debit,
    Credit,
    Refund,
    Chargeback,
    Receipt,
    Tick(u32),
    Postage(u32),
    Carrier(u32),
    PostageRefund(u32),
    CarrierRefund(u32),
}

#[message]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entry {
    pub op: OpId,
    pub leg: Leg,
    pub amount: i64,
}

impl Broadcast for Entry {
    const NAME: &'static str = "entry";
}

impl Leg {
    pub fn of(self, op: OpId, amount: i64) -> Entry {
        Entry {
            op,
            leg: self,
            amount,
        }
    }
}

fn check_funds<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> Result<(), String> {
    let change: i64 = entries.into_iter().map(|entry| entry.amount).sum();
    if OPENING_BALANCE + change < 0 {
        return Err("insufficient funds".to_owned());
    }
    Ok(())
}

fn kind<G: Grain + Durable + Default>(world: &World, expires: bool) -> GrainKind<G> {
    let mut kind = GrainKind::new(|_| G::default());
    if world.uses(Feature::Eviction) {
        kind = kind.max_active(2);
    }
    if expires {
        kind = kind.expire_after(LIFETIME).restart_event_numbers();
    }
    kind
}

pub fn configure(mut node: NodeBuilder, process: Process, keys: impl KeyStore) -> NodeBuilder {
    let world = &*Arc::clone(&process.world);
    let release = process.release;
    let is_closing = release == Release::Closing;
    node = node
        .app_version(format!("{release:?}"))
        .system(|system| {
            system
                .extension::<Process>(process)
                .extension::<Printers>(Printers::new())
        })
        .grain_kind(kind::<Wallet>(world, is_closing))
        .grain_kind(kind::<Shop>(world, is_closing))
        .grain_kind(kind::<Basket>(
            world,
            is_closing || world.uses(Feature::Expiry),
        ))
        .grain_kind(kind::<Report>(world, is_closing));
    if world.has(Feature::Strict) {
        node = match release {
            Release::First => node.grain_kind(kind::<bank::first::Bank>(world, false)),
            Release::Incompatible => {
                node.grain_kind(kind::<bank::incompatible::Bank>(world, false))
            }
            Release::Second | Release::Closing => {
                node.grain_kind(kind::<bank::second::Bank>(world, is_closing))
            }
        };
    }
    if world.has(Feature::Catalog) {
        let expires = is_closing || world.uses(Feature::CatalogExpiry);
        node = node.grain_kind(kind::<Stall>(world, expires));
        node = if release == Release::First {
            node.grain_kind(kind::<supplier::first::Supplier>(world, expires))
        } else {
            node.grain_kind(kind::<supplier::second::Supplier>(world, expires))
        };
    }
    let mut members = kind::<Member>(world, is_closing);
    if world.has(Feature::KeptGrains) {
        node = node.grain_kind(GrainKind::<Sensor>::default().allow_keep_alive());
        members = members.allow_keep_alive();
    }
    node = node.grain_kind(members);
    if world.has(Feature::Sagas) {
        node = node
            .saga::<Order>()
            .saga::<Shipment>()
            .saga::<Auction>()
            .saga::<Installment>();
    }
    if world.has(Feature::Tasks) {
        node = node
            .task::<Statement>()
            .task::<LatePayment>()
            .task::<Label>();
    }
    for name in projection_names(world) {
        node = node.projection(projection(name));
    }
    if world.uses(Feature::Encryption) {
        node = node.encryption(encryption(keys));
    }
    node
}

pub fn encryption(keys: impl KeyStore) -> Encryption {
    let master = MasterKey::from_hex(&"5a".repeat(32)).unwrap();
    Encryption::new(master, keys)
}

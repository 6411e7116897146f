//! What users and operators do, and what each of them expects.
//!
//! An operation must be safe to run again from its start, because its node may crash.

mod catalog;
mod http;
mod in_memory;
mod neighbor;
mod operator;
mod payments;
mod repeats;
mod sagas;
mod stored_calls;
mod tasks;
mod views;

use std::collections::BTreeSet;

use futures_util::future::BoxFuture;

use crate::plan::Feature;
use crate::user::{Checked, User};
use crate::world::Outcome;

pub struct Kind {
    pub name: &'static str,
    /// How often it is chosen, relative to the others.
    pub weight: usize,
    pub needs: &'static [Feature],
    pub run: fn(&mut User) -> BoxFuture<'_, Checked<Outcome>>,
}

impl Kind {
    pub fn is_possible(&self, features: &BTreeSet<Feature>) -> bool {
        self.needs.iter().all(|need| features.contains(need))
    }
}

macro_rules! kinds {
    ($list:ident: $($weight:literal $module:ident::$run:ident [$($need:ident),*])*) => {
        pub static $list: &[Kind] = &[$(Kind {
            name: stringify!($run),
            weight: $weight,
            needs: &[$(Feature::$need),*],
            run: |user| Box::pin($module::$run(user)),
        }),*];
    };
}

kinds! {
    KINDS:
    3 payments::keyed_call []
    3 payments::strict_call [Strict]
    6 payments::transfer [Transactions]
    9 payments::checkout [Transactions]
    3 payments::deposit [Transactions, Strict]
    3 payments::snapshot [Transactions]
    3 payments::close [Transactions, Declines]
    1 payments::rush [Transactions, Declines, Rushes]
    6 stored_calls::tip [DurableSends]
    3 stored_calls::prepay [DurableSends]
    6 stored_calls::remind [Reminders]
    3 in_memory::freeze [Behaviors]
    3 in_memory::timer [Timers]
    3 in_memory::pipe [Pipes]
    2 in_memory::piped_transaction [Pipes, Transactions, Declines]
    3 in_memory::deferred_reply [DeferredReplies]
    1 in_memory::crash [Panics]
    2 in_memory::keep_alive [KeptGrains]
    9 sagas::order [Sagas]
    2 sagas::auction [Sagas, SignalBursts]
    3 operator::purge_basket [Purge]
    3 operator::erase_basket [Erase, Encryption]
    2 operator::purge_member [Purge]
    2 operator::erase_member [Erase, Encryption]
    3 operator::repair [Repair]
    1 operator::rebuild [Projections, Rebuild]
}

kinds! {
    CATALOG_KINDS:
    8 catalog::change_seller [Catalog]
    4 catalog::change_together [Catalog, Transactions]
    2 catalog::send_change [Catalog, DurableSends]
    1 catalog::race_for_name [Catalog]
    1 catalog::purge_seller [Catalog, Purge]
    2 catalog::erase_seller [Catalog, Erase, Encryption]
    2 catalog::repair_seller [Catalog, Repair]
}

kinds! {
    LIVE_KINDS:
    7 tasks::statement [Tasks]
    4 tasks::labels [Tasks]
    1 tasks::delete_task_owner [Tasks, Purge]
    3 views::watch_ledger [Views]
    2 views::listen [Views]
    2 views::visit [Views]
    2 views::lose_access [Views]
    1 views::watch_deletion [Views, Purge]
}

kinds! {
    SIMILAR_ID_KINDS:
    1 sagas::installments [Sagas]
}

kinds! {
    NEIGHBOR_KINDS:
    1 neighbor::make_trouble [BadNeighbor]
}

kinds! {
    REPEAT_KINDS:
    1 repeats::late_repeat [Repeats]
    1 repeats::outage_behind_a_grain [Repeats]
}

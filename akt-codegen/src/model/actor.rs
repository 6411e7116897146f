//! A struct with `#[actor]` or `#[grain]`.

use proc_macro2::{Ident, TokenStream};
use syn::{Expr, Generics, LitInt, LitStr, Type, Visibility};

use crate::model::item::{ForwardedAttrs, ItemKind};

pub(crate) struct Actor {
    /// `::akt::__private`
    pub(crate) akt: TokenStream,
    pub(crate) forwarded: ForwardedAttrs,
    pub(crate) vis: Visibility,
    pub(crate) keyword: ItemKind,
    pub(crate) ident: Ident,
    pub(crate) generics: Generics,
    /// `AccountRef`
    pub(crate) reference: Ident,
    pub(crate) name: Option<LitStr>,
    /// The wire name of every instantiation.
    pub(crate) exact_name: Option<LitStr>,
    /// The expression for `ActorSpec::NAME`.
    pub(crate) wire_name: TokenStream,
    pub(crate) mailbox: Mailbox,
    pub(crate) stash: Option<u64>,
    pub(crate) requests: Requests,
    /// `max_future = 1024`, in bytes.
    pub(crate) max_future: Option<u64>,
    /// The actor's failure type: `fails = WorkerError`.
    pub(crate) fault: Option<Type>,
    pub(crate) states: Option<States>,
    pub(crate) kind: Kind,
    pub(crate) durable: Option<Box<Durable>>,
}

/// The value of `idempotency_max_age`.
pub(crate) enum MaxAge {
    Limited(DurationLit),
    Forever,
}

/// The `durable` option.
pub(crate) struct Durable {
    pub(crate) events: Option<Type>,
    pub(crate) records_changes: bool,
    pub(crate) indexes: Vec<super::index::Index>,
    /// The fields of `DurableOptions` that were set.
    pub(crate) numbers: Vec<(&'static str, u64)>,
    pub(crate) idempotency_max_age: Option<MaxAge>,
    pub(crate) has_complete_history: bool,
    pub(crate) transient: Vec<super::message::Field>,
    /// The names of the transient fields without `keep`.
    pub(crate) caches: Vec<String>,
    /// The struct without its transient fields. It is stored as this message would be.
    pub(crate) state: super::message::Message,
}

/// `states(Locked, Open)`
pub(crate) struct States {
    /// The `states` token.
    pub(crate) key: Ident,
    /// `DoorState`
    pub(crate) ident: Ident,
    pub(crate) names: Vec<Ident>,
}

impl States {
    /// Returns the states without duplicates, which rustc would report a second time.
    pub(crate) fn distinct(&self) -> Vec<&Ident> {
        let mut distinct: Vec<&Ident> = Vec::new();
        for name in &self.names {
            if !distinct.contains(&name) {
                distinct.push(name);
            }
        }
        distinct
    }
}

pub(crate) enum Kind {
    Actor {
        /// Whether other nodes can call the actor.
        remote: bool,
        passivation: Option<Box<Passivation>>,
        /// `requires(Database, Cache)`
        requires: Vec<Type>,
    },
    Grain {
        /// `None` if the key is missing or invalid.
        key: Option<Box<Type>>,
        /// Whether the `key` option is present.
        key_given: bool,
        idle: Option<Box<DurationLit>>,
        /// The grain is created by a closure, so it need not be `Default`.
        has_factory: bool,
        is_strict: bool,
        /// The named fields of a struct, each after its `cfg` attributes.
        fields: Vec<(TokenStream, Ident)>,
    },
}

pub(crate) enum Mailbox {
    Unbounded,
    Bounded {
        capacity: Capacity,
        /// `DropOldest`
        overflow: Option<&'static str>,
    },
    Priority {
        capacity: Option<Capacity>,
        stable: bool,
    },
    Fair {
        capacity: Option<Capacity>,
    },
    /// The expression that creates a `Mailbox`.
    Custom(Box<Expr>),
}

impl Mailbox {
    pub(crate) fn capacity(&self) -> Option<&Capacity> {
        match self {
            Self::Unbounded | Self::Custom(_) => None,
            Self::Bounded { capacity, .. } => Some(capacity),
            Self::Priority { capacity, .. } | Self::Fair { capacity } => capacity.as_ref(),
        }
    }
}

/// The capacity of a mailbox.
pub(crate) enum Capacity {
    Number {
        literal: LitInt,
        /// `None` if the number does not fit in a `usize`.
        value: Option<usize>,
    },
    /// A constant expression, such as `4 * 1024`, which the macro cannot evaluate.
    Constant(Box<Expr>),
}

/// The condition for passivating an actor.
pub(crate) enum Passivation {
    Idle(DurationLit),
    Messages(u64),
}

/// `reentrancy = all, in_flight = 32`
pub(crate) struct Requests {
    /// `All`
    pub(crate) reentrancy: Option<&'static str>,
    /// The limit on concurrent requests, pipes and deferred replies.
    pub(crate) in_flight: Option<u64>,
}

/// A duration literal, such as `"5m"`.
pub(crate) struct DurationLit {
    pub(crate) text: LitStr,
    /// `None` if the literal is invalid.
    pub(crate) millis: Option<u64>,
}

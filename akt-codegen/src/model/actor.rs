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
    /// The expression for `ActorSpec::NAME`.
    pub(crate) wire_name: TokenStream,
    pub(crate) mailbox: Mailbox,
    pub(crate) stash: Option<u64>,
    pub(crate) requests: Requests,
    /// `max_future = 1024`, in bytes.
    pub(crate) max_future: Option<u64>,
    /// The actor's own error: `fails = WorkerError`.
    pub(crate) fault: Option<Type>,
    pub(crate) states: Option<States>,
    pub(crate) kind: Kind,
}

/// `states(Locked, Open)`
pub(crate) struct States {
    /// `states`, where it is written.
    pub(crate) key: Ident,
    /// `DoorState`
    pub(crate) ident: Ident,
    pub(crate) names: Vec<Ident>,
}

impl States {
    /// Each state once, so that a state that is named twice is reported by us alone.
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
        /// Whether references to it travel between nodes.
        remote: bool,
        passivation: Option<Box<Passivation>>,
        /// `requires(Database, Cache)`
        requires: Vec<Type>,
    },
    Grain {
        /// `None` when it was forgotten or cannot be read.
        key: Option<Box<Type>>,
        /// Whether the option was written at all.
        key_given: bool,
        idle: Option<Box<DurationLit>>,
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
}

impl Mailbox {
    pub(crate) fn capacity(&self) -> Option<&Capacity> {
        match self {
            Self::Unbounded => None,
            Self::Bounded { capacity, .. } => Some(capacity),
            Self::Priority { capacity, .. } | Self::Fair { capacity } => capacity.as_ref(),
        }
    }
}

/// How many messages may wait.
pub(crate) enum Capacity {
    Number {
        literal: LitInt,
        /// `None` when the number does not fit.
        value: Option<usize>,
    },
    /// `limits::ROOM`, `4 * 1024`: only rustc knows how many that are.
    Constant(Box<Expr>),
}

/// When an actor leaves memory by itself.
pub(crate) enum Passivation {
    Idle(DurationLit),
    Messages(u64),
}

/// `reentrancy = all, in_flight = 32`
pub(crate) struct Requests {
    /// `All`
    pub(crate) reentrancy: Option<&'static str>,
    /// How many, with pipes and later answers.
    pub(crate) in_flight: Option<u64>,
}

/// How long something may take, as it is written.
pub(crate) struct DurationLit {
    pub(crate) text: LitStr,
    /// `None` when the text is no duration.
    pub(crate) millis: Option<u64>,
}

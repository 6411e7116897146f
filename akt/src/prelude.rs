//! Common imports for defining and using actors.
//!
//! ```
//! use akt::prelude::*;
//! ```

// Used by deferred-reply handlers. The standard prelude includes them only from edition 2024.
pub use std::future::{Future, IntoFuture};

pub use crate::actor::{
    Accepts, Actor, ActorRef, AskError, Ctx, MailboxKind, Message, Protocol, Recipient, Reply,
    SpawnError, StartError, StopReason, StreamSender, Streaming, TellError, Terminated, TypedRef,
};
#[cfg(feature = "cluster")]
pub use crate::cluster::Cluster;
#[cfg(feature = "cluster")]
pub use crate::grain::{GrainExt, Grains};
#[cfg(feature = "remote")]
pub use crate::remote::{Identity, Remote};
#[cfg(feature = "saga")]
pub use crate::saga::SagaExt;
pub use crate::system::{ActorSystem, SystemExt};
pub use crate::wire::{Archived, GrainKey, View};
#[cfg(feature = "macros")]
pub use akt_macros::{GrainKey, actor, grain, handler, handlers, message, on, protocol};

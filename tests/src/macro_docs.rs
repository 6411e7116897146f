//! Runs the examples in the macros' documentation as doctests.
//!
//! A dev-dependency of `akt-macros` on `akt` would build it a second time, for the host.

#[doc = include_str!("../../akt-macros/docs/actor.md")]
mod actor {}

#[doc = include_str!("../../akt-macros/docs/grain.md")]
mod grain {}

#[doc = include_str!("../../akt-macros/docs/handlers.md")]
mod handlers {}

#[doc = include_str!("../../akt-macros/docs/protocol.md")]
mod protocol {}

#[doc = include_str!("../../akt-macros/docs/message.md")]
mod message {}

#[doc = include_str!("../../akt-macros/docs/grain_key.md")]
mod grain_key {}

#[doc = include_str!("../../akt-macros/docs/main.md")]
mod main {}

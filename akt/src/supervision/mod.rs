//! Supervision policies, which decide what happens when an actor fails.
//!
//! An actor fails when it panics, calls `ctx.fail(…)`, fails in its start hook, or receives an
//! escalation from a child. An error returned by a handler is a reply, not a failure.
//!
//! | Type | Purpose |
//! |---|---|
//! | [`Failure`] | The cause, typed by the actor's error type |
//! | [`Directive`] | The action chosen by the actor's or the system's decider |
//! | [`Supervision`] | The system-wide default decider and restart policy |
//! | [`Restart`] | The restart limit per time window, and the backoff |
//! | [`Strategy`] | Which siblings are affected; set by the parent |
//!
//! This module contains only policy. `actor::cell` catches failures and applies the decisions.

mod failure;
mod strategy;

pub(crate) use failure::ErasedFailure;
pub use failure::{ChildFailure, Failure, HookTimeout, Panic};
pub(crate) use strategy::{Budget, Verdict};
pub use strategy::{Directive, DirectiveOnce, Exhausted, Restart, Strategy, Supervision};

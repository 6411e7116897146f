//! Reliable delivery as state machines without I/O: no waiting, no clock, no randomness.
//!
//! ```text
//!                 ToConsumer: messages, parts of messages, probes
//!   ┌──────────┐ ─────────────────────────────────────────────▶ ┌──────────┐  Handing ──▶ handler
//!   │ Producer │        may drop, duplicate and reorder frames   │ Consumer │
//!   └──────────┘ ◀───────────────────────────────────────────── └──────────┘  ◀── Outcome
//!                  ToProducer: state reports, refusals
//! ```
//!
//! There is no handshake. Every producer frame carries its session, log and base, and every report
//! carries the consumer's full state (confirmed, held and credit). Either side can therefore start
//! at any time, and a lost frame is superseded by the next of its kind.

mod attempts;
mod consumer;
mod entries;
mod frame;
mod intake;
mod producer;
mod ranges;
#[cfg(test)]
mod tests;
mod work;

pub(crate) use consumer::{Consumer, Outcome, SessionId, Ticket};
pub use frame::Rejection;
pub(crate) use frame::{ToConsumer, ToProducer, cut, fenced, gone};
pub(crate) use intake::{Intake, Join};
pub(crate) use producer::{Event, Producer, Session};
pub(crate) use work::{Assignment, Verdict, WorkQueue, WorkerId};

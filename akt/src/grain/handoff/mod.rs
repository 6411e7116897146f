//! Ordered handoff of grains between nodes, without a quorum.
//!
//! Each node derives a [`View`] from its roster. When the view changes:
//!
//! 1. The node probes every other node until all report the same digest (a *round*). A node
//!    flushes its lanes before it replies, so every call routed by an older view has now arrived.
//! 2. It drains the activations that it no longer owns.
//! 3. A new owner holds a grain's calls and *claims* the grain from every participant. A claim is
//!    granted once the digests match and the grain has no activation or held message there.
//! 4. When every participant has finished step 2, the view is *settled*, and activations need no
//!    messages again.
//!
//! Claims are per grain, so hooks can call other grains that are moving.
//!
//! # Why a grain is not active twice
//!
//! On one node, the grain's [slot](super::directory::slot) starts an activation only after the previous one has
//! ended. Between nodes, every activation passes [`Coordinator::admit`]. It requires that this node
//! owns the grain in its current view, and one of the following:
//!
//! - **Every other participant has granted a claim in this view.** A node grants one only while it
//!   has the same layout, in which it is not the owner, and only after its own activation has ended
//!   (`server::claim`). That layout stays in its history, so it must claim the grain back before it
//!   activates it again. The claimant grants that only after its own view has changed, which voids
//!   its claim.
//! - **This node has owned the grain in every layout since the last settled one.** When that layout
//!   settled, no other node had an activation. To start one since, another node would have needed a
//!   claim from this one, in a layout in which this one is not the owner. This does not apply in a
//!   provisional view, which could lack a host.
//!
//! Layouts are compared by digest, and equal digests imply equal owners. Two nodes cannot grant each
//! other's claims on one grain in the same layout, because it names one owner and only the owner
//! claims. Stateless workers are exempt: each host runs its own.
//!
//! A simulation checks this under random joins and drains, and `.ci/mutations handoff:` shows that it
//! fails if `admit` or a claim omits a condition.
//!
//! # Limits
//!
//! The argument holds only between nodes that count each other as participants:
//!
//! - No claim is sent to a node that was declared down. If it was only paused, its [`Fence`] kills
//!   its activations before their next message, but a handler that was running can finish. The same
//!   holds for a node that has withdrawn, and for one that kills its grains and leaves because its
//!   drain timed out.
//! - Both sides of a partition activate grains. When they meet, one side discards its activations.
//! - A node that has left or closed its grain service makes no claims.
//!
//! In these cases, the store still lets only one activation of a durable grain commit (see
//! `persistence::entity`). A [`strict`] grain relies on a lease instead of this argument.

mod canceled;
mod coordinator;
mod drain;
mod fence;
mod pipes;
mod resolve;
mod round;
mod server;
mod strict;
mod subscribers;
#[cfg(test)]
#[cfg(feature = "full")]
mod tests;
mod timers;

#[cfg(feature = "persistence")]
pub(super) use coordinator::NO_HOST;
pub(super) use coordinator::{Coordinator, Grouping, Hosting, View, ViewEpoch};
pub(super) use drain::drain;
pub(super) use fence::Fence;
pub(super) use resolve::{flush_forwarded, resolve};
pub(super) use round::{monitor, run_rounds};
pub(super) use server::serve;
pub(super) use strict::{follow_placement, keep_lease};
pub(super) use subscribers::transfer_subscribers;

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
//! Two nodes that know each other never activate the same grain: a claim is valid only in the view
//! that it was made in, and a node that regains a grain must claim it back. Claims are per grain,
//! so hooks can call other grains that are moving.

mod coordinator;
mod drain;
mod fence;
mod resolve;
mod round;
mod server;
mod strict;

pub(super) use coordinator::{Coordinator, Grouping, Hosting, View};
pub(super) use drain::drain;
pub(super) use fence::Fence;
pub(super) use resolve::{AnyEntry, flush_forwarded, resolve};
pub(super) use round::{monitor, run_rounds};
pub(super) use server::serve;
pub(super) use strict::{follow_placement, keep_lease};

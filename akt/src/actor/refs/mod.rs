//! References to actors: typed, type-erased and weak, and the targets behind them.

pub(super) mod actor_ref;
pub(crate) mod address;
pub(super) mod any;
mod linked;
pub(super) mod owned;
pub(super) mod recipient;
pub(crate) mod target;
pub(super) mod weak;

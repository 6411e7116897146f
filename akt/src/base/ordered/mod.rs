//! Ordered collections and sorting that compile to little code.
//!
//! The standard library's `BTreeMap` compiles to about 35 kB for each pair of types in a debug build,
//! and a sort to 14 kB for each call. akt has hundreds of both, which every program would have to build.
//! These have the same order and the same method names. Keep the standard ones in the public API, and
//! where a benchmark depends on them.

#![allow(dead_code, reason = "each feature uses other methods")]

mod iter;
mod map;
#[cfg(feature = "remote")]
mod serde;
mod set;
mod sort;
#[cfg(test)]
mod tests;

#[allow(unused_imports, reason = "only some features use each")]
pub(crate) use self::{
    map::{Entry, OrderedMap},
    set::OrderedSet,
    sort::CompactSort,
};

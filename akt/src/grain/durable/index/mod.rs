//! Finds durable grains by the value of a field or method that is marked `#[index]`.
//! Requires the `persistence` feature.
//!
//! Start with [`Node::index`](crate::Node::index). The manual's chapter on indexes describes the
//! guarantees.

mod build;
mod cursor;
mod error;
mod hosted;
mod maintenance;
mod proto;
mod query;
mod route;
mod status;
mod verify;

pub use self::cursor::{IndexCursor, ParseCursorError};
pub use self::error::IndexError;
pub(in crate::grain) use self::hosted::HostedIndex;
#[cfg(feature = "admin")]
pub(crate) use self::hosted::IndexReport;
pub(in crate::grain) use self::maintenance::{build_before_start, created, start};
pub use self::query::{IndexEntry, IndexPage, IndexQuery, IndexReader};
#[cfg(feature = "saga")]
pub(crate) use self::route::Target;
pub use self::status::{IndexProblem, IndexStatus};

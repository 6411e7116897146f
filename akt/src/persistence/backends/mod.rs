//! The stores that come with akt. They know the contract and the stored formats, but nothing that runs on a store.

pub(super) mod memory;
#[cfg(feature = "postgres")]
pub(super) mod postgres;
#[cfg(any(feature = "sqlite", feature = "postgres"))]
pub(super) mod schema;
#[cfg(feature = "sqlite")]
pub(super) mod sqlite;

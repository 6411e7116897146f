//! A store for [akt] on a MongoDB replica set or sharded cluster, version 8.0 or later.
//!
//! ```no_run
//! # async fn connect() -> Result<(), akt::persistence::StoreError> {
//! let store = akt_mongodb::MongoStore::connect("mongodb://localhost/shop?replicaSet=rs0").await?;
//! # Ok(())
//! # }
//! ```
//!
//! | Feature | Adds |
//! |---|---|
//! | `encryption` | `MongoKeyStore`, for encryption at rest |
//! | `srv` | `mongodb+srv://` URLs |

mod activate;
mod backend;
mod backup;
mod catalog;
mod claim;
mod commit;
mod deletion;
mod error;
mod guards;
mod inspect;
mod keys;
mod layout;
mod migrate;
mod monitor;
mod needs;
mod operation;
mod polls;
mod projections;
mod query;
mod records;
mod routing;
mod secondary;
mod setup;
mod shard_watch;
mod store;
mod transaction;
mod unique;

pub use self::backup::{export, import};
#[cfg(feature = "encryption")]
pub use self::keys::MongoKeyStore;
pub use self::store::MongoStore;

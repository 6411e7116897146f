//! Compile tests for the macros. The cases are in `tests` and `fail`.
//!
//! An edition 2021 crate can use identifiers that are keywords in the macros' edition:
//!
//! ```edition2021
//! use akt::prelude::*;
//!
//! #[message]
//! pub struct Cell { gen: u64 }
//!
//! #[protocol(remote)]
//! pub trait Breeds {
//!     fn breed(&self, gen: u64) -> Cell;
//!     fn gen(&self) -> u64;
//! }
//!
//! #[actor(remote)]
//! pub struct Colony { gen: u64 }
//!
//! #[handlers(Breeds)]
//! impl Colony {
//!     #[handler]
//!     pub fn breed(&mut self, gen: u64) -> Cell {
//!         self.gen = gen;
//!         Cell { gen }
//!     }
//!
//!     #[handler]
//!     pub async fn gen(&self) -> u64 {
//!         self.gen
//!     }
//!
//!     /// In this edition, `Future` comes from `akt::prelude`.
//!     #[handler]
//!     pub fn rest(&self) -> impl Future<Output = u64> + Send + 'static {
//!         std::future::ready(self.gen)
//!     }
//!
//!     #[handler]
//!     pub async fn is_called(&self, gen: &str, #[default(1)] #[redact] try_: u8) -> bool {
//!         gen.is_empty() && try_ > 0
//!     }
//! }
//! # let _ = |colony: &ColonyRef| colony.breed(2).tell().is_ok();
//! ```

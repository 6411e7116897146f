//! Actors within one process, the macros and the test kit.

mod behaviors;
#[cfg(feature = "full")]
mod delivery;
#[cfg(feature = "full")]
mod dispatch;
mod dsl;
mod lifecycle;
mod limits;
mod messaging;
mod patterns;
#[cfg(feature = "full")]
mod pitfalls;
#[cfg(feature = "full")]
mod router;
#[cfg(feature = "full")]
mod stream;
#[cfg(feature = "full")]
mod system;
mod testkit;

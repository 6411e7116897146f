//! Actors within one process, the macros and the test kit.

mod behaviors;
mod delivery;
mod dispatch;
mod dsl;
mod lifecycle;
mod messaging;
mod patterns;
mod pitfalls;
mod router;
mod stream;
mod system;
mod testkit;

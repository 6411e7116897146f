//! Asks, tells, replies, protocols and context propagation.

mod ask;
mod basics;
mod context;
mod deadlock;
mod delayed;
mod dependencies;
mod environment;
mod error_texts;
mod expiry;
mod failures;
mod protocols;
mod replies;

//! The generated HTTP API, authorization of calls, and serving through a shutdown.

mod authorization;
mod calls;
mod client;
mod fixtures;
mod sagas;
mod shutdown;
mod streams;
mod tools;

//! Durable state and events, and a cluster on SQLite through kills.

mod events;
mod processes;
mod state;

//! Mailboxes, dispatchers and fairness.

mod bounded;
mod custom;
mod dispatcher;
mod fairness;
mod inline;
mod mailboxes;
mod spawn_order;
mod stress;
mod threads;

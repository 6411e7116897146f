//! Common pitfalls of actor frameworks. Each test is named for akt's expected behavior.
//!
//! | File | Covers |
//! |---|---|
//! | `ends.rs` | Stopping, killing, names and death watch |
//! | `failures.rs` | Failures and panics |
//! | `options.rs` | Options across restarts and on children |
//! | `messages.rs` | Replies, states, the stash, routers and full mailboxes |
//! | `leaks.rs` | Leaks in long-running systems |
//! | `service.rs` | Task-locals, timeouts, budgets and errors in a tokio service |
//! | `warnings.rs` | Errors and timers that would be lost unnoticed |
//!
//! Tests for races run many iterations on several threads.

mod ends;
mod failures;
mod leaks;
mod messages;
mod options;
mod service;
mod warnings;

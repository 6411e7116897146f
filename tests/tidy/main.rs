//! The rules of the repository, as tests: floors, file form, fences around `unsafe` and I/O, and the documents.
//!
//! A rule is a function from the [`Workspace`] to the places that break it. Each has two kinds of tests: the
//! repository keeps it, and a small planted tree that breaks it is found out, so that no rule is empty.
//!
//! | file | rules |
//! |---|---|
//! | `layers.rs` | imports go down the table in `akt/src/lib.rs` |
//! | `headers.rs` | `//!` headers |
//! | `restrictions.rs` | where `unsafe` may stand; no I/O in `proto` |
//! | `modules.rs` | no file outside the module tree |
//! | `leftovers.rs` | unfinished work, ignored tests, sleeping tests |
//! | `paths.rs` | paths of one machine, registries |
//! | `codes.rs` | every `AKT` number is shown by a program that does not compile, and explained |
//! | `contracts.rs` | a lock file of what travels between nodes is complete |
//! | `docs.rs` | the documents exist, with what they link to; their program is the example |
//!
//! [`Workspace`]: workspace::Workspace

mod codes;
mod contracts;
mod docs;
mod headers;
mod layers;
mod leftovers;
mod modules;
mod paths;
mod planted;
mod restrictions;
mod source;
mod workspace;

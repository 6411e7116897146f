//! Repository lints, run as tests.
//!
//! A rule is a function from the [`Workspace`] to its violations. Each rule is tested against the
//! repository, which must pass, and against a small fixture, which must fail.
//!
//! | File | Checks |
//! |---|---|
//! | `layers.rs` | Imports follow the layer table in `akt/src/lib.rs` |
//! | `folders.rs` | Each folder of `persistence` and `grain` keeps its rule |
//! | `cycles.rs` | The files of `admin` have no import cycle |
//! | `headers.rs` | Every file has a `//!` header |
//! | `restrictions.rs` | `unsafe` only in listed files; no I/O in `proto` |
//! | `modules.rs` | No file is outside the module tree |
//! | `leftovers.rs` | No unfinished work, ignored tests or sleeping tests |
//! | `bindings.rs` | No statement binds unrelated values as a tuple |
//! | `removed.rs` | Only the changelog and the upgrade guide name the removed versions of the defaults |
//! | `paths.rs` | No machine-specific paths or registries |
//! | `codes.rs` | Every `AKT` code has a compile-fail test and an explanation |
//! | `contracts.rs` | Contract lock files are complete |
//! | `docs.rs` | Documents exist, links resolve, examples are compiled, and the README matches its example |
//! | `tutorial.rs` | The edits in the tutorial turn the template into the `tickets` example |
//! | `workflow.rs` | The GitHub workflow runs every step of `.ci/run` and `.ci/full` |
//!
//! [`Workspace`]: workspace::Workspace

mod bindings;
mod codes;
mod contracts;
mod cycles;
mod docs;
mod folders;
mod headers;
mod layers;
mod leftovers;
mod modules;
mod paths;
mod planted;
mod removed;
mod restrictions;
mod source;
mod tutorial;
mod workflow;
mod workspace;

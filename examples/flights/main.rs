//! Replays a year of flights in chronological order through a cluster of actors.
//!
//! Each aircraft, airport and carrier is a grain on one of the nodes. A flight is sent to its
//! aircraft, which notifies both airports and the carrier. Their counters form the result.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`args`] | the command line |
//! | [`code`], [`number`], [`row`], [`data`], [`import`] | loading and parsing flights |
//! | [`tally`] | counters and consistency checks |
//! | [`grains`] | the actors that count |
//! | [`desk`] | the per-node registry of grains |
//! | [`reader`], [`pace`] | sending flights, and rate limiting |
//! | [`collect`] | collecting the result |
//! | [`durable`] | the grains and the reader for `--chaos` and `--store` |
//! | [`replay`] | a replay, in one process or in several |
//! | [`launch`], [`child`] | the launcher of several processes |
//! | [`node`] | a node process |
//! | [`orders`] | the control protocol between launcher and nodes |
//! | [`interrupt`] | Ctrl-C |
//! | [`mod@reference`], [`verify`] | `--verify` |
//! | [`names`], [`report`], [`progress`] | terminal output |
//! | [`json`] | JSON output |
//! | [`run`] | the top-level sequence |
//! | `contracts` | the wire schema test |

use std::fmt::Display;
use std::io::{self, Write};
use std::process::ExitCode;

use args::Role;

mod args;
mod child;
mod code;
mod collect;
#[cfg(test)]
mod contracts;
mod dashboard;
mod data;
mod desk;
mod durable;
mod grains;
mod import;
mod interrupt;
mod json;
mod launch;
mod names;
mod node;
mod number;
mod orders;
mod pace;
mod progress;
mod reader;
mod reference;
mod replay;
mod report;
mod row;
mod run;
mod tally;
mod verify;

fn main() -> ExitCode {
    match Role::read() {
        Role::Node(args) => node::main(&args),
        Role::Program(args) => {
            interrupt::guard(move |interrupt| match run::run(&args, interrupt) {
                Ok(()) => ExitCode::SUCCESS,
                Err(error) => {
                    print_error(&error);
                    ExitCode::FAILURE
                }
            })
        }
    }
}

/// Prints an error to stderr.
fn print_error(why: &dyn Display) {
    // If stderr is closed, the exit code still reports the failure.
    let _ = writeln!(io::stderr().lock(), "flights: {why}");
}

//! Runs the same small bank in five frameworks and compares lines of code and API concepts used.
//!
//! `cargo bench -p akt-benches --bench bank` prints the table in `RESULTS.md`. Lines are counted
//! after rustfmt, without blank lines and comments. Each program follows its framework's
//! documentation.
#![allow(clippy::print_stdout, reason = "a bench reports")]
#![allow(
    unreachable_pub,
    clippy::disallowed_methods,
    clippy::use_self,
    reason = "the programs are as users write them"
)]

use std::error::Error;
use std::fmt::Write as _;

mod actix;
mod akt;
mod kameo;
mod ractor;
mod tarpc;

struct Bank {
    name: &'static str,
    source: &'static str,
    /// The framework concepts that the program uses.
    concepts: &'static [&'static str],
    /// Whether the program has typed handler errors, typed references in messages, and support for
    /// remote callers.
    has: [bool; 3],
}

const ALL: [Bank; 5] = [
    Bank {
        name: "akt",
        source: include_str!("akt.rs"),
        concepts: &[
            "#[message",
            "#[actor",
            "#[handlers]",
            "#[handler]",
            "AccountRef",
            "ActorSystem",
            "spawn",
            "AskError",
        ],
        has: [true, true, true],
    },
    Bank {
        name: "kameo",
        source: include_str!("kameo.rs"),
        concepts: &[
            "derive(Actor",
            "#[messages]",
            "#[message]",
            "ActorRef",
            "Deposit {",
            "ask",
            "spawn",
            "SendError",
        ],
        has: [true, true, false],
    },
    Bank {
        name: "ractor",
        source: include_str!("ractor.rs"),
        concepts: &[
            "impl Actor",
            "Msg",
            "State",
            "Arguments",
            "pre_start",
            "handle",
            "ActorProcessingErr",
            "ActorRef",
            "RpcReplyPort",
            "call!",
            "Actor::spawn",
        ],
        has: [true, true, false],
    },
    Bank {
        name: "actix",
        source: include_str!("actix.rs"),
        concepts: &[
            "derive(Message)",
            "rtype",
            "impl Actor",
            "Context",
            "Handler",
            "Addr",
            "ResponseActFuture",
            "into_actor",
            "fut::ready",
            "send",
            "start",
        ],
        has: [true, true, false],
    },
    Bank {
        name: "tarpc",
        source: include_str!("tarpc.rs"),
        concepts: &[
            "tarpc::service",
            "Context",
            "context::current",
            "transport",
            "BaseChannel",
            "Channel",
            "execute",
            "serve()",
            "BankClient",
            "client::Config",
            "spawn()",
        ],
        has: [true, false, true],
    },
];

fn lines(source: &str) -> usize {
    let lines = source.lines().map(str::trim);
    lines
        .filter(|line| !line.is_empty() && !line.starts_with("//"))
        .count()
}

fn main() -> Result<(), Box<dyn Error>> {
    let runtime = tokio::runtime::Runtime::new()?;
    runtime.block_on(akt::run())?;
    runtime.block_on(kameo::run())?;
    runtime.block_on(ractor::run())?;
    runtime.block_on(tarpc::run())?;
    ::actix::System::new().block_on(actix::run())?;

    let mut table = String::from(
        "| | lines | concepts | typed errors | typed references | callers in other processes |\n|---|--:|--:|---|---|---|\n",
    );
    for bank in &ALL {
        for concept in bank.concepts {
            assert!(bank.source.contains(concept), "{}: {concept}", bank.name);
        }
        let has = bank.has.map(|has| if has { "yes" } else { "no" });
        writeln!(
            table,
            "| {} | {} | {} | {} |",
            bank.name,
            lines(bank.source),
            bank.concepts.len(),
            has.join(" | ")
        )?;
    }
    print!("{table}");
    assert!(
        include_str!("../../RESULTS.md").contains(&table),
        "the table in RESULTS.md is out of date"
    );
    Ok(())
}

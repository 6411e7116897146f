//! The same small bank in five frameworks, run and counted: how much a user writes, and how much of the framework that names.
//!
//! `cargo bench -p akt-benches --bench bank` prints the table in `RESULTS.md`. Lines are those that are neither blank nor
//! comments, formatted by rustfmt; the programs are as the documentation of each framework has them.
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
    /// What of the framework its user has to know.
    concepts: &'static [&'static str],
    /// Whether a caller gets the handler's own error; whether there are typed references that can be in messages; whether callers can
    /// be in other processes, with the program as it is.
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

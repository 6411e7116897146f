//! Compares the compile time of akt with that of other frameworks that generate code.
//!
//! `cargo bench -p akt-benches --no-default-features --bench compile` generates a crate per
//! framework, with 100 actors, ten handlers per actor and a call to each handler. It times a clean
//! build of that crate with its dependencies already built. The last column is the macro expansion
//! time per handler, including derives.
//!
//! Shorten a run with `--actors 10`, `--rounds 1` or `--only akt`.
#![allow(
    clippy::print_stdout,
    clippy::disallowed_methods,
    reason = "a bench reports, and reads its own arguments"
)]

use std::error::Error;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use akt_benches::{median, now};

const HANDLERS: usize = 10;

struct Framework {
    name: &'static str,
    dependencies: fn() -> String,
    /// Generates the source of one actor, which gets its own module.
    actor: fn() -> String,
}

const ALL: [Framework; 5] = [
    Framework {
        name: "akt",
        dependencies: akt_itself,
        actor: || akt_actor("#[actor]"),
    },
    Framework {
        name: "akt, remote",
        dependencies: akt_itself,
        actor: || akt_actor("#[actor(remote)]"),
    },
    Framework {
        name: "kameo",
        dependencies: || "kameo = \"=0.22.2\"".to_owned(),
        actor: kameo_actor,
    },
    Framework {
        name: "ractor",
        dependencies: || "ractor = \"=0.16.5\"".to_owned(),
        actor: ractor_actor,
    },
    Framework {
        name: "tarpc",
        dependencies: || {
            "futures = \"0.3\"\nserde = { version = \"1\", features = [\"derive\"] }\ntarpc = { version = \"=0.38.0\", features = [\"tokio1\", \"serde1\"] }".to_owned()
        },
        actor: tarpc_actor,
    },
];

/// One line for each handler.
fn each(line: impl Fn(usize) -> String) -> String {
    (0..HANDLERS).map(line).collect()
}

/// Makes half of the handlers async, for frameworks that support both kinds.
fn asyncness(handler: usize) -> &'static str {
    if handler.is_multiple_of(2) {
        "async "
    } else {
        ""
    }
}

fn akt_itself() -> String {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../akt");
    format!("akt = {{ path = {root:?}, features = [\"macros\", \"remote\"] }}")
}

fn akt_actor(attribute: &str) -> String {
    let handlers = each(|n| {
        let asyncness = asyncness(n);
        format!(
            "#[handler] pub {asyncness}fn h{n}(&mut self, amount: u64, name: String) -> u64 {{ self.sum += amount + name.len() as u64; self.sum }}\n"
        )
    });
    let calls = each(|n| format!("desk.h{n}(1, String::new()).await?;\n"));
    format!(
        "use akt::prelude::*;
        {attribute} pub struct Desk {{ sum: u64 }}
        #[handlers] impl Desk {{ {handlers} }}
        pub async fn work(system: &ActorSystem) -> Result<(), Box<dyn std::error::Error>> {{
            let desk = system.spawn(Desk {{ sum: 0 }}).await?;
            {calls}
            Ok(())
        }}"
    )
}

fn kameo_actor() -> String {
    let handlers = each(|n| {
        let asyncness = asyncness(n);
        format!(
            "#[message] pub {asyncness}fn h{n}(&mut self, amount: u64, name: String) -> u64 {{ self.sum += amount + name.len() as u64; self.sum }}\n"
        )
    });
    let calls = each(|n| format!("desk.ask(H{n} {{ amount: 1, name: String::new() }}).await?;\n"));
    format!(
        "use kameo::prelude::*;
        #[derive(Actor)] pub struct Desk {{ sum: u64 }}
        #[messages] impl Desk {{ {handlers} }}
        pub async fn work() -> Result<(), Box<dyn std::error::Error>> {{
            let desk = Desk::spawn(Desk {{ sum: 0 }});
            {calls}
            Ok(())
        }}"
    )
}

fn ractor_actor() -> String {
    let variants = each(|n| format!("H{n}(u64, String, RpcReplyPort<u64>),\n"));
    let arms = each(|n| {
        format!(
            "DeskMessage::H{n}(amount, name, reply) => {{ *sum += amount + name.len() as u64; reply.send(*sum)?; }}\n"
        )
    });
    let calls = each(|n| format!("ractor::call!(desk, DeskMessage::H{n}, 1, String::new())?;\n"));
    format!(
        "use ractor::{{Actor, ActorProcessingErr, ActorRef, RpcReplyPort}};
        pub enum DeskMessage {{ {variants} }}
        pub struct Desk;
        impl Actor for Desk {{
            type Msg = DeskMessage; type State = u64; type Arguments = ();
            async fn pre_start(&self, _: ActorRef<DeskMessage>, (): ()) -> Result<u64, ActorProcessingErr> {{ Ok(0) }}
            async fn handle(&self, _: ActorRef<DeskMessage>, message: DeskMessage, sum: &mut u64) -> Result<(), ActorProcessingErr> {{
                match message {{ {arms} }}
                Ok(())
            }}
        }}
        pub async fn work() -> Result<(), Box<dyn std::error::Error>> {{
            let (desk, _) = Actor::spawn(None, Desk, ()).await?;
            {calls}
            Ok(())
        }}"
    )
}

fn tarpc_actor() -> String {
    let methods = each(|n| format!("async fn h{n}(amount: u64, name: String) -> u64;\n"));
    let handlers = each(|n| {
        format!(
            "async fn h{n}(self, _: Context, amount: u64, name: String) -> u64 {{ let added = amount + name.len() as u64; self.0.fetch_add(added, Relaxed) + added }}\n"
        )
    });
    let calls =
        each(|n| format!("desk.h{n}(tarpc::context::current(), 1, String::new()).await?;\n"));
    format!(
        "use std::sync::{{Arc, atomic::{{AtomicU64, Ordering::Relaxed}}}};
        use futures::StreamExt; use tarpc::{{context::Context, server::{{BaseChannel, Channel}}}};
        #[tarpc::service] pub trait Desk {{ {methods} }}
        #[derive(Clone)] pub struct DeskServer(Arc<AtomicU64>);
        impl Desk for DeskServer {{ {handlers} }}
        pub async fn work() -> Result<(), Box<dyn std::error::Error>> {{
            let (client, server) = tarpc::transport::channel::unbounded();
            let served = BaseChannel::with_defaults(server).execute(DeskServer(Arc::default()).serve());
            let _server = served.for_each(|answer| async {{ drop(answer); }});
            let desk = DeskClient::new(tarpc::client::Config::default(), client).spawn();
            {calls}
            Ok(())
        }}"
    )
}

/// Writes the crate and builds its dependencies.
fn prepare(framework: &Framework, actors: usize, root: &Path) -> Result<PathBuf, Box<dyn Error>> {
    let folder = root.join(framework.name.replace(", ", "-"));
    fs::create_dir_all(folder.join("src"))?;
    let manifest = format!(
        "[package]\nname = \"desks\"\nversion = \"0.0.0\"\nedition = \"2024\"\n[dependencies]\n{}\n[workspace]\n",
        (framework.dependencies)()
    );
    fs::write(folder.join("Cargo.toml"), manifest)?;
    let file = folder.join("src/lib.rs");
    fs::write(&file, "")?;
    for command in ["check", "build"] {
        cargo(command, &folder, root)?;
    }
    let mut source = String::new();
    for actor in 0..actors {
        writeln!(source, "pub mod desk{actor} {{ {} }}", (framework.actor)())?;
    }
    fs::write(&file, source)?;
    Ok(folder)
}

fn cargo(command: &str, folder: &Path, root: &Path) -> Result<(), Box<dyn Error>> {
    let output = Command::new(env!("CARGO"))
        .args([command, "--quiet"])
        .current_dir(folder)
        .env("CARGO_TARGET_DIR", root.join("target"))
        .env("CARGO_INCREMENTAL", "0")
        .output()?;
    if output.status.success() {
        return Ok(());
    }
    Err(String::from_utf8_lossy(&output.stderr).into())
}

/// Returns the build time in seconds, excluding dependencies.
fn time(command: &str, folder: &Path, root: &Path) -> Result<f64, Box<dyn Error>> {
    let source = folder.join("src/lib.rs");
    fs::write(&source, fs::read(&source)?)?;
    let start = now();
    cargo(command, folder, root)?;
    Ok(start.elapsed().as_secs_f64())
}

/// Returns the macro expansion time in seconds, from an extra check with an unstable rustc option.
fn expansion(folder: &Path, root: &Path) -> Result<f64, Box<dyn Error>> {
    let source = folder.join("src/lib.rs");
    fs::write(&source, fs::read(&source)?)?;
    let output = Command::new(env!("CARGO"))
        .args([
            "rustc",
            "--quiet",
            "--profile",
            "check",
            "--",
            "-Ztime-passes",
        ])
        .current_dir(folder)
        .env("CARGO_TARGET_DIR", root.join("target"))
        .env("CARGO_INCREMENTAL", "0")
        .env("RUSTC_BOOTSTRAP", "1")
        .output()?;
    let text = String::from_utf8_lossy(&output.stderr);
    let pass = text
        .lines()
        .find(|line| line.ends_with("macro_expand_crate"));
    let seconds = pass.and_then(|line| line.strip_prefix("time:")?.split(';').next());
    Ok(seconds
        .ok_or("the compiler does not say it")?
        .trim()
        .parse()?)
}

fn option<T: std::str::FromStr>(name: &str) -> Option<T> {
    let mut arguments = std::env::args().skip_while(|argument| argument != name);
    arguments.nth(1)?.parse().ok()
}

fn main() -> Result<(), Box<dyn Error>> {
    let actors = option("--actors").unwrap_or(100);
    let rounds = option("--rounds").unwrap_or(5);
    let only: Option<String> = option("--only");
    let root = akt_benches::folder()?.join("compile");
    let mut crates = Vec::new();
    for framework in ALL
        .iter()
        .filter(|it| only.as_ref().is_none_or(|only| it.name == only))
    {
        crates.push((
            framework.name,
            prepare(framework, actors, &root)?,
            [const { Vec::new() }; 2],
        ));
    }
    for _ in 0..rounds {
        for (_, folder, seconds) in &mut crates {
            for (command, seconds) in ["check", "build"].into_iter().zip(seconds) {
                seconds.push(time(command, folder, &root)?);
            }
        }
    }
    println!(
        "{actors} actors with {HANDLERS} handlers: seconds for the crate alone, medians of {rounds}\n"
    );
    println!("| | cargo check | cargo build | expansion of a handler |\n|---|--:|--:|--:|");
    for (name, folder, [check, build]) in &crates {
        let expansion = expansion(folder, &root)? * 1000.0 / (actors * HANDLERS) as f64;
        println!(
            "| {name} | {:.1} | {:.1} | {expansion:.1} ms |",
            median(check),
            median(build)
        );
    }
    Ok(())
}

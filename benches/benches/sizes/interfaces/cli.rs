//! The `akt` command, beside a running node. The time includes starting its process.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use tokio::runtime::Runtime;

use super::input::{Input, Item};
use super::json::{decode, parse};
use super::server::{DATA_TOKEN, Server};
use super::typed::{self, Layout};
use crate::{is_selected, report};

const USUAL_SIZE: u32 = 500;

/// Checks what a command has printed.
type Check = fn(&str, &[Item]);

/// In a command, `SHELF` stands for the input's key, and `STORE` for the store's URL.
const COMMANDS: &[(&str, Layout, &str, Check)] = &[
    (
        "cli_show",
        Layout::State,
        "data show Shelf SHELF --json",
        check_state,
    ),
    (
        "cli_entries",
        Layout::Collection,
        "data entries Shelf SHELF log --json",
        check_entries,
    ),
    ("cli_keys", Layout::Grains, "data keys Product", check_keys),
    (
        "cli_export",
        Layout::Grains,
        "store export STORE backup.akt --json",
        check_export,
    ),
];

pub fn run() {
    let program = std::env::var_os("CLI_PROGRAM").unwrap_or_default();
    let program = std::fs::canonicalize(program);
    for &(name, layout, words, check) in COMMANDS {
        if !is_selected(name) {
            continue;
        }
        match &program {
            Ok(program) => report(name, USUAL_SIZE, |size| {
                let input = Input::generate(size);
                let (printed, time) = run_command(program, words, layout, &input);
                check(&printed, &input.items);
                time / size
            }),
            Err(_) => {
                println!("{name:28} skipped: CLI_PROGRAM is not the path of the `akt` command")
            }
        }
    }
}

/// Returns the command's output and time. Each run has a new store, because some commands read all of it.
fn run_command(program: &Path, words: &str, layout: Layout, input: &Input) -> (String, Duration) {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Server::start());
    runtime.block_on(typed::store(server.node.system(), layout, input));

    let shelf = input.shelf.to_string();
    let arguments = words.split(' ').map(|word| match word {
        "SHELF" => shelf.as_str(),
        "STORE" => server.store_url.as_str(),
        _ => word,
    });
    let admin = server.node.admin().unwrap().local_addr().unwrap();
    let mut command = Command::new(program);
    command
        .args(arguments)
        .current_dir(server.folder.path())
        .env_clear()
        .env("AKT_ADMIN_URL", format!("http://{admin}"))
        .env("AKT_DATA_TOKEN", DATA_TOKEN);

    let began = Instant::now();
    let output = command.output().unwrap();
    let time = began.elapsed();
    assert!(output.status.success(), "{words}: {output:?}");

    runtime.block_on(server.node.shutdown());
    (String::from_utf8(output.stdout).unwrap(), time)
}

fn check_state(printed: &str, items: &[Item]) {
    let grain = parse(printed);
    let shown = grain["state"]["items"].as_array().unwrap();
    assert_eq!(shown.iter().map(decode).collect::<Vec<_>>(), items);
}

fn check_entries(printed: &str, items: &[Item]) {
    let shown = printed.lines().map(|line| decode(&parse(line)["value"]));
    assert_eq!(shown.collect::<Vec<_>>(), items);
}

fn check_keys(printed: &str, items: &[Item]) {
    let keys: BTreeSet<u32> = printed.lines().map(|key| key.parse().unwrap()).collect();
    let ids: BTreeSet<u32> = items.iter().map(|item| item.id).collect();
    assert_eq!(keys, ids);
}

/// The store also has entities of akt's own.
fn check_export(printed: &str, items: &[Item]) {
    let entities = parse(printed)["entities"].as_u64().unwrap();
    assert!(entities >= items.len() as u64, "{printed}");
}

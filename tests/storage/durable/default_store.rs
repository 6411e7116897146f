//! The default store needs no setting, but is not created below a directory that has it.

use std::path::Path;
use std::{env, fs};

use akt_tests::support::rerun_test;

use crate::durable::fixtures::*;

/// Has the system name of the child process.
const CHILD: &str = "AKT_TEST_SYSTEM_NAME";

/// Returns the output of a program that adds an item to a list.
fn run_in(folder: &Path, name: &str, store: Option<&str>) -> String {
    fs::create_dir_all(folder).unwrap();
    let mut command = rerun_test();
    command.arg("--nocapture").current_dir(folder);
    command.env(CHILD, name).env_remove("AKT_STORE");
    command.envs(store.map(|url| ("AKT_STORE", url)));
    String::from_utf8(command.output().unwrap().stdout).unwrap()
}

async fn add_item(name: String) {
    let node = Node::builder(name).handle_signals(false).grain::<List>();
    match node.start().await {
        Ok(node) => {
            list(&node, "a").push(1).await.unwrap();
            println!("items: {:?}", list(&node, "a").items().await.unwrap());
            node.shutdown().await;
        }
        Err(error) => println!("refused: {error}"),
    }
}

#[tokio::test]
async fn start_in_a_subdirectory_is_refused() {
    if let Ok(name) = env::var(CHILD) {
        return add_item(name).await;
    }
    let root = tempfile::tempdir().unwrap();
    let own_file = Some("sqlite:akt-data/shop.db");
    for (folder, name, store, expected) in [
        ("project", "shop", None, "items: [1]"),
        ("project/src/bin", "shop", None, "would start empty here"),
        ("project", "shop", None, "items: [1, 1]"),
        ("project/src", "other", None, "items: [1]"),
        ("sibling", "shop", None, "items: [1]"),
        ("project/src", "shop", own_file, "items: [1]"),
        ("project/src", "shop", None, "items: [1, 1]"),
    ] {
        let printed = run_in(&root.path().join(folder), name, store);
        assert!(printed.contains(expected), "{folder}, {name}: {printed}");
    }
}

//! A setting is obeyed, or the start fails.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;
use std::{env, fs};

use akt::Node;
use akt::cluster::discovery::Static;
use akt::node::NodeBuilder;
use akt::persistence::MemoryStore;
use akt::remote::Identity;
use akt_tests::support::rerun_test;

/// Has the argument of the child's `.store(..)`, if any.
const CHILD: &str = "AKT_TEST_PROGRAM_STORE";
const SECRET: &str = "hunter2";

/// Starts a node and prints its log or its error, if this is the child process.
async fn run_as_child() -> bool {
    let Ok(store) = env::var(CHILD) else {
        return false;
    };
    tracing_subscriber::fmt().with_ansi(false).init();
    let node = Node::builder("shop").handle_signals(false);
    let node = match &*store {
        "" => node,
        "opened" => node.store(MemoryStore::new()),
        url => node.store(url),
    };
    match node.start().await {
        Ok(node) => drop(node.shutdown().await),
        Err(error) => println!("refused: {error}"),
    }
    true
}

/// Returns the output of a node that has `variables`, which are `NAME=VALUE` pairs between spaces.
fn start(store: &str, variables: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let pairs = variables
        .split_whitespace()
        .map(|pair| pair.split_once('=').unwrap());
    let mut command = rerun_test();
    command
        .arg("--nocapture")
        .current_dir(folder.path())
        .env(CHILD, store)
        .envs(pairs);
    let printed = String::from_utf8(command.output().unwrap().stdout).unwrap();
    assert!(!printed.contains(SECRET), "{printed}");
    printed
}

#[track_caller]
fn assert_refused(store: &str, variables: &str, reason: &str) {
    let printed = start(store, variables);
    let error = printed.split_once("refused: ").unwrap_or_default().1;
    assert!(error.contains(reason), "{store} {variables}: {printed}");
}

#[track_caller]
fn assert_starts(store: &str, variables: &str) -> String {
    let printed = start(store, variables);
    assert!(
        printed.contains("node started"),
        "{store} {variables}: {printed}"
    );
    printed
}

#[tokio::test]
async fn variable_that_cannot_be_obeyed_fails_the_start() {
    if run_as_child().await {
        return;
    }
    for (variables, reason) in [
        ("AKT_STORE=", "AKT_STORE is empty"),
        ("AKT_SEEDS=", "AKT_SEEDS is empty"),
        ("AKT_DATA_DIR=", "AKT_DATA_DIR is empty"),
        ("AKT_LISTEN=", "AKT_LISTEN is empty"),
        ("AKT_SEEDS=,", "names no seed"),
        ("AKT_STORE=\"hunter2\"", "AKT_STORE has quotes"),
        ("AKT_ROLES='hunter2'", "AKT_ROLES has quotes"),
        ("AKT_STORE_URL=hunter2", "did you mean AKT_STORE?"),
        #[cfg(unix)]
        ("akt_store=hunter2", "did you mean AKT_STORE?"),
        ("AKT_SEED=127.0.0.1:1", "did you mean AKT_SEEDS?"),
        ("AKT_LISTNE=hunter2", "did you mean AKT_LISTEN?"),
        ("AKT_DATABASE_URL=hunter2", "AKT_DATABASE_URL is unknown"),
        ("AKT_PORT=7100", "AKT_PORT is unknown"),
        ("AKT_SERVICE_HOST=x AKT_STOR=x", "AKT_STOR is unknown"),
        (
            "AKT_DEV_SECRET=hunter2",
            "AKT_DEV_SECRET: requires `listen`",
        ),
        ("AKT_TRANSPORT=tcp", "AKT_TRANSPORT: requires `listen`"),
        ("AKT_EXPECTED_SIZE=3", "AKT_EXPECTED_SIZE requires `listen`"),
        (
            "AKT_LISTEN=127.0.0.1:0 AKT_TLS_CRL=x",
            "AKT_TLS_CRL: requires",
        ),
        (
            "AKT_LISTEN=127.0.0.1:0 AKT_DEV_SECRET=hunter2 AKT_GOSSIP_INTERVAL=1ms",
            "at least 10 ms",
        ),
        ("AKT_DATA_READ_TOKEN=hunter2", "AKT_ADMIN_LISTEN"),
    ] {
        assert_refused("", variables, reason);
    }
}

#[tokio::test]
async fn variables_of_other_programs_do_not_stop_a_node() {
    if run_as_child().await {
        return;
    }
    for variables in [
        "",
        "AKT_SEED=7 AKT_LOCK=write AKT_DUMP= AKT_ACCEPT_SCHEMA= AKT_EXPECTED_SIZE=1",
        "AKT_ADMIN_URL=x AKT_ADMIN_TOKEN=hunter2 AKT_DATA_TOKEN=hunter2",
        "AKT=x AKTOR_STORE=x MY_AKT_STORE=x",
        // Kubernetes, for Services named `akt` and `akt-store`.
        "AKT_SERVICE_HOST=x AKT_SERVICE_PORT=1 AKT_SERVICE_PORT_ADMIN=1 AKT_PORT=udp://x:1 \
         AKT_PORT_1_UDP=udp://x:1 AKT_PORT_1_UDP_ADDR=x AKT_PORT_1_UDP_PROTO=udp AKT_PORT_1_UDP_PORT=1",
        "AKT_STORE_SERVICE_HOST=x AKT_STORE_PORT=tcp://x:1 AKT_STORE_PORT_1_TCP=tcp://x:1",
        // Docker, for links named `akt` and `akt-db`.
        "AKT_NAME=/web/akt AKT_ENV_AKT_STORE=x AKT_DB_NAME=/web/akt-db AKT_DB_PORT=tcp://x:1 AKT_DB_ENV_LANG=",
    ] {
        let printed = assert_starts("", variables);
        let summary = r#"mode="standalone" members=1 store="sqlite:akt-data/shop.db (default)""#;
        assert!(printed.contains(summary), "{printed}");
    }
}

/// Adds the words that start with `AKT_` in the scripts and sources under `path`.
fn collect_names(path: &Path, names: &mut BTreeSet<String>) {
    if path.is_dir() {
        for entry in path.read_dir().unwrap().map(Result::unwrap) {
            if !["target", "node_modules"]
                .iter()
                .any(|it| entry.file_name() == *it)
            {
                collect_names(&entry.path(), names);
            }
        }
    } else if !path.ends_with("environment.rs")
        && let Ok(text) = fs::read_to_string(path)
    {
        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let words = words.filter(|word| word.starts_with("AKT_") && !word.ends_with('_'));
        names.extend(words.map(str::to_owned));
    }
}

/// A script's variable reaches every node that its tests start.
#[tokio::test]
async fn every_variable_in_the_repository_is_known() {
    if run_as_child().await {
        return;
    }
    let mut names = BTreeSet::new();
    for folder in [
        ".ci",
        ".github",
        "akt/src",
        "akt-macros",
        "akt-mongodb",
        "benches",
        "deploy",
        "examples",
        "tests",
    ] {
        collect_names(&Path::new("..").join(folder), &mut names);
    }
    assert!(names.contains("AKT_RUNS"), "{names:?}");
    let variables: Vec<_> = names.iter().map(|name| format!("{name}=1")).collect();
    // A node reports all unknown names before it parses any value.
    let printed = start("", &variables.join(" "));
    assert!(
        printed.contains("refused: ") && !printed.contains("is unknown"),
        "{printed}"
    );
}

#[tokio::test]
async fn store_variable_replaces_only_the_url_of_a_lasting_store() {
    if run_as_child().await {
        return;
    }
    let production = "AKT_STORE=sqlite:production.db";
    for store in [
        "memory:",
        "sqlite::memory:",
        "sqlite:test?mode=memory",
        "opened",
    ] {
        assert_refused(store, production, "AKT_STORE cannot replace");
        assert_starts(store, "");
    }
    for store in ["", "sqlite:development.db"] {
        let printed = assert_starts(store, production);
        assert!(printed.contains("sqlite:production.db"), "{printed}");
    }
    assert_starts("memory:", "AKT_STORE=memory:");
}

#[tokio::test]
async fn builder_calls_that_conflict_fail_the_start() {
    const SEEDS: [&str; 1] = ["127.0.0.1:1"];
    const SECOND: Duration = Duration::from_secs(1);
    let alone = || Node::builder("shop").read_env(false).handle_signals(false);
    let member = || {
        alone()
            .listen("127.0.0.1:0")
            .identity(Identity::development("conflicts").unwrap())
    };
    let discovering = |node: NodeBuilder| node.discovery(Static::new(SEEDS)).expected_size(1);
    for (node, reason) in [
        (discovering(member().seeds(SEEDS)), "cannot be combined"),
        (discovering(member()).seeds(SEEDS), "cannot be combined"),
        (
            discovering(member().cluster(|it| it.seeds(SEEDS))),
            "cannot be combined",
        ),
        (
            discovering(member()).cluster(|it| it.seeds(SEEDS)),
            "cannot be combined",
        ),
        (
            discovering(alone()).cluster(|it| it.seeds([""; 0])),
            "`discovery` requires `listen`",
        ),
        (
            alone().cluster(|it| it.seeds(SEEDS)),
            "`seeds` requires `listen`",
        ),
        (alone().expected_size(3), "requires `listen`"),
        (
            alone().remote(|it| it.bind("127.0.0.1:0")),
            "requires `listen`",
        ),
        (
            member().cluster(|it| it.down_after(SECOND).suspect_after(2 * SECOND)),
            "at least `suspect_after`",
        ),
    ] {
        let error = node.start().await.unwrap_err().to_string();
        assert!(error.contains(reason), "{reason}: {error}");
    }
    for node in [
        member().cluster(|it| it.seeds(SEEDS).seeds([""; 0])),
        member().cluster(|it| it.down_after(SECOND)),
        member().cluster(|it| it.suspect_after(10 * SECOND)),
    ] {
        node.start().await.unwrap().shutdown().await;
    }
}

//! The API as other tools see it: a fuzzer, a client generator and a browser.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use axum::response::Html;
use axum::routing::get;
use serde_json::json;

use crate::admin::http::eventually;
use crate::admin::webdriver::Browser;
use crate::http::fixtures::{
    Account, Echo, Review, Server, Vault, authenticate, bare, host, member, runtime,
};
use akt_tests::support::Wait;

fn server() -> Server {
    let runtime = runtime();
    let node = runtime.wait(host().start()).unwrap();
    let api = akt::http::Api::new(node.system())
        .grain::<Account>()
        .grain::<Echo>()
        .grain::<Vault>();
    let api = api
        .saga::<Review>()
        .signal::<Review, crate::http::fixtures::Approval>();
    let api = api
        .timeout(Duration::from_secs(30))
        .authorize(authenticate, |_| true);
    Server::start(&runtime, node.system(), 0, api)
}

/// Runs a program of the Python environment that `.ci/services` has prepared.
#[track_caller]
fn run(directory: &Path, program: &str, arguments: &[&str]) {
    let tools = std::env::var("AKT_TEST_PYTHON_BIN").expect("run this test through .ci/services");
    let output = Command::new(Path::new(&tools).join(program))
        .args(arguments)
        .current_dir(directory)
        .env("PATH", &tools)
        .env("NO_PROXY", "127.0.0.1")
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    println!("{printed}");
    assert!(output.status.success(), "{program} failed");
}

/// Set `AKT_RUNS` for that many examples per operation, from a random seed that it prints.
#[test]
#[ignore = "needs .ci/services"]
fn schemathesis_finds_no_violation() {
    let server = server();
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(
        directory.path().join("schemathesis.toml"),
        include_str!("schemathesis.toml"),
    )
    .unwrap();
    let url = format!("http://{}/api/openapi.json", server.address);
    let runs = std::env::var("AKT_RUNS").ok();
    let mut arguments = vec![
        "run",
        &url,
        "--max-examples",
        runs.as_deref().unwrap_or("10"),
    ];
    if runs.is_none() {
        arguments.push("--generation-deterministic");
    }
    run(directory.path(), "schemathesis", &arguments);
}

#[test]
#[ignore = "needs .ci/services"]
fn pattern_of_a_duration_states_its_range() {
    const CHECK: &str = "
import json, re, sys
wait = json.load(open('openapi.json'))['components']['schemas'][sys.argv[1]]['properties']['wait']
for text in ['0s', '1.5s', f'{2**64 - 1}.999999999s']:
    assert re.search(wait['pattern'], text), text
assert not re.search(wait['pattern'], f'{2**64}s')
";
    let server = server();
    let directory = tempfile::tempdir().unwrap();
    let document = server.begin("GET", "/openapi.json", &["Authorization: Bearer ada"], "");
    std::fs::write(
        directory.path().join("openapi.json"),
        document.response().body,
    )
    .unwrap();
    run(directory.path(), "python", &["-c", CHECK, "SampleInput"]);
}

#[test]
#[ignore = "needs .ci/services"]
fn generated_client_makes_calls() {
    let server = server();
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    let document = server.begin("GET", "/openapi.json", &["Authorization: Bearer ada"], "");
    std::fs::write(directory.join("openapi.json"), document.response().body).unwrap();
    let generate = "generate --path openapi.json --meta none --output-path shop --fail-on-warning";
    run(
        directory,
        "openapi-python-client",
        &generate.split(' ').collect::<Vec<_>>(),
    );
    let url = format!("http://{}/api", server.address);
    run(
        directory,
        "python",
        &["-c", include_str!("generated_client.py"), &url],
    );
}

/// The page's node is replaced twice, while another node goes on writing events.
#[test]
#[ignore = "needs .ci/services"]
fn event_source_misses_and_repeats_nothing_across_restarts() {
    const PAGE: &str = "<script>
        window.seen = [];
        const source = new EventSource('Account/a/events');
        source.onmessage = event => seen.push(JSON.parse(event.data).Deposited);
    </script>";
    let directory = tempfile::tempdir().unwrap();
    let store = format!("sqlite:{}", directory.path().join("shop.db").display());
    let runtime = runtime();
    let writer = runtime
        .wait(member(host().store(store.as_str()), None).start())
        .unwrap();
    let serve = |port| {
        let node = runtime
            .wait(member(bare().store(store.as_str()), Some(&writer)).start())
            .unwrap();
        let api = akt::http::Api::new(node.system())
            .events::<Account>()
            .public();
        Server::start(
            &runtime,
            node.system(),
            port,
            api.route("/page", get(Html(PAGE))),
        )
    };
    let mut deposits = 0;
    // Returns the number of events so far.
    let mut deposit = || {
        let account = writer.grain::<Account>("a".into());
        for _ in 0..20 {
            deposits += 1;
            runtime
                .wait(async { account.deposit(deposits).await })
                .unwrap();
        }
        deposits
    };

    let mut server = serve(0);
    let port = server.address.port();
    let browser = Browser::start();
    browser.open(&format!("http://{}/api/page", server.address));
    // New events show that the current node serves the page. The number of `open` events does not,
    // because the browser may reconnect to a node that is still stopping.
    let expect_events = |count| {
        let expected: Vec<_> = (1..=count).collect();
        let seen = eventually(
            || browser.eval("seen"),
            |seen| seen.as_array().unwrap().len() >= expected.len(),
        );
        assert_eq!(seen, json!(expected));
    };
    for _ in 0..2 {
        expect_events(deposit());
        deposit();
        server.stop();
        deposit();
        server = serve(port);
    }
    expect_events(deposit());
}

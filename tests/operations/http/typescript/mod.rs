//! The generated client under `tsc` and Node.js, and the explorer in a browser.

use std::fs;
use std::path::Path;
use std::process::Command;

use akt::grain::live::Broadcast;
use akt::prelude::*;
use akt_tests::support::Wait;
use serde_json::json;
use tempfile::TempDir;

use crate::admin::webdriver::Browser;
use crate::http::fixtures::{Account, Server, api, authenticate, host, runtime};
use crate::http::nginx::{Nginx, site_of_the_manual};
use crate::http::serde::oracle;
use crate::http::socket::fixtures::Board;

const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../akt/src/http/client");
/// Also has the stricter checks that project templates enable.
const TSC: &str = "tsc --strict --target es2022 --module es2022 --moduleResolution bundler --skipLibCheck \
    --noUncheckedIndexedAccess --exactOptionalPropertyTypes --noUnusedLocals --noUnusedParameters \
    --erasableSyntaxOnly --verbatimModuleSyntax --removeComments --outDir out";

/// Has the name of a type that the runtime uses, and `*/` in its docs.
#[message]
pub struct Response {
    pub total: u64,
}

impl Broadcast for Response {
    const NAME: &'static str = "new-total";
}

#[grain(key = u64, name = "Tally", durable)]
#[derive(Default)]
pub struct Tally {
    total: u64,
}

#[handlers]
impl Tally {
    #[handler(http)]
    pub fn add(&mut self, amount: u64, ctx: &mut Ctx<Self>) {
        self.total += amount;
        ctx.broadcast(&Response { total: self.total }).unwrap();
    }

    #[handler(http(watch))]
    pub fn total(&self) -> Result<u64, String> {
        match self.total {
            0 => Err("empty".to_owned()),
            total => Ok(total),
        }
    }
}

fn server() -> Server {
    let runtime = runtime();
    let node = runtime
        .wait(host().grain::<Tally>().grain::<Board>().start())
        .unwrap();
    let router = api(node.system())
        .events::<Account>()
        .grain::<Tally>()
        .grain::<Board>()
        .broadcasts::<Tally, Response>()
        .websocket()
        .explorer()
        .authorize(authenticate, |_| true);
    Server::start(&runtime, node.system(), 0, router)
}

/// A temporary package of ES modules.
struct Project(TempDir);

impl Project {
    fn new() -> Self {
        let project = Self(tempfile::tempdir().unwrap());
        project.write("package.json", r#"{ "type": "module" }"#);
        project
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }

    #[track_caller]
    fn run(&self, command: &str) {
        let mut words = command.split_whitespace();
        let output = Command::new(words.next().unwrap())
            .args(words)
            .current_dir(self.0.path())
            .output()
            .expect("run this test through .ci/services");
        let printed = [output.stdout, output.stderr].concat();
        assert!(
            output.status.success(),
            "{command}\n{}",
            String::from_utf8_lossy(&printed)
        );
    }
}

fn script(name: &str) -> String {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/operations/http/typescript");
    fs::read_to_string(Path::new(folder).join(name)).unwrap()
}

fn source(name: &str) -> String {
    fs::read_to_string(Path::new(SOURCES).join(name)).unwrap()
}

#[test]
fn files_are_served_only_if_enabled() {
    let statuses = |server: Server| {
        ["/client.js", "/client.ts", "/explorer"].map(|path| server.get(path).status)
    };
    assert_eq!(statuses(Server::public()), [404, 404, 404]);
    let client = Server::single(|api| api.client().authorize(authenticate, |_| false));
    assert_eq!(statuses(client), [200, 200, 404]);
    let explorer = Server::single(|api| api.explorer().client().public());
    assert_eq!(statuses(explorer), [200, 200, 200]);
}

#[test]
fn only_messages_with_optional_fields_have_an_input_type() {
    let mut client = String::new();
    let server = Server::single(|api| {
        client = api.typescript();
        api.client().public()
    });
    assert_eq!(server.get("/client.ts").body, client);
    for name in ["Sample", "SampleInput", "Tree"] {
        assert!(client.contains(&format!("export type {name} =")), "{name}");
    }
    assert!(!client.contains("TreeInput"));
}

#[test]
#[ignore = "needs .ci/services"]
fn compiled_runtime_is_current() {
    let project = Project::new();
    project.write("runtime.ts", &source("runtime.ts"));
    project.run(&format!("{TSC} runtime.ts"));
    let compiled = fs::read_to_string(project.0.path().join("out/runtime.js")).unwrap();
    let expected = format!("// Compiled from runtime.ts.\n{compiled}");
    if std::env::var_os("BLESS").is_some() {
        fs::write(Path::new(SOURCES).join("runtime.js"), &expected).unwrap();
    }
    assert!(
        source("runtime.js") == expected,
        "run this test with BLESS=1"
    );
}

#[test]
#[ignore = "needs .ci/services"]
fn types_that_serde_converts_pass_tsc_and_cross_the_client() {
    let server = oracle::server();
    let project = Project::new();
    project.write("client.ts", &server.get("/client.ts").body);
    let mut usage = format!(
        r#"import {{ connect, type types }} from "./client.js";
        const mirror = connect({{ url: "http://{}/api" }}).Mirror(1);
        async function check(input: types.CaseInput, expected: types.Case, isExact: boolean): Promise<void> {{
          const actual = await mirror.echo({{ case: input }}).then(JSON.stringify, (error) => error.code);
          if (actual !== (isExact ? JSON.stringify(expected) : "unreadable-reply")) throw new Error(actual);
        }}
        "#,
        server.address
    );
    for row in oracle::ROWS {
        // A literal may not have a property that its type lacks, and the first input has none.
        let oracle::Input::Accepted(json) = row.inputs[0] else {
            panic!("{} starts with an input that is refused", row.name);
        };
        let name = row.name;
        let written = (row.oracle)(json).unwrap();
        // JavaScript cannot even write the integers of this case.
        let json = json.replace("18446744073709551615", "9007199254740994");
        let is_exact = name != "Scalars";
        usage +=
            &format!("await check({{ {name}: {json} }}, {{ {name}: {written} }}, {is_exact});\n");
    }
    project.write("usage.ts", &usage);
    project.run(&format!("{TSC} usage.ts"));
    project.run("node out/usage.js");
}

#[test]
#[ignore = "needs .ci/services"]
fn runtime_recovers_from_faults() {
    let project = Project::new();
    project.write("runtime.js", &source("runtime.js"));
    for name in ["faults.js", "simulation.js"] {
        project.write(name, &script(name));
        project.run(&format!("node {name}"));
    }
}

#[test]
#[ignore = "needs .ci/services"]
fn client_passes_tsc_and_makes_calls() {
    let server = server();
    let project = Project::new();
    project.write("client.ts", &server.get("/client.ts").body);
    project.write("explorer.js", &server.get("/explorer.js").body);
    project.write("usage.ts", include_str!("usage.ts"));
    project.run(&format!("{TSC} --allowJs --checkJs usage.ts explorer.js"));
    // The explorer's test covers the JavaScript client.
    project.run(&format!("node out/usage.js http://{}/api", server.address));
}

#[test]
#[ignore = "needs .ci/services"]
fn views_follow_random_edits_through_nginx() {
    let server = server();
    let nginx = Nginx::start(site_of_the_manual(), [server.address; 2]);
    let project = Project::new();
    project.write("client.js", &server.get("/client.js").body);
    project.write("edits.js", &script("edits.js"));
    project.run(&format!("node edits.js http://{}/api", nginx.address));
}

#[test]
#[ignore = "needs .ci/services"]
fn components_of_the_manual_follow_a_restart() {
    let first = server();
    let project = Project::new();
    project.write("client.js", &first.get("/client.js").body);
    project.write("manual.md", &script("../../../../docs/typescript.md"));
    project.write("components.cjs", &script("components.cjs"));
    project.run("node components.cjs");
    let page = format!(
        "location /page/ {{ root {}; }} location / {{",
        project.0.path().display()
    );
    let site = site_of_the_manual().replace("location / {", &page);
    // The second server holds its port from the start, and has its own data.
    let second = server();
    let site = site.replace("10.0.0.2:3000", "10.0.0.2:3000 backup");
    let nginx = Nginx::start(&site, [first.address, second.address]);
    let browser = Browser::start();
    browser.open(&format!("http://{}/page/index.html", nginx.address));
    let expect = |selector: &str, text: &str| {
        for framework in ["react", "svelte"] {
            browser.expect(&format!("#{framework} {selector}"), text);
        }
    };
    for (server, text) in [(first, "41"), (second, "42")] {
        server.post_with(
            "/Board/a/note",
            &["Authorization: Bearer ada"],
            json!({ "text": text }),
        );
        expect("p:not(.stale)", text);
        server.stop();
    }
    expect("p.stale", "42");
    let errors = browser.errors();
    assert!(errors.is_empty(), "{errors:?}");
}

#[test]
#[ignore = "needs .ci/services"]
fn explorer_calls_and_subscribes() {
    let server = server();
    let browser = Browser::start();
    browser.open(&format!("http://{}/api/explorer", server.address));
    let press = |route: &str, button: &str| {
        browser.click(&format!("#{route} summary"));
        browser.click(&format!("#{route} .{button}"));
    };
    press("Account-balance", "send");
    browser.expect("#Account-balance output", "401 unauthenticated");
    browser.enter("#token", "ada");

    // The example of each type is valid input.
    for route in ["Echo-sample", "Echo-tree", "Echo-tags"] {
        press(route, "send");
        browser.expect(&format!("#{route} output"), "OK");
    }
    browser.enter("#Echo-tags textarea", r#"{"tags": ["<b>text</b>"]}"#);
    browser.click("#Echo-tags .send");
    browser.expect("#Echo-tags .log", "<b>text</b>");

    press("Tally-total", "subscribe");
    browser.expect("#Tally-total .failed", "empty");
    server.post_with(
        "/Tally/1/add",
        &["Authorization: Bearer ada"],
        json!({ "amount": 42 }),
    );
    browser.expect("#Tally-total .log", "42");
    browser.screenshot("explorer");
    let errors = browser.errors();
    assert!(errors.is_empty(), "{errors:?}");
}

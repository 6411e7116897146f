//! Runs the `akt` command against nodes that use the certificates it creates.
#![cfg(test)]
#![cfg(unix)]

#[cfg(all(feature = "encryption", feature = "sqlite"))]
mod backup;
#[cfg(all(feature = "postgres", feature = "sqlite"))]
mod bank;
#[cfg(all(feature = "saga", feature = "sqlite"))]
mod depth;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use akt::Node;
use akt::admin::Admin;
use akt::node::NodeError;
use akt::prelude::*;
use serde_json::Value;
use tokio::runtime::{Builder, Runtime};

const TOKEN: &str = "the-token-of-this-test";
const DATA_TOKEN: &str = "the-data-token-of-this-test";

#[grain(key = String, name = "Seat", consistency = strict)]
#[derive(Default)]
struct Seat;

#[handlers]
impl Seat {
    #[handler]
    pub(crate) fn book(&self) {}
}

struct Akt<'a> {
    dir: &'a Path,
    url: String,
}

impl Akt<'_> {
    /// Returns the exit code, and stdout followed by stderr.
    fn run(&self, words: &str) -> (i32, String) {
        let output = Command::new(env!("CARGO_BIN_EXE_akt"))
            .args(words.split(' '))
            .current_dir(self.dir)
            .env_clear()
            .envs([
                ("AKT_ADMIN_URL", self.url.as_str()),
                ("AKT_ADMIN_TOKEN", TOKEN),
                ("AKT_DATA_TOKEN", DATA_TOKEN),
            ])
            .output()
            .unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        (output.status.code().unwrap(), text)
    }

    #[track_caller]
    fn expect(&self, words: &str, code: i32, text: &str) -> String {
        let (exited, printed) = self.run(words);
        assert!(
            exited == code && printed.contains(text),
            "{words}: {exited}\n{printed}"
        );
        printed
    }

    /// For results that depend on a sample, or on a member's response time.
    #[track_caller]
    fn eventually(&self, words: &str, code: i32, text: &str) -> String {
        for _ in 0..600 {
            let (exited, printed) = self.run(words);
            if exited == code && printed.contains(text) {
                return printed;
            }
            std::thread::park_timeout(Duration::from_millis(100));
        }
        self.expect(words, code, text)
    }
}

/// Each node has its own runtime, so that it can be killed.
fn start(dir: &Path, name: &str, seed: Option<&Node>) -> Result<(Node, Runtime), NodeError> {
    let runtime = Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .unwrap();
    let [ca, certificate, key] = [
        "ca.crt".into(),
        format!("{name}.crt"),
        format!("{name}.key"),
    ]
    .map(|file| dir.join(file));
    let node = Node::builder("shop")
        .read_env(false)
        .handle_signals(false)
        .node_name(name)
        .listen("127.0.0.1:0")
        .seeds(seed.map(|seed| seed.cluster().local_node().addr))
        .identity(Identity::from_files(ca, certificate, key).unwrap())
        .grain::<Seat>()
        .admin(Admin::builder().listen("127.0.0.1:0").token(TOKEN));
    Ok((runtime.block_on(node.start())?, runtime))
}

fn wait_for_three_voters(node: &Node, runtime: &Runtime) {
    let has_three = |_| {
        std::thread::park_timeout(Duration::from_millis(100));
        let quorum = runtime.block_on(node.cluster().quorum()).unwrap().unwrap();
        (quorum.voters.len(), quorum.missing) == (3, 0)
    };
    assert!((0..600).any(has_three));
}

#[test]
fn cert_never_overwrites_and_protects_keys() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let url = String::new();
    let akt = Akt { dir, url };
    akt.expect("cert node one", 1, "akt cert ca");
    akt.expect("cert ca", 0, "ca.key");
    akt.expect("cert client web --json", 0, r#""key":"./web.key""#);
    let read = |name| fs::read(dir.join(name)).unwrap();
    let keys = ["ca.key", "web.key"].map(read);
    for words in ["cert ca", "cert node web", "cert node ca"] {
        akt.expect(words, 1, "exists");
    }
    assert_eq!(["ca.key", "web.key"].map(read), keys);
    for key in ["ca.key", "web.key"] {
        assert_eq!(
            fs::metadata(dir.join(key)).unwrap().permissions().mode() & 0o777,
            0o600
        );
    }
    assert!(start(dir, "web", None).is_err(), "a client is not a member");

    fs::write(dir.join("old.crt"), "kept").unwrap();
    akt.expect("cert node old", 1, "exists");
    assert!(read("old.crt") == b"kept" && !dir.join("old.key").exists());
    akt.expect("cert node ../one", 2, "DNS name");
    akt.expect("cert ca --dir other", 0, "other/ca.crt");
    fs::copy(dir.join("other/ca.crt"), dir.join("ca.crt")).unwrap();
    akt.expect("cert node one", 1, "not created together");
}

fn check_busiest_grain(akt: &Akt<'_>, node: &Node, runtime: &Runtime) {
    // It keeps up with its caller, so its mailbox is empty.
    let busy = node.grain::<Seat>("busy".into());
    let caller = runtime.spawn(async move {
        let mut pace = tokio::time::interval(Duration::from_millis(10));
        while busy.book().await.is_ok() {
            pace.tick().await;
        }
    });
    // The first result can be that of the earlier scan.
    let is_named = (0..600).any(|_| {
        let top: Value = serde_json::from_str(&akt.eventually("top --json", 0, "")).unwrap();
        top["grains"]["rows"][0]["path"] == "/grain/Seat/busy"
    });
    caller.abort();
    assert!(is_named);
}

#[test]
fn inspects_drains_and_recovers_a_cluster() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let url = String::new();
    let mut akt = Akt { dir, url };
    akt.expect("cert ca", 0, "wrote");
    for name in ["a", "b", "c", "d"] {
        akt.expect(&format!("cert node {name}"), 0, "wrote");
    }
    let (node, runtime) = start(dir, "a", None).unwrap();
    let others = ["b", "c", "d"].map(|name| start(dir, name, Some(&node)).unwrap());
    akt.url = format!("http://{}", node.admin().unwrap().local_addr().unwrap());

    fs::write(dir.join("wrong"), "wrong").unwrap();
    akt.expect("members --token-file wrong", 4, "rejected");
    let printed = akt.expect(
        &format!("members --url {}/#token={TOKEN}", akt.url),
        2,
        "URL",
    );
    assert!(!printed.contains(TOKEN));
    akt.expect("get nothing", 1, "no table");
    akt.expect("get", 0, "dead-letters");
    akt.eventually("get events", 0, "Z  d ");

    let key = "12/\x1b[2J";
    runtime
        .block_on(async {
            node.grain::<Seat>(key.into())
                .book()
                .timeout(Duration::from_secs(60))
                .await
        })
        .unwrap();
    let members: Value = serde_json::from_str(&akt.eventually("members --json", 0, "")).unwrap();
    assert_eq!(members["rows"].as_array().unwrap().len(), 4);
    akt.eventually("grains", 0, " 1\n");
    akt.eventually("top", 0, "book");
    check_busiest_grain(&akt, &node, &runtime);
    let printed = akt.eventually(
        &format!("explain Seat {key}"),
        0,
        r"/grain/Seat/12/\u{1b}[2J",
    );
    assert!(printed.contains("shard") && !printed.contains('\x1b'));

    akt.expect("drain nobody", 1, "no member");
    let own = others[2].0.admin().unwrap().local_addr().unwrap();
    akt.expect(&format!("drain d --url http://{own}"), 0, "d has left");
    akt.eventually("members", 0, "left");
    akt.expect("quorum recover", 2, "--missing-voters-are-stopped");
    akt.expect(
        "quorum recover --missing-voters-are-stopped",
        1,
        "needs no recovery",
    );
    wait_for_three_voters(&node, &runtime);

    others
        .into_iter()
        .for_each(|(_, runtime)| runtime.shutdown_background());
    // On a very slow machine, they can be marked down before the command runs.
    let (code, printed) = akt.run("members");
    assert!(
        (code == 5 && printed.contains("no response from")) || printed.matches("down").count() == 2,
        "{printed}"
    );
    akt.eventually("quorum", 5, "no reachable leader");
    akt.eventually("quorum recover --missing-voters-are-stopped", 0, "replaced");
    akt.eventually("quorum", 0, "Leader:   a");

    runtime.block_on(node.shutdown());
    akt.expect("members", 3, "cannot reach");
}

/// Panics until the system has an extension of type `u8`.
#[message]
struct Booking;

#[message]
struct Payment {
    cents: u64,
    #[redact]
    card: String,
}

impl akt::saga::SagaSignal for Payment {
    const NAME: &'static str = "payment";
}

impl akt::saga::Saga for Booking {
    const NAME: &'static str = "Booking";
    const SIGNALS: &'static [akt::saga::SignalType] = &[akt::saga::SignalType::of::<Payment>()];
    type Output = ();
    type Error = ();

    async fn run(self, ctx: &mut akt::saga::SagaCtx) -> Result<(), ()> {
        assert!(ctx.system().extension::<u8>().is_some(), "not configured");
        if ctx.id() == "unpaid" {
            let Payment { cents, card } = ctx.receive().await;
            ctx.set_progress(format!("paid {cents} with {} digits", card.len()));
        }
        ctx.sleep(Duration::from_hours(1)).await;
        Ok(())
    }
}

#[test]
fn lists_signals_and_controls_sagas() {
    let admin = Admin::builder().listen("127.0.0.1:0").token(TOKEN);
    let dir = tempfile::tempdir().unwrap();
    let runtime = Runtime::new().unwrap();
    let node = Node::builder("shop")
        .read_env(false)
        .handle_signals(false)
        .store("memory:")
        .saga::<Booking>()
        .admin(admin.data_write_token(DATA_TOKEN));
    let node = runtime.block_on(node.start()).unwrap();
    let url = format!("http://{}", node.admin().unwrap().local_addr().unwrap());
    let dir = dir.path();
    let akt = Akt { dir, url };
    akt.expect("sagas", 0, "no saga is suspended");
    for id in ["-1", "b\x1b", "unpaid"] {
        let start = async { node.saga(id).start(Booking).await };
        assert_eq!(runtime.block_on(start), Ok(true));
    }
    let printed = akt.expect("sagas", 0, r"b\u{1b}  suspended");
    assert_eq!(printed.matches("panicked: not configured").count(), 3);
    akt.expect("sagas resume Booking other", 1, "no Booking has the ID");
    akt.expect("sagas resume Other -1", 1, "does not host");

    node.system().insert_extension(std::sync::Arc::new(0_u8));
    akt.expect("sagas resume Booking -1", 0, "running  sleep");
    akt.expect("sagas cancel Booking -1", 0, "compensated");
    akt.expect("sagas abandon Booking b\x1b", 0, "abandoned");
    akt.expect("sagas status Booking -1 --json", 0, r#""compensated""#);
    akt.expect("sagas resume-all Booking", 0, "resume: 1 sagas");
    akt.expect("sagas", 0, "no saga is suspended");

    let signal = |words: &str| format!("sagas signal Booking {words}");
    let payment = r#"payment {"cents":450,"card":"4111"}"#;
    akt.expect(&signal("unpaid refund"), 1, r#"are ["payment"]"#);
    akt.expect(&signal(r#"unpaid payment {"cents":1}"#), 1, "card");
    akt.expect(&signal(&format!("-1 {payment}")), 1, "has ended");
    akt.expect(&signal(&format!("unpaid {payment}")), 0, "sent payment");
    let printed = akt.expect("sagas history Booking unpaid", 0, "(cents: 450, card: …)");
    assert!(!printed.contains("4111"), "{printed}");
    let running = "sagas list Booking --status running";
    let printed = akt.expect(running, 0, "paid 450 with 4 digits");
    assert_eq!(printed.lines().count(), 2, "{printed}");
    akt.expect(
        "sagas cancel-all Booking --status all",
        0,
        "cancel: 1 sagas",
    );
    assert_eq!(akt.run(running), (0, String::new()));
}

#[cfg(feature = "persistence")]
#[test]
fn projections_are_listed_and_controlled() {
    use akt::projection::{Feed, OnError, Projection};

    #[grain(key = u64, name = "Lamp", durable(changes))]
    #[derive(Default)]
    struct Lamp;

    #[handlers]
    impl Lamp {
        #[handler]
        pub(crate) fn switch(&mut self) {}
    }

    #[grain(key = u64, name = "Button", durable(events = u8))]
    #[derive(Default)]
    struct Button;

    #[handlers]
    impl Button {
        #[handler]
        pub(crate) fn click(&self, ctx: &mut Ctx<Self>) {
            ctx.emit(1);
        }

        #[handler]
        pub(crate) fn discard(&self, ctx: &mut Ctx<Self>) {
            ctx.delete_state();
        }

        #[on(event)]
        fn apply(&mut self, _clicks: u8) {}
    }

    let failing = Projection::new("lamps", Feed::states::<Lamp>(), |_, _| async {
        Err("no \x1b[2J light".into())
    });
    let node = Node::builder("shop")
        .read_env(false)
        .handle_signals(false)
        .store("memory:")
        .grain::<Lamp>()
        .grain::<Button>()
        .projection(failing.on_error(OnError::Halt { retries: 0 }))
        .admin(Admin::builder().listen("127.0.0.1:0").token(TOKEN));
    let runtime = Runtime::new().unwrap();
    let node = runtime.block_on(node.start()).unwrap();
    let dir = &std::env::temp_dir();
    let url = format!("http://{}", node.admin().unwrap().local_addr().unwrap());
    let akt = Akt { dir, url };

    akt.expect("projection pause nothing", 1, "no projection");
    akt.expect("projection skip lamps", 1, "no failing event");
    akt.expect("projection remove lamps", 1, "still runs");
    akt.expect("projection pause lamps", 0, "lamps is paus");
    akt.eventually("get projections", 0, "paused");
    runtime.block_on(async { node.grain::<Lamp>(7).switch().await.unwrap() });
    akt.expect("get projections --json", 0, r#""lag":1"#);
    akt.expect("projection resume lamps", 0, "lamps is");
    let printed = akt.eventually("get projections", 0, "halted");
    assert!(printed.contains("event 1 of Lamp") && !printed.contains('\x1b'));
    akt.expect("projection skip lamps", 0, "lamps is");
    akt.eventually("get projections --json", 0, r#""lag":0"#);
    akt.expect("projection rebuild lamps", 1, "has no setup");
    akt.expect("projection rebuild lamps --force", 0, "lamps is");
    akt.eventually("get projections", 0, "halted");

    let clicks = Projection::new("clicks", Feed::events::<Button>(), |_, _| async { Ok(()) });
    runtime.block_on(async {
        node.grain::<Button>(1).click().await.unwrap();
        node.grain::<Button>(1).discard().await.unwrap();
        clicks.start(node.cluster()).await.unwrap();
    });
    akt.eventually("get projections --json", 0, r#""output":"incomplete""#);
    akt.expect("projection rebuild clicks", 1, "were deleted");
    akt.expect("projection pause clicks --force", 1, "only `rebuild`");
    akt.expect("projection rebuild clicks --force", 0, "clicks is");
}

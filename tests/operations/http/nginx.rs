//! Two servers behind a real nginx, with the manual's configuration and with nginx's defaults.

use std::fs;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::{Child, Command};

use akt_tests::support::Wait;
use axum::Router;
use tempfile::TempDir;
use tokio_tungstenite::tungstenite;

use crate::admin::http::eventually;
use crate::http::client::{JSON, begin, problem, reply};
use crate::http::connections::serve_with_axum;
use crate::http::fixtures::{Account, Server, api, authenticate, host, runtime};

const MANUAL: &str = include_str!("../../../docs/deployment.md");
/// With a URI in `proxy_pass`, nginx decodes the path.
const DEFAULTS: &str = "
    upstream akt { server 10.0.0.1:3000; server 10.0.0.2:3000; }
    server { listen 80; location / { proxy_pass http://akt/; } }";
const USER: [&str; 2] = [JSON, "Authorization: Bearer ada"];

pub fn site_of_the_manual() -> &'static str {
    let (_, rest) = MANUAL.split_once("```nginx\n").unwrap();
    let (site, _) = rest.split_once("```").unwrap();
    site
}

pub struct Nginx {
    pub address: SocketAddr,
    process: Child,
    folder: TempDir,
}

impl Nginx {
    pub fn start(site: &str, upstreams: [SocketAddr; 2]) -> Self {
        let address = TcpListener::bind("127.0.0.1:0")
            .unwrap()
            .local_addr()
            .unwrap();
        let mut site = site.to_owned();
        for (example, actual) in [
            ("listen 80;", format!("listen {address};")),
            ("10.0.0.1:3000", upstreams[0].to_string()),
            ("10.0.0.2:3000", upstreams[1].to_string()),
        ] {
            assert!(site.contains(example), "`{example}` is not in {site}");
            site = site.replace(example, &actual);
        }
        let paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|name| format!("{name}_temp_path {name};"))
            .concat();
        let configuration = format!(
            "daemon off; master_process off; pid nginx.pid; error_log error.log; events {{}}
             http {{ access_log off; {paths} {site} }}"
        );
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("nginx.conf"), configuration).unwrap();
        let mut command = Command::new("nginx");
        command
            .args(["-e", "stderr", "-c", "nginx.conf", "-p"])
            .arg(folder.path());
        let mut nginx = Self {
            address,
            process: command.spawn().unwrap(),
            folder,
        };
        let is_listening = || {
            assert_eq!(nginx.process.try_wait().unwrap(), None, "nginx exited");
            TcpStream::connect(address).is_ok()
        };
        eventually(is_listening, |is_listening| *is_listening);
        nginx
    }
}

impl Drop for Nginx {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

/// nginx alternates between `akt::http::serve` and `axum::serve`, so each case runs at least twice.
fn check(site: &str) {
    let server = Server::single(|api| api.authorize(authenticate, |_| true));
    let router = api(&server.system)
        .events::<Account>()
        .authorize(authenticate, |_| true);
    let mounted = serve_with_axum(&server.runtime, Router::new().nest("/api", router));
    let nginx = Nginx::start(site, [server.address, mounted]);
    let get = |path: &str| begin(nginx.address, &format!("GET /api{path}"), &USER, "");
    let deposit = |headers: &[&str], body: &str| {
        begin(nginx.address, "POST /api/Account/a/deposit", headers, body).response()
    };

    for bytes in [200_000, 1_000_000] {
        for _ in 0..10 {
            let refused = deposit(&[JSON, "Authorization: Bearer expired"], &" ".repeat(bytes));
            problem(&refused, 401, "unauthenticated");
        }
    }

    let streams = [(); 2].map(|()| get("/Account/a/events").events());
    reply(deposit(&USER, r#"{"amount": 5}"#));
    for mut events in streams {
        assert_eq!(events.next().unwrap(), r#"id: 1|data: {"Deposited":5}"#);
    }

    for key in ["1/a", "1%2Fa"] {
        for _ in 0..2 {
            reply(get(&format!("/Probe/{key}/caller")).response());
        }
    }
    for key in ["a%2Fb", "a%2F", "a%2F%2Fb", "b%2F..%2Fa"] {
        let request = format!("POST /api/Account/-/-/deposit?akt-key={key}");
        reply(begin(nginx.address, &request, &USER, r#"{"amount": 1}"#).response());
        let direct = server.begin("GET", &format!("/Account/{key}/balance"), &USER, "");
        assert_eq!(reply(direct.response()), "1");
    }
    let errors = fs::read_to_string(nginx.folder.path().join("error.log")).unwrap();
    assert!(!errors.contains("upstream"), "{errors}");
}

#[test]
#[ignore = "needs .ci/services"]
fn configuration_of_the_manual() {
    check(site_of_the_manual());
}

#[test]
#[ignore = "needs .ci/services"]
fn default_configuration() {
    check(DEFAULTS);
}

#[test]
#[ignore = "needs .ci/services"]
fn restarted_node_accepts_all_sockets_at_once() {
    let runtime = runtime();
    let start = |port: u16| {
        let node = runtime.wait(host().start()).unwrap();
        let router = api(node.system()).websocket().public();
        Server::start(&runtime, node.system(), port, router)
    };
    // Below the ephemeral range, so that no connection takes the port during the restart.
    let is_free = |port: &u16| TcpListener::bind(("127.0.0.1", *port)).is_ok();
    let port = (18_600..18_700).find(is_free).unwrap();
    let other = start(0);
    let upstreams = [SocketAddr::from(([127, 0, 0, 1], port)), other.address];
    let nginx = Nginx::start(site_of_the_manual(), upstreams);
    let url = format!("ws://{}/api/socket", nginx.address);
    let open_sockets = || {
        let open =
            |_| tungstenite::client(&url, TcpStream::connect(nginx.address).unwrap()).unwrap();
        (0..20).map(open).collect::<Vec<_>>()
    };
    open_sockets();
    let _restarted = start(port);
    other.stop();
    open_sockets();
}

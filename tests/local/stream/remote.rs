//! Stream references between nodes, over QUIC, and asks of grains.

use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::process::{Child, Stdio};

use akt::actor::StreamError;
use akt::prelude::*;
use akt::stream::{ErrorKind, SinkRef, Source, sink};
use akt_tests::limits::{REMOTE_STREAM_CLAIM, STREAM_BUFFER};
use akt_tests::nodes::{Node, until};
use akt_tests::support::{Wait, outside, soon, threads};
use futures_util::TryStreamExt;
use tokio::runtime::Runtime;

use crate::stream::support::*;

/// Hands out references.
#[actor(remote)]
struct Exchange(Option<(Streaming<u64>, SinkRef<u64>)>);

#[handlers]
impl Exchange {
    #[handler]
    pub fn references(&mut self) -> Option<(Streaming<u64>, SinkRef<u64>)> {
        self.0.take()
    }
}

/// Runs in a child process.
#[actor(remote)]
struct Echo(ActorSystem);

#[handlers]
impl Echo {
    /// Returns an endless source, and a sink that forwards to `output`.
    #[handler]
    pub fn open(&self, output: SinkRef<u64>) -> (Streaming<u64>, SinkRef<u64>) {
        let (input, received) = SinkRef::channel(&self.0).unwrap();
        received.run(&self.0, output);
        (of(0..).into_streaming(&self.0), input)
    }
}

struct Host {
    system: ActorSystem,
    remote: Remote,
    runtime: Runtime,
}

impl Host {
    fn start() -> Self {
        Self::bind("127.0.0.1:0")
    }

    fn bind(addr: &str) -> Self {
        let runtime = threads(1);
        let (system, remote) = runtime.wait(async {
            let system = ActorSystem::new("host").unwrap();
            let remote = Remote::builder()
                .bind(addr)
                .identity(Identity::development("a phrase that the tests share").unwrap())
                .keep_alive(3 * SECOND, SECOND / 4)
                .start(&system);
            let remote = remote.await.unwrap();
            (system, remote)
        });
        Self {
            system,
            remote,
            runtime,
        }
    }

    /// Sends a source reference and a sink reference to `client`.
    fn share(&self, source: Source<u64>, client: &Self) -> Shared {
        let (sink, uploaded) = SinkRef::channel(&self.system).unwrap();
        let exchange = Exchange(Some((source.into_streaming(&self.system), sink)));
        outside(self.system.spawn(exchange).name("exchange")).unwrap();
        let (download, upload) = client.runtime.wait(soon(async {
            let exchange = client
                .remote
                .lookup::<Exchange>(self.remote.local_addr(), "exchange");
            exchange.await.unwrap().references().await.unwrap().unwrap()
        }));
        Shared {
            download: Source::try_from_stream(download).boxed(),
            upload,
            uploaded,
        }
    }
}

struct Shared {
    download: Source<u64>,
    upload: SinkRef<u64>,
    /// The server's end of `upload`.
    uploaded: Source<u64>,
}

#[test]
fn elements_make_a_round_trip_in_order() {
    let server = Host::start();
    let client = Host::start();
    let shared = server.share(of(0..5000), &client);
    let echo = shared.download.run(&client.system, shared.upload);
    assert_eq!(
        outside(collect(&server.system, shared.uploaded)).unwrap(),
        Vec::from_iter(0..5000)
    );
    outside(echo).unwrap();
    until("only the exchange is left", || {
        server.system.top_level_actors() == 1
    });
}

#[test]
fn backpressure_and_cancellation_cross_nodes() {
    let server = Host::start();
    let client = Host::start();
    let tracker = Tracker::default();
    let shared = server.share(tracker.endless(), &client);
    let echo = shared.download.run(&client.system, shared.upload);
    until("the queues fill", || tracker.pulled() > STREAM_BUFFER);
    assert_eq!(
        outside(collect(&server.system, shared.uploaded.take(2))).unwrap(),
        [0, 1]
    );
    assert!(matches!(
        outside(echo).unwrap_err().kind(),
        ErrorKind::SinkClosed
    ));
    until("the source is canceled", || tracker.is_dropped());
    assert!(tracker.pulled() <= 2 * STREAM_BUFFER + 4);
}

#[test]
fn a_failure_crosses_nodes() {
    let server = Host::start();
    let client = Host::start();
    let shared = server.share(failing_after(3), &client);
    let echo = shared.download.run(&client.system, shared.upload);
    for error in [
        outside(echo).unwrap_err(),
        outside(collect(&server.system, shared.uploaded)).unwrap_err(),
    ] {
        assert!(
            matches!(error.kind(), ErrorKind::Streaming(StreamError::Unfinished)),
            "{error}"
        );
    }
}

#[test]
fn a_lost_node_fails_its_readers_and_writers() {
    let server = Host::start();
    let client = Host::start();
    let mut shared = server.share(of(0..), &client);
    let upload = of(0..).run(&client.system, shared.upload);
    assert_eq!(outside(shared.uploaded.try_next()).unwrap(), Some(0));
    drop(server.runtime);
    let error = outside(collect(&client.system, shared.download)).unwrap_err();
    assert!(matches!(error.kind(), ErrorKind::Streaming(_)), "{error}");
    assert!(outside(upload).is_err());
}

/// A node in a child process, which shuts down when its stdin closes.
struct Server {
    process: Child,
    addr: SocketAddr,
}

impl Server {
    const BIND: &str = "AKT_TEST_STREAM_BIND";

    fn spawn(addr: &str) -> Self {
        let mut process = akt_tests::support::rerun_test()
            .arg("--nocapture")
            .env(Self::BIND, addr)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(process.stdout.as_mut().unwrap()).lines();
        let addr = lines.find_map(|line| line.unwrap().split_once("listening on ")?.1.parse().ok());
        Self {
            process,
            addr: addr.unwrap(),
        }
    }

    fn main(addr: &str) {
        let host = Host::bind(addr);
        outside(host.system.spawn(Echo(host.system.clone())).name("echo")).unwrap();
        println!("listening on {}", host.remote.local_addr());
        std::io::stdin().read_line(&mut String::new()).unwrap();
        outside(host.system.shutdown());
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

#[test]
fn references_fail_when_a_process_ends_under_load() {
    if let Ok(addr) = std::env::var(Server::BIND) {
        return Server::main(&addr);
    }
    let client = Host::start();
    let mut server = Server::spawn("127.0.0.1:0");
    let addr = server.addr;
    for (is_graceful, restarts) in [(false, true), (true, true), (false, false)] {
        let (output, echoed) = SinkRef::channel(&client.system).unwrap();
        let (download, input) = client.runtime.wait(soon(async {
            // The first attempts after a restart can still use the old connection.
            loop {
                match client.remote.lookup::<Echo>(addr, "echo").await {
                    Ok(echo) => break echo.open(output).await.unwrap(),
                    Err(_) => tokio::task::yield_now().await,
                }
            }
        }));
        let upload = of(0..).run(&client.system, input);
        let readers = [Source::try_from_stream(download).boxed(), echoed].map(|source| {
            let tracker = Tracker::default();
            let mut expected = 0..;
            let in_order = sink::for_each(move |n: u64| assert_eq!(Some(n), expected.next()));
            (tracker.track(source).run(&client.system, in_order), tracker)
        });
        until("the streams are under load", || {
            readers
                .iter()
                .all(|(_, tracker)| tracker.pulled() > 4 * STREAM_BUFFER)
        });

        if is_graceful {
            // `wait` closes stdin.
            assert!(server.process.wait().unwrap().success());
        }
        server.process.kill().unwrap();
        server.process.wait().unwrap();
        if restarts {
            server = Server::spawn(&addr.to_string());
        }
        for (reader, _) in readers {
            let error = outside(reader).unwrap_err();
            assert!(matches!(error.kind(), ErrorKind::Streaming(_)), "{error}");
        }
        let error = outside(upload).unwrap_err();
        assert!(matches!(error.kind(), ErrorKind::SinkClosed), "{error}");
    }
}

#[test]
fn a_graceful_shutdown_is_not_a_normal_end_for_the_reader() {
    let server = Host::start();
    let client = Host::start();
    let shared = server.share(of(0..), &client);
    let download = collect(&client.system, shared.download);
    outside(server.system.shutdown());
    assert!(matches!(
        outside(download).unwrap_err().kind(),
        ErrorKind::Streaming(_)
    ));
}

#[test]
fn a_sink_reference_succeeds_only_if_everything_is_read() {
    check(async |kit| {
        let (sink, source) = SinkRef::channel(kit.system()).unwrap();
        let writer = of(0..3).run(kit.system(), sink);
        kit.settle().await;
        assert_eq!(all(&kit, source.take(2)).await, [0, 1]);
        assert!(matches!(
            writer.await.unwrap_err().kind(),
            ErrorKind::SinkClosed
        ));
    });
}

#[test]
fn an_unused_sink_reference_expires() {
    check(async |kit| {
        let (sink, source) = SinkRef::channel(kit.system()).unwrap();
        assert!(matches!(
            error(&kit, source).await.kind(),
            ErrorKind::Unclaimed
        ));
        assert_eq!(kit.time().elapsed(), REMOTE_STREAM_CLAIM);
        assert!(of(0..3).run(kit.system(), sink).await.is_err());
    });
}

#[grain(key = u64)]
#[derive(Default)]
struct Latest(u64);

#[handlers]
impl Latest {
    #[handler]
    pub fn swap(&mut self, n: u64) -> u64 {
        std::mem::replace(&mut self.0, n)
    }
}

#[test]
fn ask_by_calls_a_grain_per_element() {
    let node = Node::start("one", &[], |grains| grains.register::<Latest>());
    let system = node.system.clone();
    let previous = of(0..100).ask_by(
        8,
        move |n| system.grain::<Latest>(n % 10),
        |grain, n| grain.swap(n),
    );
    let expected = Vec::from_iter((0..100_u64).map(|n| n.saturating_sub(10)));
    assert_eq!(outside(collect(&node.system, previous)).unwrap(), expected);
}

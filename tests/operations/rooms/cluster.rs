//! Three `rooms` processes behind nginx, with the manual's configuration.

use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::path::Path;
use std::process::{Child, Command};

use tempfile::TempDir;

use crate::admin::http::eventually;
use crate::http::nginx::{Nginx, site_of_the_manual};

/// Returns a command for the example, without the developer's own model or store.
pub fn program() -> Command {
    let path = akt_tests::support::programs_folder().join("rooms");
    assert!(path.exists(), "add `--test it`, which builds the examples");
    let mut command = Command::new(path);
    command.env_clear();
    command
}

pub fn send_sigterm(process: &Child) {
    let mut kill = Command::new("kill");
    kill.args(["-TERM", &process.id().to_string()]);
    assert!(kill.status().unwrap().success());
}

pub struct Node {
    /// For both HTTP and QUIC.
    pub address: SocketAddr,
    command: Command,
    process: Child,
}

impl Node {
    /// Starts a node that forms a cluster of its own.
    pub fn single(store: &Path, variables: &[(&str, &str)]) -> Self {
        let [address] = akt_tests::support::free_addresses();
        let mut command = program();
        command
            .args(["--node", "--quiet", "--listen", &address.to_string()])
            .env("AKT_STORE", format!("sqlite:{}", store.display()))
            .envs(variables.iter().copied());
        let mut node = Self {
            address,
            process: command.spawn().unwrap(),
            command,
        };
        node.wait_until_ready();
        node
    }

    /// Sends SIGTERM, and waits until the shutdown has begun.
    pub fn terminate(&self) {
        send_sigterm(&self.process);
        eventually(
            || TcpStream::connect(self.address).is_err(),
            |closed| *closed,
        );
    }

    pub fn wait_for_exit(&mut self) {
        let status = eventually(|| self.process.try_wait().unwrap(), Option::is_some);
        assert!(status.unwrap().success());
    }

    pub fn kill(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }

    pub fn restart(&mut self) {
        self.process = self.command.spawn().unwrap();
        self.wait_until_ready();
    }

    fn wait_until_ready(&mut self) {
        let is_listening = || {
            assert_eq!(self.process.try_wait().unwrap(), None, "the node exited");
            TcpStream::connect(self.address).is_ok()
        };
        eventually(is_listening, |is_listening| *is_listening);
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.kill();
    }
}

pub struct Cluster {
    pub nodes: Vec<Node>,
    pub nginx: Nginx,
    _folder: TempDir,
}

impl Cluster {
    pub fn start(model: SocketAddr) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let store = format!("sqlite:{}", folder.path().join("rooms.db").display());
        // Below the ephemeral range, so that no connection takes the port of a restarting node.
        let addresses: Vec<_> = (19_000..20_000)
            .map(|port| SocketAddr::from(([127, 0, 0, 1], port)))
            .filter(|address| {
                TcpListener::bind(address).is_ok() && UdpSocket::bind(address).is_ok()
            })
            .take(3)
            .collect();
        let seeds: Vec<_> = addresses.iter().map(ToString::to_string).collect();
        let mut nodes = Vec::new();
        for (index, seed) in seeds.iter().enumerate() {
            let mut command = program();
            command
                .args(["--node", "--listen", seed])
                .env("AKT_LISTEN", seed)
                .env("AKT_SEEDS", seeds.join(","))
                .env("AKT_DEV_SECRET", "only for the test of rooms")
                .env("AKT_DATA_DIR", folder.path().join(index.to_string()))
                .env("AKT_STORE", &store)
                // The path tells the model which node runs the task.
                .env("ROOMS_MODEL_URL", format!("http://{model}/{index}/v1"))
                .env("ROOMS_MODEL", "fake")
                .env("ROOMS_MODEL_KEY", "secret");
            nodes.push(Node {
                address: addresses[index],
                process: command.spawn().unwrap(),
                command,
            });
        }
        nodes.iter_mut().for_each(Node::wait_until_ready);

        // The manual lists two nodes.
        let site = site_of_the_manual();
        let second = site.lines().find(|line| line.contains("10.0.0.2")).unwrap();
        let third = second.replace("10.0.0.2:3000", &seeds[2]);
        let site = site.replace(second, &format!("{second}\n{third}"));
        Self {
            nginx: Nginx::start(&site, [addresses[0], addresses[1]]),
            nodes,
            _folder: folder,
        }
    }
}

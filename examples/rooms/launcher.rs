//! Stands in for a deployment: three node processes behind a TCP load balancer.

use std::net::{SocketAddr, UdpSocket};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;
use std::{env, io};

use tokio::io::{AsyncBufReadExt, BufReader, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::{Child, Command};
use tokio::sync::watch;
use tokio::time::sleep;

use crate::{Error, model};

const KILL_INTERVAL: Duration = Duration::from_secs(15);
const DOWNTIME: Duration = Duration::from_secs(5);

struct Process {
    command: Command,
    child: Child,
}

impl Process {
    /// Waits until the node serves HTTP, and returns its address.
    async fn address(&mut self) -> Result<SocketAddr, Error> {
        let output = self.child.stdout.as_mut().ok_or("no output")?;
        let line = BufReader::new(output).lines().next_line().await?;
        let line = line.ok_or("a node failed to start")?;
        Ok(line.trim_start_matches("listening on http://").parse()?)
    }
}

pub async fn run(address: SocketAddr, chaos: bool) -> Result<(), Error> {
    let listener = TcpListener::bind(address).await;
    let listener = listener.map_err(|error| format!("{address}: {error}; try --listen"))?;
    let folder = tempfile::tempdir()?;
    let mut nodes = spawn_nodes(folder.path())?;
    let result = tokio::select! {
        result = serve(listener, &mut nodes, chaos) => result,
        result = interrupted() => result.map_err(Error::from),
    };
    for node in &mut nodes {
        // The node may have exited already.
        let _ = node.child.kill().await;
    }
    result
}

fn spawn_nodes(folder: &Path) -> Result<Vec<Process>, Error> {
    let bind = || UdpSocket::bind("127.0.0.1:0");
    let mut seeds = Vec::new();
    for socket in [bind()?, bind()?, bind()?] {
        seeds.push(socket.local_addr()?.to_string());
    }
    let mut secret = [0; 16];
    getrandom::fill(&mut secret).map_err(|error| error.to_string())?;
    let store = env::var("AKT_STORE").ok().filter(|url| !url.is_empty());
    let store = store.unwrap_or_else(|| format!("sqlite:{}", folder.join("rooms.db").display()));
    let mut nodes = Vec::new();
    for (index, seed) in seeds.iter().enumerate() {
        let mut command = Command::new(env::current_exe()?);
        command
            .args(["--node", "--quiet", "--listen", "127.0.0.1:0"])
            .env("AKT_LISTEN", seed)
            .env("AKT_SEEDS", seeds.join(","))
            .env("AKT_DEV_SECRET", u128::from_le_bytes(secret).to_string())
            .env("AKT_DATA_DIR", folder.join(format!("node-{index}")))
            .env("AKT_STORE", &store)
            .stdout(Stdio::piped())
            .kill_on_drop(true);
        let child = command.spawn()?;
        nodes.push(Process { command, child });
    }
    Ok(nodes)
}

async fn serve(listener: TcpListener, nodes: &mut [Process], chaos: bool) -> Result<(), Error> {
    let upstreams = watch::Sender::new(Vec::new());
    for node in &mut *nodes {
        let address = node.address().await?;
        upstreams.send_modify(|upstreams| upstreams.push(address));
    }
    println!("Three nodes are running. Assistant: {}", model::name());
    println!("Open http://{}", listener.local_addr()?);
    tokio::select! {
        result = balance(listener, &upstreams) => result,
        result = kill_in_turn(nodes, &upstreams), if chaos => result,
    }
}

/// The HTTP addresses of the running nodes, oldest first.
type Upstreams = watch::Sender<Vec<SocketAddr>>;

async fn balance(listener: TcpListener, upstreams: &Upstreams) -> Result<(), Error> {
    let mut first = 0;
    loop {
        let (client, _) = listener.accept().await?;
        let mut addresses = upstreams.borrow().clone();
        first = (first + 1) % addresses.len();
        addresses.rotate_left(first);
        tokio::spawn(forward(client, addresses));
    }
}

/// Connects a client to the first node that accepts.
async fn forward(mut client: TcpStream, addresses: Vec<SocketAddr>) -> io::Result<()> {
    let mut node = TcpStream::connect(addresses.as_slice()).await?;
    node.set_nodelay(true)?;
    client.set_nodelay(true)?;
    copy_bidirectional(&mut client, &mut node).await.map(drop)
}

async fn kill_in_turn(nodes: &mut [Process], upstreams: &Upstreams) -> Result<(), Error> {
    loop {
        for (index, node) in nodes.iter_mut().enumerate() {
            sleep(KILL_INTERVAL).await;
            node.child.kill().await?;
            upstreams.send_modify(|upstreams| {
                upstreams.remove(0);
            });
            println!("Killed node {}", index + 1);
            sleep(DOWNTIME).await;
            node.child = node.command.spawn()?;
            let address = node.address().await?;
            upstreams.send_modify(|upstreams| upstreams.push(address));
            println!("Restarted node {}", index + 1);
        }
    }
}

#[cfg(unix)]
async fn interrupted() -> io::Result<()> {
    use tokio::signal::unix::{SignalKind, signal};
    let mut terminate = signal(SignalKind::terminate())?;
    tokio::select! {
        result = tokio::signal::ctrl_c() => result,
        _ = terminate.recv() => Ok(()),
    }
}

#[cfg(not(unix))]
async fn interrupted() -> io::Result<()> {
    tokio::signal::ctrl_c().await
}

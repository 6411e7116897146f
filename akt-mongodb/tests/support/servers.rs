//! Starts `mongod` and `mongos` from `PATH`, on loopback. Dropping a server kills it.

use std::fs::{self, File};
use std::net::TcpListener;
use std::process::{Child, Command};
use std::sync::atomic::{AtomicU32, Ordering};

use futures_util::future::{join, join_all};
use mongodb::Client;
use mongodb::bson::{Document, doc};
use tempfile::TempDir;

use super::retry;

/// Returns a port below the ephemeral range, so that no client takes it while its server is down.
fn free_port() -> u16 {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    loop {
        let offset = std::process::id() * 100 + NEXT.fetch_add(1, Ordering::Relaxed);
        let port = u16::try_from(10_000 + offset % 10_000).unwrap();
        if TcpListener::bind(("127.0.0.1", port)).is_ok() {
            return port;
        }
    }
}

pub struct Server {
    pub address: String,
    /// A connection to this server alone.
    pub client: Client,
    command: Command,
    process: Child,
    folder: TempDir,
}

impl Server {
    pub async fn mongod(options: &str) -> Self {
        let options = format!("--dbpath . --wiredTigerCacheSizeGB 0.25 {options}");
        Box::pin(Self::start("mongod", &options)).await
    }

    async fn start(program: &str, options: &str) -> Self {
        let port = free_port();
        let address = format!("127.0.0.1:{port}");
        let url =
            format!("mongodb://{address}/?directConnection=true&serverSelectionTimeoutMS=5000");
        let client = Client::with_uri_str(url).await.unwrap();
        let folder = tempfile::tempdir().unwrap();
        let mut command = Command::new(program);
        command
            .args(["--port", &port.to_string()])
            .args(["--bind_ip", "127.0.0.1", "--nounixsocket", "--quiet"])
            .args(["--setParameter", "diagnosticDataCollectionEnabled=false"])
            .args(["--setParameter", "enableTestCommands=1"])
            .args(options.split_whitespace())
            .current_dir(folder.path())
            .stdout(File::create(folder.path().join("log")).unwrap());
        let mut server = Self {
            process: command
                .spawn()
                .expect("MongoDB is on PATH, as under .ci/services"),
            address,
            client,
            command,
            folder,
        };
        server.wait_until_up().await;
        server
    }

    async fn wait_until_up(&mut self) {
        retry("a server to start", async || {
            if let Some(status) = self.process.try_wait().unwrap() {
                let log = fs::read_to_string(self.folder.path().join("log")).unwrap();
                panic!("{log}\nthe server ended with {status}");
            }
            self.try_run(doc! { "ping": 1 }).await
        })
        .await;
    }

    pub fn pid(&self) -> u32 {
        self.process.id()
    }

    pub fn url(&self, database: &str) -> String {
        format!("mongodb://{}/{database}", self.address)
    }

    pub async fn try_run(&self, command: Document) -> mongodb::error::Result<Document> {
        self.client.database("admin").run_command(command).await
    }

    /// Repeats an idempotent command until it succeeds.
    pub async fn run(&self, command: Document) -> Document {
        retry(&command.to_string(), async || {
            self.try_run(command.clone()).await
        })
        .await
    }

    pub fn pause(&self) {
        self.signal("-STOP");
    }

    pub fn resume(&self) {
        self.signal("-CONT");
    }

    fn signal(&self, signal: &str) {
        let command = format!("kill {signal} {}", self.pid());
        let status = Command::new("sh").args(["-c", &command]).status();
        assert!(status.unwrap().success());
    }

    /// Delays the next `command`, also one from another server. The future ends when that has arrived.
    pub async fn delay_next(&self, command: &str, millis: i32) -> impl Future<Output = Document> {
        let delay = doc! {
            "configureFailPoint": "failCommand",
            "mode": { "times": 1 },
            "data": {
                "failCommands": [command],
                "failInternalCommands": true,
                "failLocalClients": true,
                "blockConnection": true,
                "blockTimeMS": millis,
            },
        };
        let reply = self.run(delay).await;
        let count = reply
            .get_i32("count")
            .map(i64::from)
            .or(reply.get_i64("count"));
        self.run(doc! { "waitForFailPoint": "failCommand", "timesEntered": count.unwrap() + 1, "maxTimeMS": 10_000 })
    }

    fn kill(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.kill();
    }
}

pub struct ReplicaSet {
    pub name: String,
    pub members: Vec<Server>,
}

const CONFIG_ROLE: &str = "--configsvr";

impl ReplicaSet {
    /// Starts a set of one member, outside any sharded cluster.
    pub async fn single() -> Self {
        Self::start("single", 1, "").await
    }

    /// Starts a set of two members, outside any sharded cluster.
    pub async fn pair() -> Self {
        Self::start("pair", 2, "").await
    }

    /// Starts a set of three members, outside any sharded cluster.
    pub async fn trio() -> Self {
        Self::start("trio", 3, "").await
    }

    pub async fn kill_secondaries(&mut self) {
        let index = self.primary().await;
        self.members.swap(0, index);
        self.members.truncate(1);
    }

    pub async fn shard(number: usize, size: usize) -> Self {
        Self::start(&format!("shard{number}"), size, "--shardsvr").await
    }

    async fn start(name: &str, size: usize, role: &str) -> Self {
        let options = format!("--replSet {name} --oplogSize 256 {role}");
        let members = join_all((0..size).map(|_| Server::mongod(&options))).await;
        let hosts: Vec<Document> = (0_i32..)
            .zip(&members)
            .map(|(id, member)| doc! { "_id": id, "host": member.address.as_str() })
            .collect();
        let is_config = role == CONFIG_ROLE;
        let initiate = doc! { "replSetInitiate": {
            "_id": name,
            "configsvr": is_config,
            "members": hosts,
            "settings": { "electionTimeoutMillis": 5000, "heartbeatIntervalMillis": 500 },
        } };
        members[0].run(initiate).await;
        let set = Self {
            name: name.to_owned(),
            members,
        };
        set.primary().await;
        set
    }

    /// Waits for a primary, and returns its index.
    pub async fn primary(&self) -> usize {
        retry("a primary", async || {
            for (index, member) in self.members.iter().enumerate() {
                if let Ok(hello) = member.try_run(doc! { "hello": 1 }).await
                    && hello.get_bool("isWritablePrimary").unwrap()
                {
                    return Ok(index);
                }
            }
            Err("none is elected")
        })
        .await
    }

    /// Makes the primary step down, and waits for the next one.
    pub async fn step_down(&self) {
        let primary = &self.members[self.primary().await];
        let command = doc! { "replSetStepDown": 11, "secondaryCatchUpPeriodSecs": 10 };
        retry("a step-down", async || {
            primary.try_run(command.clone()).await
        })
        .await;
        self.primary().await;
    }

    /// Kills the primary, and starts it again once the others have elected a new one.
    pub async fn fail_over(&mut self) {
        let index = self.primary().await;
        let mut former = self.members.remove(index);
        former.kill();
        self.primary().await;
        former.process = former.command.spawn().unwrap();
        former.wait_until_up().await;
        self.members.push(former);
    }

    fn hosts(&self) -> String {
        let addresses: Vec<_> = self
            .members
            .iter()
            .map(|one| one.address.as_str())
            .collect();
        addresses.join(",")
    }

    fn seed_list(&self) -> String {
        format!("{}/{}", self.name, self.hosts())
    }

    pub fn url(&self, database: &str) -> String {
        format!(
            "mongodb://{}/{database}?replicaSet={}",
            self.hosts(),
            self.name
        )
    }
}

pub struct ShardedCluster {
    pub router: Server,
    pub shards: Vec<ReplicaSet>,
    config: ReplicaSet,
}

impl ShardedCluster {
    /// Starts shards with these numbers of members.
    pub async fn start(sizes: &[usize]) -> Self {
        let numbered = sizes.iter().enumerate();
        let shards = join_all(numbered.map(|(number, size)| ReplicaSet::shard(number, *size)));
        let config = ReplicaSet::start("configuration", 1, CONFIG_ROLE);
        let (shards, config) = join(shards, config).await;
        let options = format!("--configdb {}", config.seed_list());
        let router = Server::start("mongos", &options).await;
        let mut cluster = Self {
            router,
            shards: Vec::new(),
            config,
        };
        for shard in shards {
            cluster.add(shard).await;
        }
        cluster
    }

    pub async fn add(&mut self, shard: ReplicaSet) {
        self.router
            .run(doc! { "addShard": shard.seed_list() })
            .await;
        self.shards.push(shard);
    }

    pub fn pids(&self) -> Vec<u32> {
        let sets = self.shards.iter().chain([&self.config]);
        let members = sets.flat_map(|set| &set.members);
        members.chain([&self.router]).map(Server::pid).collect()
    }
}

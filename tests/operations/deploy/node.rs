//! The program under test: counter grains, and 200 calls per second on them.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use akt::Node;
use akt::grain::GrainKind;
use akt::prelude::*;
use akt::system::Phase;
use tokio::sync::{RwLock, mpsc};

const KEYS: u64 = 60;

/// How a counter keeps its value.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Storage {
    WriteThrough,
    /// Saved by a stop hook that takes 200 ms.
    OnStop,
    Migrated,
}

impl Storage {
    pub const ALL: [Self; 3] = [Self::WriteThrough, Self::OnStop, Self::Migrated];

    pub fn of(key: u64) -> Self {
        Self::ALL[key as usize % 3]
    }
}

#[grain(key = u64, factory)]
struct Counter {
    file: PathBuf,
    storage: Storage,
    value: u64,
}

#[handlers]
impl Counter {
    #[handler]
    pub fn add(&mut self) -> u64 {
        self.value += 1;
        if self.storage == Storage::WriteThrough {
            self.save();
        }
        self.value
    }

    #[on(start)]
    fn start(&mut self) {
        if self.storage != Storage::Migrated {
            self.value = fs::metadata(&self.file).map_or(0, |file| file.len());
        }
    }

    #[on(stop)]
    async fn stop(&mut self) {
        if self.storage == Storage::OnStop {
            tokio::time::sleep(Duration::from_millis(200)).await;
            self.save();
            println!("saved");
        }
    }

    /// Stores the value as the file's length, which a crash cannot leave half written.
    fn save(&self) {
        let file = fs::File::options()
            .create(true)
            .append(true)
            .open(&self.file);
        file.unwrap().set_len(self.value).unwrap();
    }
}

/// Takes the commands `load`, `idle` and `members N`.
#[tokio::main(worker_threads = 2)]
pub async fn run(folder: &Path) {
    tracing_subscriber::fmt()
        .with_max_level(tracing::Level::WARN)
        .init();
    let folder = folder.to_owned();
    let counters = GrainKind::new(move |key: &u64| Counter {
        file: folder.join(key.to_string()),
        storage: Storage::of(*key),
        value: 0,
    });
    let builder =
        Node::builder("deploy").grain_kind(counters.migrate(|counter| &mut counter.value));
    let node = match builder.start().await {
        Ok(node) => node,
        Err(error) => return println!("{error}"),
    };
    println!("ready");
    let mut events = node.cluster().events();
    tokio::spawn(async move {
        while let Some(event) = events.recv().await {
            println!("event {event:?}");
        }
    });

    let (sender, commands) = mpsc::channel(16);
    std::thread::spawn(move || {
        for line in std::io::stdin().lines().map_while(Result::ok) {
            let _ = sender.blocking_send(line);
        }
        // The test has died.
        std::process::exit(1);
    });
    // Like an HTTP server, the node keeps calling while it leaves, then finishes its open calls.
    let open_calls = Arc::new(RwLock::new(()));
    let load = tokio::spawn(drive(node.clone(), commands, Arc::clone(&open_calls)));
    let finish = || async move {
        load.abort();
        let _ = load.await;
        drop(open_calls.write().await);
    };
    node.system()
        .on_shutdown(Phase::DRAIN, "load", finish)
        .unwrap();
    node.terminated().await;
}

async fn drive(node: Node, mut commands: mpsc::Receiver<String>, open_calls: Arc<RwLock<()>>) {
    let mut ticks = tokio::time::interval(Duration::from_millis(5));
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);
    let mut is_loaded = false;
    let mut awaited_members = None;
    for key in (0..KEYS).cycle() {
        ticks.tick().await;
        match commands.try_recv().as_deref() {
            Ok("load") => is_loaded = true,
            Ok("idle") => {
                is_loaded = false;
                drop(open_calls.write().await);
                println!("idle");
            }
            Ok(members) => awaited_members = Some(members.to_owned()),
            Err(_) => {}
        }
        let members = format!("members {}", node.cluster().members().len());
        if awaited_members
            .take_if(|awaited| *awaited == members)
            .is_some()
        {
            node.grains().ready().await;
            println!("{members}");
        }
        if is_loaded {
            let open = Arc::clone(&open_calls).read_owned().await;
            let counter = node.grain::<Counter>(key);
            let began = Instant::now();
            tokio::spawn(async move {
                match counter.add().await {
                    Ok(value) => println!("ack {key} {value} {}", began.elapsed().as_micros()),
                    Err(error) => println!("fail {key}: {error}"),
                }
                drop(open);
            });
        }
    }
}

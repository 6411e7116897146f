//! Measures the CPU time that database servers take for an event.
//!
//! This commits batches of a fixed size and subtracts the servers' idle load, so that a slow client
//! does not change the result.

use std::fs;
use std::time::{Duration, Instant};

use akt::persistence::store::{EntityId, LogSync, Store, Write, WriteOutcome};
use bytes::Bytes;

use crate::world::pass;

const ENTITIES: u32 = 1024;
const BATCH: usize = 256;
const ROUNDS: u32 = 16;
const EVENT: &[u8] = &[7; 200];
const IDLE: Duration = Duration::from_secs(3);
/// The unit of times in `/proc`.
const TICK: Duration = Duration::from_millis(10);

pub struct Process {
    pid: u32,
    pub parent: u32,
    /// User and system time, including that of the children that have ended.
    cpu: Duration,
}

impl Process {
    pub fn read(pid: u32) -> Option<Self> {
        let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        let (_, after_name) = stat.rsplit_once(") ")?;
        let fields: Vec<_> = after_name.split(' ').collect();
        let number = |index: usize| fields[index].parse::<u32>().unwrap();
        Some(Self {
            pid,
            parent: number(1),
            cpu: TICK * (11..15).map(number).sum::<u32>(),
        })
    }
}

/// Returns the CPU time of these processes and their children.
fn cpu_time(pids: &[u32]) -> Duration {
    fs::read_dir("/proc")
        .unwrap()
        .filter_map(|entry| entry.ok()?.file_name().to_str()?.parse::<u32>().ok())
        .filter_map(Process::read)
        .filter(|process| pids.contains(&process.pid) || pids.contains(&process.parent))
        .map(|process| process.cpu)
        .sum()
}

async fn append(store: &dyn Store, writes: &mut [Write]) {
    for batch in writes.chunks_mut(BATCH) {
        let outcomes = store.commit(batch.to_vec()).await.unwrap();
        assert_eq!(outcomes, [WriteOutcome::Committed; BATCH]);
        for write in batch {
            write.sequence += 1;
            write.last_event += 1;
        }
    }
}

pub async fn per_event(store: &dyn Store, pids: &[u32]) -> Duration {
    let entities: Vec<_> = (0..ENTITIES)
        .map(|key| EntityId::new("cpu", key.to_string()))
        .collect();
    let mut writes = Vec::new();
    for batch in entities.chunks(BATCH) {
        let activations = store
            .activate(batch.to_vec(), LogSync::Awaited)
            .await
            .unwrap();
        for (entity, found) in batch.iter().zip(activations) {
            let mut write = Write::new(entity.clone(), found.epoch, found.sequence);
            write.events.push(Bytes::from_static(EVENT));
            write.last_event = 1;
            writes.push(write);
        }
    }
    // The first round opens connections and fills caches.
    append(store, &mut writes).await;

    let before_idle = cpu_time(pids);
    pass(IDLE).await;
    let before = cpu_time(pids);
    let idle_cores = before.saturating_sub(before_idle).div_duration_f64(IDLE);
    let began = Instant::now();
    for _ in 0..ROUNDS {
        append(store, &mut writes).await;
    }
    let idle = began.elapsed().mul_f64(idle_cores);
    (cpu_time(pids) - before - idle) / (ROUNDS * ENTITIES)
}

//! A million actors under sustained load.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use akt::prelude::*;
use akt_benches::suite::count::DONE;
use akt_benches::suite::figures::Figures;
use akt_benches::suite::noise::own_time;
use akt_benches::{now, per_second, resident_bytes};

use crate::savina::lot;
use crate::workload::{Bench, Results, Workload, one};

pub(crate) fn workloads() -> Vec<Workload> {
    vec![Workload {
        name: "scale: 1 M actors",
        run,
        rounds_max: 1,
        long: true,
    }]
}

const ACTORS: u64 = 1_000_000;
/// The number of messages in flight.
const TOKENS: u64 = 10_000;

#[derive(Default)]
struct Town {
    members: OnceLock<Vec<MemberRef>>,
    over: AtomicBool,
    hops: AtomicU64,
}

/// Forwards each token to a random member until the run ends.
#[actor]
struct Member {
    town: Arc<Town>,
    seen: u64,
}

#[handlers]
impl Member {
    #[handler]
    pub fn token(&mut self, last: u64, hops: u64) {
        self.seen += 1;
        if self.town.over.load(Ordering::Relaxed) {
            self.town.hops.fetch_add(hops, Ordering::Relaxed);
            DONE.add();
            return;
        }
        let lot = lot(last);
        let members = self.town.members.get().unwrap();
        let next = &members[(lot >> 33) as usize % members.len()];
        next.token(lot, hops + 1).tell().unwrap();
    }

    #[handler]
    pub fn seen(&self) -> u64 {
        self.seen
    }
}

fn run(bench: &Bench) -> Results {
    let town = Arc::<Town>::default();
    let system = bench.system().clone();
    let shared = Arc::clone(&town);
    bench.finish(async move {
        let mut members = Vec::with_capacity(ACTORS as usize);
        for _ in 0..ACTORS {
            let member = Member {
                town: Arc::clone(&shared),
                seen: 0,
            };
            members.push(system.spawn(member).await.unwrap());
        }
        assert!(shared.members.set(members).is_ok());
    });
    let members = town.members.get().unwrap();
    let start = now();
    let busy = own_time();
    for (token, member) in members.iter().take(TOKENS as usize).enumerate() {
        member.token(token as u64, 1).tell().unwrap();
    }
    let time = Duration::from_secs(if bench.quick { 10 } else { 60 });
    std::thread::sleep(time);
    let bytes = resident_bytes();
    town.over.store(true, Ordering::Relaxed);
    DONE.wait(TOKENS);
    let took = start.elapsed();
    let busy = own_time().zip(busy).map(|(after, before)| after - before);
    let hops = town.hops.load(Ordering::Relaxed);
    let all = Arc::clone(&town);
    let seen = bench.finish(async move {
        let mut seen = 0;
        for member in all.members.get().unwrap() {
            seen += member.seen().await.unwrap();
        }
        seen
    });
    assert_eq!(seen, hops, "messages got lost");
    let figures = Figures {
        bytes: Some(bytes as f64),
        cores: busy.map(|busy| busy.as_secs_f64() / took.as_secs_f64()),
        ..Figures::rate(per_second(hops, took))
    };
    one("scale: 1 M actors", figures)
}

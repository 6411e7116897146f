//! Delivery guarantees between processes under packet loss, a one-way partition, a pause and a kill.

use crate::remote::{builder, spawn, start};
use akt::prelude::*;
use akt_tests::support::Wait;
use std::time::Duration;

use akt::pattern::delivery::Delivery;
use akt_tests::harness::{Harness, History};

#[actor(remote, name = "faults.Sink")]
pub struct Sink;

#[handlers]
impl Sink {
    #[handler]
    pub fn take(&self, number: u64, _padding: bytes::Bytes) {
        println!("handled {number}");
    }

    #[handler(message)]
    pub fn deliver(&self, number: Delivery<u64>) {
        println!("delivered {}", *number);
    }
}

/// Node 0 receives. Node 1 sends tells, asks and reliable messages to it.
fn process(_: &std::path::Path) {
    let var = |name| std::env::var(name).unwrap();
    akt_tests::support::threads(2).wait(async {
        let second = Duration::from_secs(1);
        let node = start(
            builder("p")
                .unwrap()
                .bind(var("AKT_LISTEN"))
                .advertise(var("AKT_ADVERTISE"))
                .keep_alive(second, second / 10)
                .dial_timeout(second),
        )
        .await
        .unwrap();
        node.system.spawn(Sink).name("sink").await.unwrap();
        println!("ready");
        if var("AKT_SEEDS") == var("AKT_ADVERTISE") {
            std::future::pending::<()>().await;
        }
        let sink = node
            .remote
            .lookup_host::<Sink>(&var("AKT_SEEDS"), "sink")
            .await
            .unwrap();
        let producer = Delivery::<u64>::to(&sink)
            .in_flight(8)
            .start(&node.system)
            .await
            .unwrap();
        spawn(async move {
            for number in 0.. {
                if producer.send(number).await.is_err() {
                    return println!("consumer stopped");
                }
            }
        });
        for first in (0..).step_by(8) {
            let padding = |number| vec![0; if number == 26 { 300_000 } else { 0 }].into();
            let asks: Vec<_> = (first..first + 8)
                .step_by(2)
                .map(|number| {
                    sink.take(number, padding(number)).tell().unwrap();
                    (number + 1, sink.take(number + 1, padding(0)).into_future())
                })
                .collect();
            for (number, ask) in asks {
                match ask.await {
                    Ok(()) => println!("replied {number}"),
                    Err(error) if error.not_delivered() => println!("undelivered {number}"),
                    Err(_) => println!("unknown {number}"),
                }
            }
        }
    });
}

fn numbers(history: &History, prefix: &str) -> Vec<u64> {
    history
        .lines
        .iter()
        .filter_map(|(_, line)| line.strip_prefix(prefix)?.parse().ok())
        .collect()
}

#[test]
fn faults_cause_no_duplicates_no_reordering_and_no_false_errors() {
    let mut harness = Harness::new(process);
    let progress = |harness: &mut Harness| {
        for _ in 0..25 {
            harness.expect(1, "replied");
            harness.expect(0, "delivered");
        }
    };
    harness.start(0);
    harness.start(1);
    progress(&mut harness);
    for percent in [20, 0] {
        harness.set_loss(0, percent);
        harness.set_loss(1, percent);
        progress(&mut harness);
    }
    for deaf in [1, 0] {
        harness.set_loss(deaf, 100);
        harness.expect(1, "undelivered");
        harness.set_loss(deaf, 0);
        progress(&mut harness);
    }
    #[cfg(unix)]
    {
        harness.pause(0);
        harness.expect(1, "undelivered");
        harness.resume(0);
        progress(&mut harness);
    }
    harness.kill(0);
    harness.spawn(0);
    harness.expect(1, "consumer stopped");

    let [handled, delivered, replied, undelivered, unknown] = [
        "handled ",
        "delivered ",
        "replied ",
        "undelivered ",
        "unknown ",
    ]
    .map(|prefix| numbers(&harness.history, prefix));
    assert!(handled.is_sorted_by(|a, b| a < b));
    assert!(
        replied
            .iter()
            .all(|number| handled.binary_search(number).is_ok())
    );
    assert!(
        undelivered
            .iter()
            .all(|number| handled.binary_search(number).is_err())
    );
    assert!(!unknown.is_empty());
    assert!(
        delivered.iter().copied().eq(0..delivered.len() as u64),
        "reliable delivery is exact"
    );
}

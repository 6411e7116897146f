//! Baseline: a single-producer, single-consumer queue between two spinning threads.

use std::time::Duration;

use akt_benches::now;
use akt_benches::suite::count::{DONE, Tally};
use akt_benches::suite::fill::fill;
use rtrb::{PopError, PushError, RingBuffer};

use akt_benches::suite::figures::Figures;

pub(crate) const HOW: &str = "no actors: a ring of 1024 numbers between two threads that spin";

/// Supports only `tell-thread`.
pub(crate) fn run(workload: &str, time: Duration) -> Option<Figures> {
    let tells = || fill(time, 1, tell);
    (workload == "tell-thread").then(|| Figures::rate(tells()))
}

/// Spins, and yields only if the other thread appears to be descheduled.
fn again(tries: &mut u32) {
    *tries += 1;
    if tries.is_multiple_of(1000) {
        std::thread::yield_now();
    } else {
        std::hint::spin_loop();
    }
}

fn tell(messages: u64) -> Duration {
    let (mut sender, mut receiver) = RingBuffer::new(1024);
    let goal = DONE.now() + 1;
    let start = now();
    let sum = std::thread::scope(|scope| {
        scope.spawn(move || {
            for value in 0..messages {
                let mut value = value;
                let mut tries = 0;
                while let Err(PushError::Full(back)) = sender.push(value) {
                    value = back;
                    again(&mut tries);
                }
            }
        });
        let mut tally = Tally::every(messages);
        let mut left = messages;
        let mut tries = 0;
        while left > 0 {
            match receiver.pop() {
                Ok(value) => {
                    tally.hit(value);
                    left -= 1;
                    tries = 0;
                }
                Err(PopError::Empty) => again(&mut tries),
            }
        }
        tally.sum()
    });
    let took = start.elapsed();
    DONE.wait(goal);
    assert_eq!(sum, messages * (messages - 1) / 2, "numbers got lost");
    took
}

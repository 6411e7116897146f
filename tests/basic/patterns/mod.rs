//! Call patterns in virtual time: circuit breaker, retry, throttle, aggregate and batch.

use std::time::Duration;

use akt::prelude::*;
use akt_tests::support::Log;

mod aggregate;
mod batch;
mod breaker;
mod function;
mod retry;
mod throttle;
mod topic;

const MS: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);

#[message]
#[derive(Debug, PartialEq)]
pub struct Parcel {
    number: u64,
}

/// Replies, returns an error, delays or fails on demand. Its mailbox capacity is two.
#[actor(mailbox = bounded(2))]
struct Moody {
    log: Log,
}

#[handlers]
impl Moody {
    #[handler]
    pub fn double(&mut self, number: u64) -> u64 {
        self.log.add(number.to_string());
        number * 2
    }

    #[handler]
    pub fn refuse(&mut self) -> Result<u64, String> {
        Err("no".to_owned())
    }

    #[handler]
    pub async fn late(&mut self, number: u64, by: Duration) -> u64 {
        self.log.add(format!("late {number}"));
        tokio::time::sleep(by).await;
        number
    }

    #[handler]
    pub fn burst(&mut self) -> u64 {
        panic!("planned: burst")
    }

    #[handler(message)]
    pub fn parcel(&mut self, parcel: Parcel) {
        self.log.add(format!("parcel {}", parcel.number));
    }
}

async fn moody(system: &ActorSystem) -> (MoodyRef, Log) {
    let log = Log::default();
    let actor = system.spawn(Moody { log: log.clone() }).await.unwrap();
    (actor, log)
}

/// Returns a stopped actor.
async fn gone(system: &ActorSystem) -> MoodyRef {
    let (actor, _) = moody(system).await;
    actor.kill();
    actor.stopped().await;
    actor
}

/// Virtual time that has passed since `start`, in milliseconds.
fn since(start: tokio::time::Instant) -> u128 {
    start.elapsed().as_millis()
}

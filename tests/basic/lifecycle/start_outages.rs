//! Starts that fail for a while after the spawn has succeeded.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use akt::actor::Passivation;
use akt::base::backoff::Backoff;
use akt::prelude::*;
use akt::testkit::{self, TestKit};
use akt_tests::support::quiet_planned_panics;

const SECOND: Duration = Duration::from_secs(1);

#[derive(Default)]
struct Database {
    is_down: AtomicBool,
    /// Whether an outage makes the factory panic, instead of failing the start hook.
    breaks_factory: bool,
    attempts: AtomicU32,
}

#[actor]
struct Client(Arc<Database>);

#[handlers]
impl Client {
    #[on(start)]
    fn connect(&mut self) -> Result<(), StartError> {
        if self.0.is_down.load(Ordering::SeqCst) {
            return Err(StartError::new("planned outage"));
        }
        Ok(())
    }

    #[handler]
    pub fn query(&self) {}

    #[handler]
    pub fn crash(&self) {
        panic!("planned");
    }
}

fn factory(database: &Arc<Database>) -> impl Fn() -> Client + Send + Sync + 'static {
    quiet_planned_panics();
    let database = Arc::clone(database);
    move || {
        database.attempts.fetch_add(1, Ordering::SeqCst);
        let is_down = database.is_down.load(Ordering::SeqCst);
        assert!(!(is_down && database.breaks_factory), "planned outage");
        Client(Arc::clone(&database))
    }
}

fn databases() -> [Arc<Database>; 2] {
    [false, true].map(|breaks_factory| {
        Arc::new(Database {
            breaks_factory,
            ..Database::default()
        })
    })
}

async fn reactivating(kit: &TestKit, database: &Arc<Database>, retries: u32) -> ClientRef {
    let spawn = kit.system().spawn_with(factory(database)).name("client");
    let spawn = spawn.start_retries(retries, Backoff::fixed(SECOND));
    let spawn = spawn.passivate(Passivation::Idle(60 * SECOND));
    spawn.reactivate().await.unwrap()
}

#[test]
fn each_restart_has_all_retries() {
    testkit::run(async |kit| {
        for database in databases() {
            let spawn = kit.spawn_with(factory(&database));
            let client = spawn
                .start_retries(4, Backoff::fixed(SECOND))
                .await
                .unwrap();
            for _ in 0..3 {
                database.is_down.store(true, Ordering::SeqCst);
                client.crash().await.unwrap_err();
                let waiting = client.query().into_future();
                kit.time().advance(3 * SECOND).await;
                database.is_down.store(false, Ordering::SeqCst);
                assert_eq!(waiting.await, Ok(()));
            }

            // An outage that outlasts the retries is left to supervision.
            database.is_down.store(true, Ordering::SeqCst);
            client.crash().await.unwrap_err();
            assert_eq!(client.stopped().await.reason, StopReason::Failed);
        }
    });
}

#[test]
fn the_next_message_repeats_a_failed_reactivation() {
    testkit::run(async |kit| {
        for database in databases() {
            for retries in [0, 1] {
                let client = reactivating(&kit, &database, retries).await;
                kit.time().advance(61 * SECOND).await;
                database.is_down.store(true, Ordering::SeqCst);
                assert_eq!(client.query().await, Err(AskError::Stopped));

                database.attempts.store(0, Ordering::SeqCst);
                kit.time().advance(3 * SECOND).await;
                assert_eq!(database.attempts.load(Ordering::SeqCst), 0);
                assert!(!client.is_stopped());
                database.is_down.store(false, Ordering::SeqCst);
                assert_eq!(client.query().await, Ok(()));

                client.stop();
                assert_eq!(client.stopped().await.reason, StopReason::Stopped);
                assert!(client.is_stopped());
            }
        }
    });
}

#[test]
fn the_next_message_repeats_a_failed_restart_of_a_reactivating_actor() {
    testkit::run(async |kit| {
        for database in databases() {
            let client = reactivating(&kit, &database, 0).await;
            database.is_down.store(true, Ordering::SeqCst);
            client.crash().await.unwrap_err();
            kit.time().advance(3 * SECOND).await;
            database.is_down.store(false, Ordering::SeqCst);
            assert_eq!(client.query().await, Ok(()));
            client.stop();
            client.stopped().await;
        }
    });
}

//! The count of each handler's errors.

use akt::prelude::*;
use akt::telemetry::Metrics;
use akt_tests::support::in_virtual_time;

use crate::telemetry::fixtures::number;

/// Fails for 1, and panics for 2.
fn outcome(case: u8) -> Result<(), u8> {
    assert_ne!(case, 2, "planned");
    if case == 1 { Err(case) } else { Ok(()) }
}

#[actor(remote, name = "Clerk")]
pub struct Clerk;

#[handlers]
impl Clerk {
    #[handler]
    pub fn plain(&self, case: u8) -> bool {
        outcome(case).is_ok()
    }

    #[handler]
    pub fn direct(&self, case: u8) -> Result<(), u8> {
        outcome(case)
    }

    #[handler]
    pub async fn awaiting(&self, case: u8) -> Result<(), u8> {
        tokio::task::yield_now().await;
        outcome(case)
    }

    #[handler]
    pub fn deferred(&self, case: u8) -> impl Future<Output = Result<(), u8>> + use<> {
        let pause = tokio::task::yield_now();
        async move {
            pause.await;
            outcome(case)
        }
    }
}

#[test]
fn errors_and_panics_are_counted_by_handler() {
    in_virtual_time(async |system| {
        let metrics = Metrics::of(&system);
        let errors = |method| number(&metrics, "akt_handler_errors_total", &["Clerk", method]);
        for case in 0..3 {
            // A panic stops its actor.
            let mut clerks = Vec::new();
            for _ in 0..4 {
                clerks.push(system.spawn(Clerk).await.unwrap());
            }
            drop(clerks[0].plain(case).await);
            drop(clerks[1].direct(case).await);
            drop(clerks[2].awaiting(case).await);
            drop(clerks[3].deferred(case).await);
            assert_eq!(errors("plain"), Some(u64::from(case == 2)));
            for method in ["direct", "awaiting", "deferred"] {
                assert_eq!(errors(method), Some(u64::from(case)), "{method}");
            }
        }

        let clerk = system.spawn(Clerk).await.unwrap();
        clerk.direct(1).tell().unwrap();
        clerk.direct(0).await.unwrap();
        assert_eq!(errors("direct"), Some(3), "a tell's error is counted too");
    });
}

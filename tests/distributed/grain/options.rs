//! Grain options: dependencies, start timeouts, idle timeouts and scheduled calls.

use std::time::Duration;

use akt::Node;
use akt::actor::SendFault;
use akt::prelude::*;
use akt_tests::nodes::alone;
use akt_tests::support::{pass, settle, soon};

/// The default time limit of a start hook.
const START_TIMEOUT: Duration = Duration::from_secs(30);

/// Depends on a currency and has a long idle timeout.
#[grain(key = u64, name = "it.Biller", idle = "100h")]
#[derive(Default)]
struct Biller {
    currency: String,
    bills: u32,
}

#[handlers]
impl Biller {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx) -> Result<(), StartError> {
        let currency = ctx.extension::<String>();
        let currency = currency.ok_or_else(|| StartError::new("planned: no currency"))?;
        self.currency = (*currency).clone();
        Ok(())
    }

    #[handler]
    pub fn bill(&mut self) -> String {
        self.bills += 1;
        format!("{} {}", self.currency, self.bills)
    }
}

/// Its start hook never completes.
#[grain(key = u64, name = "it.Dawdler")]
#[derive(Default)]
struct Dawdler;

#[handlers]
impl Dawdler {
    #[on(start)]
    async fn start(&mut self) {
        std::future::pending::<()>().await;
    }

    #[handler]
    pub fn answer(&self) -> u32 {
        42
    }
}

async fn start() -> Node {
    let node = alone("test").system(|system| system.extension("EUR".to_owned()));
    let node = node.grain::<Biller>().grain::<Dawdler>();
    node.start().await.expect("the node starts")
}

#[tokio::test(start_paused = true)]
async fn activation_uses_system_dependencies_and_declared_passivation() {
    let node = start().await;
    let biller = node.grain::<Biller>(1);
    assert_eq!(soon(biller.bill()).await.as_deref(), Ok("EUR 1"));
    settle().await;
    // Advance in steps, because passivation requires several idle checks.
    for _ in 0..20 {
        pass(Duration::from_secs(4 * 3600)).await;
    }
    assert_eq!(node.grains().count(), 1);
    assert_eq!(soon(biller.bill()).await.as_deref(), Ok("EUR 2"));
    soon(node.shutdown()).await;
}

#[tokio::test(start_paused = true)]
async fn start_timeout_fails_calls() {
    let node = start().await;
    let dawdler = node.grain::<Dawdler>(1);
    let before = tokio::time::Instant::now();
    // The default timeout of the ask would expire together with that of the hook.
    let ask = dawdler.answer().timeout(START_TIMEOUT * 3);
    let error = ask.await.unwrap_err();
    let AskError::NotSent(SendFault::GrainNotStarted(why)) = error else {
        panic!("{error}");
    };
    assert!(why.contains("30s"), "{why}");
    let took = before.elapsed();
    assert!(
        took >= START_TIMEOUT && took < START_TIMEOUT * 2,
        "{took:?}"
    );
    soon(node.shutdown()).await;
}

#[tokio::test(start_paused = true)]
async fn scheduled_call_activates_grain() {
    let node = start().await;
    let biller = node.grain::<Biller>(1);
    let scheduler = node.system().scheduler();
    let every_second = scheduler.cron("* * * * * *", &biller, |biller| biller.bill());
    let schedule = every_second.start().unwrap();
    assert_eq!(node.grains().count(), 0, "a schedule activates nothing");
    settle().await;
    for _ in 0..3 {
        pass(Duration::from_secs(1)).await;
    }
    assert!(schedule.cancel());
    assert_eq!(schedule.fired(), 3);
    assert_eq!(soon(biller.bill()).await.as_deref(), Ok("EUR 4"));
    soon(node.shutdown()).await;
}

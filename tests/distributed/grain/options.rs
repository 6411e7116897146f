//! Grain options: dependencies, start timeouts, idle timeouts and scheduled calls.

use std::time::Duration;

use akt::actor::SendFault;
use akt::base::limits::START_TIMEOUT;
use akt::cluster::Cluster;
use akt::grain::Grains;
use akt::prelude::*;
use akt_tests::support::{Wait, in_virtual_time, pass, settle, soon, virtual_time};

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

fn grains(system: &ActorSystem) -> Grains {
    let grains = Grains::builder(&Cluster::single_node(system));
    let grains = grains.register::<Biller>().register::<Dawdler>();
    grains.start().expect("grains start")
}

#[test]
fn activation_uses_system_dependencies_and_declared_passivation() {
    virtual_time().wait(async {
        let system = ActorSystem::builder("test").extension("EUR".to_owned());
        let system = system.start().unwrap();
        let grains = grains(&system);
        let biller = system.grain::<Biller>(1);
        assert_eq!(soon(biller.bill()).await.as_deref(), Ok("EUR 1"));
        settle().await;
        // Advance in steps, because passivation requires several idle checks.
        for _ in 0..20 {
            pass(Duration::from_secs(4 * 3600)).await;
        }
        assert_eq!(grains.count(), 1);
        assert_eq!(soon(biller.bill()).await.as_deref(), Ok("EUR 2"));
        soon(system.shutdown()).await;
    });
}

#[test]
fn start_timeout_fails_calls() {
    in_virtual_time(|system| async move {
        let _grains = grains(&system);
        let before = tokio::time::Instant::now();
        let error = soon(system.grain::<Dawdler>(1).answer()).await.unwrap_err();
        let AskError::NotSent(SendFault::GrainNotStarted(why)) = error else {
            panic!("{error}");
        };
        assert!(why.contains("30s"), "{why}");
        let took = before.elapsed();
        assert!(
            took >= START_TIMEOUT && took < START_TIMEOUT * 2,
            "{took:?}"
        );
    });
}

#[test]
fn scheduled_call_activates_grain() {
    in_virtual_time(|system| async move {
        system.insert_extension(std::sync::Arc::new("EUR".to_owned()));
        let grains = grains(&system);
        let biller = system.grain::<Biller>(1);
        let every_second = system
            .scheduler()
            .cron("* * * * * *", &biller, |biller| biller.bill());
        let schedule = every_second.start().unwrap();
        assert_eq!(grains.count(), 0, "a schedule activates nothing");
        settle().await;
        for _ in 0..3 {
            pass(Duration::from_secs(1)).await;
        }
        assert!(schedule.cancel());
        assert_eq!(schedule.fired(), 3);
        assert_eq!(soon(biller.bill()).await.as_deref(), Ok("EUR 4"));
    });
}

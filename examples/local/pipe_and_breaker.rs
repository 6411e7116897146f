//! Background work with `pipe`. An actor calls a slow service through a circuit breaker and keeps
//! handling messages until the result arrives.
//!
//! ```sh
//! cargo run --bin pipe_and_breaker
//! ```
//!
//! It prints:
//!
//! ```text
//! while the call is pending: no forecast yet
//! called: sunny
//! called: the service is unavailable
//! called: the service is unavailable
//! skipped: the circuit is open
//! called: timed out
//! last forecast: sunny
//! ```
#![expect(clippy::print_stdout, unreachable_pub, reason = "example program")]

use std::error::Error;
use std::time::Duration;

use akt::actor::PipeError;
use akt::pattern::breaker::Breaker;
use akt::prelude::*;

/// The simulated behavior of the service.
#[derive(Clone, Copy)]
enum Service {
    Works,
    Fails,
    Sleeps,
}

impl Service {
    async fn forecast(self) -> Result<String, String> {
        match self {
            Self::Works => Ok("sunny".to_owned()),
            Self::Fails => Err("the service is unavailable".to_owned()),
            Self::Sleeps => std::future::pending().await,
        }
    }
}

#[actor]
struct Station {
    forecast: Option<String>,
    breaker: Breaker,
}

#[handlers]
impl Station {
    /// Replies from the callback when the call completes, without blocking the actor.
    #[handler]
    pub fn refresh(&mut self, service: Service, reply: Reply<String>, ctx: &mut Ctx<Self>) {
        let breaker = self.breaker.clone();
        ctx.pipe(async move { breaker.call(service.forecast()).await })
            .timeout(Duration::from_secs(1))
            .then(|this: &mut Self, _, outcome| {
                reply.ok(match outcome {
                    Ok(Ok(forecast)) => {
                        this.forecast = Some(forecast.clone());
                        format!("called: {forecast}")
                    }
                    Ok(Err(error)) if error.is_open() => "skipped: the circuit is open".into(),
                    Ok(Err(error)) => {
                        format!("called: {}", error.into_failed().unwrap_or_default())
                    }
                    Err(PipeError::Timeout) => "called: timed out".into(),
                    Err(error) => format!("called: {error}"),
                });
            });
    }

    #[handler]
    pub fn forecast(&self) -> String {
        let forecast = self.forecast.as_deref();
        forecast.unwrap_or("no forecast yet").to_owned()
    }
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let system = ActorSystem::builder("weather").start()?;
    let breaker = Breaker::builder("forecast")
        .consecutive_failures(2)
        .build()?;
    let station = |breaker: &Breaker| Station {
        forecast: None,
        breaker: breaker.clone(),
    };
    let first = system.spawn(station(&breaker)).await?;
    let late = system.spawn(station(&Breaker::new("late"))).await?;

    let too_late = late.refresh(Service::Sleeps).into_future();
    println!("while the call is pending: {}", late.forecast().await?);
    for service in [
        Service::Works,
        Service::Fails,
        Service::Fails,
        Service::Works,
    ] {
        println!("{}", first.refresh(service).await?);
    }
    println!("{}", too_late.await?);
    println!("last forecast: {}", first.forecast().await?);
    system.shutdown().await;
    Ok(())
}

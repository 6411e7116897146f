//! Actor timers, the system scheduler, and cron expressions with time zones.
//!
//! ```sh
//! cargo run --bin timers_and_cron --features cron
//! ```
//!
//! It prints:
//!
//! ```text
//! beat 1
//! beat 2
//! beat 3
//! the egg timer fired
//! scheduled reminder: buy milk
//! backup
//! scheduled: backup
//! from noon to noon in Europe/Berlin: 23 hours
//! from noon to noon in UTC: 24 hours
//! ```
#![expect(clippy::print_stdout, unreachable_pub, reason = "example program")]

use std::error::Error;
use std::time::{Duration, UNIX_EPOCH};

use akt::cron::Cron;
use akt::prelude::*;

const BEAT: Duration = Duration::from_millis(20);
const HOUR: Duration = Duration::from_secs(3600);

/// Replies to its callers when a timer fires.
#[actor]
#[derive(Default)]
struct Clock {
    beats: u32,
    cooking: Option<Reply<()>>,
    waiting: Option<Reply<()>>,
}

#[handlers]
impl Clock {
    /// Starts two named timers. They are canceled when the actor stops or restarts.
    #[handler]
    pub fn boil_an_egg(&mut self, reply: Reply<()>, ctx: &mut Ctx<Self>) {
        self.cooking = Some(reply);
        ctx.timer("beat").every(BEAT, |me| me.beat());
        ctx.timer("egg").after(HOUR, |me| me.done()); // replaced on the third beat
    }

    #[handler]
    fn beat(&mut self, ctx: &mut Ctx<Self>) {
        self.beats += 1;
        println!("beat {}", self.beats);
        if self.beats == 3 {
            // Reusing a name replaces the timer. A canceled timer never delivers its message.
            ctx.cancel_timer("beat");
            ctx.timer("egg").after(BEAT, |me| me.done());
        }
    }

    #[handler]
    fn done(&mut self) {
        println!("the egg timer fired");
        if let Some(reply) = self.cooking.take() {
            reply.ok(());
        }
    }

    /// Replies when the next reminder arrives.
    #[handler]
    pub fn reminded(&mut self, reply: Reply<()>) {
        self.waiting = Some(reply);
    }

    #[handler]
    pub fn remind(&mut self, what: String) {
        let Some(reply) = self.waiting.take() else {
            return;
        };
        println!("{what}");
        reply.ok(());
    }
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let system = ActorSystem::builder("home").start()?;
    let clock = system.spawn(Clock::default()).await?;
    clock.boil_an_egg().await?;

    let scheduler = system.scheduler();
    let reminded = clock.reminded().into_future();
    let milk = clock.remind("scheduled reminder: buy milk".into());
    scheduler.once(BEAT, milk).await?;
    reminded.await?;

    let reminded = clock.reminded().into_future();
    let each_second = "* * * * * *";
    let backup = scheduler
        .cron(each_second, &clock, |clock| clock.remind("backup".into()))
        .named("backup")
        .await?;
    reminded.await?;
    for schedule in scheduler.list() {
        println!("scheduled: {}", schedule.name.unwrap_or_default());
    }
    backup.cancel();

    // Noon on the day before daylight saving time starts in 2026.
    let saturday = UNIX_EPOCH + Duration::from_secs(1_774_695_600);
    for zone in ["Europe/Berlin", "UTC"] {
        let noon = Cron::parse("0 0 12 * * *", zone)?;
        let first = noon.next(saturday - HOUR).ok_or("no first occurrence")?;
        let next = noon.next(first).ok_or("no second occurrence")?;
        let hours = next.duration_since(first)?.as_secs() / 3600;
        println!("from noon to noon in {zone}: {hours} hours");
    }
    system.shutdown().await;
    Ok(())
}

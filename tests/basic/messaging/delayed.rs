//! Delayed calls through every kind of reference.

use std::time::Duration;

use akt::actor::{DeadLetterReason, MessageContext, Passivation};
use akt::pattern::router::Router;
use akt::prelude::*;
use akt::system::ScheduleError;
use akt_tests::support::{Log, in_virtual_time, pass, settle, soon};

const SECOND: Duration = Duration::from_secs(1);
/// A small margin around deadlines.
const BIT: Duration = Duration::from_millis(10);

#[protocol]
trait Noting {
    fn note(&self, text: String);
}

#[actor]
struct Clerk(Log);

#[handlers(Noting)]
impl Clerk {
    #[handler]
    pub fn note(&mut self, text: String, ctx: &Ctx) {
        let context = ctx.context();
        let tenant = context.as_ref().and_then(|context| context.get("tenant"));
        self.0.add(format!("{text} {}", tenant.unwrap_or("-")));
    }
}

#[test]
fn delayed_call_keeps_its_context_and_can_be_canceled() {
    in_virtual_time(|system| async move {
        let log = Log::default();
        let clerk = system.spawn(Clerk(log.clone())).await.unwrap();
        let acme = MessageContext::new().with("tenant", "acme");
        let sent = acme.enter(|| clerk.note("one".into()).after(SECOND));
        drop(sent.unwrap());
        let two = clerk.note("two".into()).after(SECOND).unwrap();
        clerk.note("three".into()).after(2 * SECOND).unwrap();
        assert_eq!(system.scheduler().list().len(), 3);
        assert!(two.cancel());
        settle().await;
        pass(SECOND - BIT).await;
        assert!(log.all().is_empty(), "nothing is early");
        pass(2 * BIT).await;
        assert_eq!(log.all(), ["one acme"]);
        pass(SECOND).await;
        assert_eq!(log.all(), ["one acme", "three -"]);

        let letters = system.dead_letters(4);
        clerk.note("four".into()).after(SECOND).unwrap();
        clerk.stop();
        soon(clerk.stopped()).await;
        pass(SECOND + BIT).await;
        let letter = letters.try_recv().unwrap();
        assert_eq!(letter.reason, DeadLetterReason::Stopped);
        soon(system.shutdown()).await;
        let late = clerk.note("five".into()).after(SECOND);
        assert_eq!(late.unwrap_err(), ScheduleError::Stopping);
    });
}

#[test]
fn delayed_calls_work_through_indirect_references() {
    in_virtual_time(|system| async move {
        let log = Log::default();
        let clerk = system.spawn(Clerk(log.clone())).await.unwrap();
        let narrow: NotingRef = clerk.narrow();
        let group = Router::<Clerk, _>::group(&system).build();
        group.add(&clerk).unwrap();
        let factory = {
            let log = log.clone();
            move || Clerk(log.clone())
        };
        let guest = system.spawn_with(factory).name("guest");
        let guest = guest.passivate(Passivation::Idle(SECOND)).reactivate();
        let guest = guest.await.unwrap();

        narrow.note("narrow".into()).after(SECOND).unwrap();
        group.note("group".into()).after(2 * SECOND).unwrap();
        guest.note("guest".into()).after(3 * SECOND).unwrap();
        settle().await;
        for _ in 0..4 {
            pass(SECOND).await;
        }
        assert_eq!(log.all(), ["narrow -", "group -", "guest -"]);
    });
}

//! System extensions: values that are registered before any actor starts and looked up by type.

use std::sync::Arc;

use akt::actor::MailboxKind;
use akt::prelude::*;
use akt_tests::support::{Latch, Log, Wait, on_every_runtime, one_thread, settle, soon, until};

#[derive(Debug, PartialEq)]
struct Currency(&'static str);

#[derive(Debug, PartialEq)]
struct Greeting(String);

#[actor]
struct Clerk {
    found: Option<Arc<Currency>>,
}

#[handlers]
impl Clerk {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx) -> Result<(), StartError> {
        self.found = ctx.extension::<Currency>();
        if self.found.is_none() {
            return Err(StartError::new("there is no currency"));
        }
        Ok(())
    }

    #[handler]
    pub fn currency(&self) -> &'static str {
        self.found.as_ref().map_or("none", |found| found.0)
    }

    #[handler]
    pub fn greeting(&self, ctx: &Ctx<Self>) -> Option<Arc<Greeting>> {
        ctx.extension()
    }
}

#[test]
fn builder_extension_is_available_in_start_hook() {
    on_every_runtime(|without| async move {
        let refused = without.spawn(Clerk { found: None }).await;
        assert!(matches!(refused, Err(SpawnError::Start(_))), "{refused:?}");
        let system = ActorSystem::builder("bank")
            .extension(Currency("DM"))
            .extension(Currency("EUR"))
            .start()
            .unwrap();
        let clerk = system.spawn(Clerk { found: None }).await.unwrap();
        assert_eq!(
            soon(clerk.currency()).await,
            Ok("EUR"),
            "the last one stays"
        );
        assert_eq!(soon(clerk.greeting()).await, Ok(None));
        soon(system.shutdown()).await;
    });
}

#[test]
fn extension_can_use_system_and_earlier_extensions() {
    on_every_runtime(|_| async move {
        let builder = ActorSystem::builder("bank")
            .extension(Currency("EUR"))
            .extension_with(|system| {
                let currency = system.extension::<Currency>();
                let currency = currency.map_or("nothing", |currency| currency.0);
                Greeting(format!("{} pays in {currency}", system.name()))
            });
        let first = builder.clone().start().unwrap();
        let second = builder.start().unwrap();
        let clerk = first.spawn(Clerk { found: None }).await.unwrap();
        let greeting = soon(clerk.greeting()).await.unwrap().unwrap();
        assert_eq!(greeting.0, "bank pays in EUR");
        let shared = (
            first.extension::<Currency>(),
            second.extension::<Currency>(),
        );
        let (Some(one), Some(other)) = shared else {
            panic!("both have it");
        };
        assert!(
            Arc::ptr_eq(&one, &other),
            "clones of a builder share the value"
        );
        let made = second.extension::<Greeting>().unwrap();
        assert!(
            !Arc::ptr_eq(&greeting, &made),
            "what is made is made for each system"
        );
        soon(first.shutdown()).await;
        soon(second.shutdown()).await;
    });
}

#[test]
fn extension_is_dropped_with_system() {
    one_thread().wait(async {
        let system = ActorSystem::builder("bank")
            .extension(Currency("EUR"))
            .start()
            .unwrap();
        let clerk = system.spawn(Clerk { found: None }).await.unwrap();
        let extension = Arc::downgrade(&system.extension::<Currency>().unwrap());
        soon(system.shutdown()).await;
        drop((clerk, system));
        until("nothing holds the system", || extension.strong_count() == 0).await;
    });
}

#[actor]
struct Desk {
    log: Log,
    latch: Latch,
}

#[handlers]
impl Desk {
    #[handler]
    pub async fn wait(&mut self) {
        self.latch.wait().await;
    }

    #[handler]
    pub fn note(&mut self, text: String) {
        self.log.add(text);
    }
}

/// Sends a note when it is dropped.
struct Farewell(DeskRef);

impl Drop for Farewell {
    fn drop(&mut self) {
        let _ = self.0.note("farewell".into()).tell();
    }
}

#[actor]
struct Hermit;

#[handlers]
impl Hermit {
    #[handler]
    pub fn nothing(&self) {}
}

#[test]
fn extensions_are_dropped_outside_the_last_actor() {
    one_thread().wait(soon(async {
        let log = Log::default();
        let latch = Latch::default();
        let elsewhere = ActorSystem::new("elsewhere").unwrap();
        let desk = Desk {
            log: log.clone(),
            latch: latch.clone(),
        };
        let desk = elsewhere
            .spawn(desk)
            .mailbox(MailboxKind::Fair { capacity: None })
            .await
            .unwrap();
        desk.wait().tell().unwrap();
        latch.reached().await;
        // Messages from outside any actor count as one sender.
        desk.note("one".into()).tell().unwrap();
        desk.note("two".into()).tell().unwrap();
        let system = ActorSystem::new("short").unwrap();
        let dropped = Arc::new(Farewell(desk.clone()));
        let weak = Arc::downgrade(&dropped);
        system.insert_extension(dropped);
        let hermit = system.spawn(Hermit).await.unwrap();
        hermit.nothing().await.unwrap();
        hermit.stop();
        // Now only the actor keeps itself and its system alive.
        drop((hermit, system));
        until("the system is gone", || weak.strong_count() == 0).await;
        settle().await;
        latch.open(1);
        until("all is noted", || log.all().len() == 3).await;
        assert_eq!(log.all(), ["one", "two", "farewell"]);
        elsewhere.shutdown().await;
    }));
}

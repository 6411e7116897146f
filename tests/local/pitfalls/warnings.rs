//! Mistakes that lose an error or a timer are logged.

use std::time::Duration;

use akt::actor::Passivation;
use akt::prelude::*;
use akt_tests::support::{Warnings, settle};

const MINUTE: Duration = Duration::from_secs(60);
const LOST_ERROR: &str = "a handler returned `Err` for a tell";

#[actor]
struct Parser;

#[handlers]
impl Parser {
    #[handler]
    pub fn parse(&self, text: String) -> Result<u8, std::num::ParseIntError> {
        text.parse()
    }

    #[handler]
    pub async fn parse_async(&self, text: String) -> Result<u8, std::num::ParseIntError> {
        text.parse()
    }

    #[handler]
    pub fn parse_later(
        &self,
        text: String,
    ) -> impl Future<Output = Result<u8, std::num::ParseIntError>> + use<> {
        std::future::ready(text.parse())
    }
}

#[tokio::test(start_paused = true)]
async fn error_of_a_tell_is_reported_once_for_each_handler() {
    let warnings = Warnings::capture();
    let system = ActorSystem::new("warnings").unwrap();
    let parser = system.spawn(Parser).await.unwrap();
    let calls = |text: &str| {
        [
            parser.parse(text.to_owned()),
            parser.parse_async(text.to_owned()),
            parser.parse_later(text.to_owned()),
        ]
    };
    for call in calls("x") {
        call.await.unwrap_err();
    }
    for call in calls("1") {
        call.tell().unwrap();
    }
    settle().await;
    assert_eq!(warnings.take(), "");

    for call in calls("x").into_iter().chain(calls("y")) {
        call.tell().unwrap();
    }
    settle().await;
    let logged = warnings.take();
    assert_eq!(logged.matches(LOST_ERROR).count(), 3, "{logged}");
    for handler in ["parse", "parse_async", "parse_later"] {
        assert!(
            logged.contains(&format!("method=\"{handler}\"")),
            "{logged}"
        );
    }
}

#[grain(key = u64, name = "warnings.Order", idle = "1m", durable)]
#[derive(Default)]
struct Order {
    is_paid: bool,
}

#[handlers]
impl Order {
    #[handler]
    pub fn pay(&mut self) -> Result<(), String> {
        self.is_paid = true;
        Err("declined".to_owned())
    }

    #[handler]
    pub fn expire_in(&self, minutes: u32, ctx: &mut Ctx<Self>) {
        ctx.timer("expiry").run_once(minutes * MINUTE, |_, _| ());
    }
}

async fn shop() -> akt::Node {
    let node = akt::Node::builder("warnings")
        .read_env(false)
        .handle_signals(false)
        .store(akt::persistence::MemoryStore::new());
    node.grain::<Order>().start().await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn discarded_tell_is_reported() {
    let warnings = Warnings::capture();
    let node = shop().await;
    let order = node.grain::<Order>(1);
    order.pay().await.unwrap_err();
    assert!(!warnings.take().contains(LOST_ERROR));
    order.pay().tell().unwrap();
    order.expire_in(0).await.unwrap();
    assert!(warnings.take().contains(LOST_ERROR));
}

#[tokio::test(start_paused = true)]
async fn grain_is_not_passivated_before_its_timer_fires() {
    let node = shop().await;
    node.grain::<Order>(0).expire_in(30).await.unwrap();
    for active in [1, 0] {
        tokio::time::sleep(20 * MINUTE).await;
        assert_eq!(node.grains().count(), active);
    }
}

#[actor]
struct Session;

#[handlers]
impl Session {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        ctx.timer("poll").run_every(MINUTE / 4, |_, _| ());
        ctx.timer("expiry").run_once(30 * MINUTE, |_, _| ());
    }

    #[handler]
    pub fn cancel(&self, ctx: &mut Ctx<Self>) {
        ctx.cancel_timer("expiry");
    }
}

#[tokio::test(start_paused = true)]
async fn actor_is_passivated_only_after_its_one_shot_timer_has_fired_or_is_canceled() {
    let system = ActorSystem::new("warnings").unwrap();
    let spawn = || system.spawn(Session).passivate(Passivation::Idle(MINUTE));
    let waiting = spawn().await.unwrap();
    let canceled = spawn().await.unwrap();
    canceled.cancel().await.unwrap();
    for is_stopped in [false, true] {
        tokio::time::sleep(20 * MINUTE).await;
        assert_eq!(waiting.is_stopped(), is_stopped);
        assert!(canceled.is_stopped());
    }
}

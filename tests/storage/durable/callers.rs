//! A call that is made for a caller reaches its grain as that caller's, however it is wrapped.

use std::time::Duration;

use akt::actor::{Caller, MessageContext};
use akt_tests::support::Warnings;

use crate::durable::fixtures::*;

const LONG: Duration = Duration::from_secs(60);

#[grain(key = u64, name = "Ticket", durable, mailbox = bounded(1))]
#[derive(Default)]
struct Ticket;

#[handlers]
impl Ticket {
    #[handler]
    pub fn viewer(&self, ctx: &mut Ctx<Self>) -> Option<String> {
        ctx.caller().user().map(str::to_owned)
    }

    /// The ask of a durable handler is sent only when it is polled.
    #[handler]
    pub async fn relay(&mut self, ctx: &mut Ctx<Self>) -> Option<String> {
        let other = ctx.grain::<Self>(1);
        let ask = stranger().enter(|| other.viewer().into_future());
        ask.await.unwrap()
    }
}

fn stranger() -> MessageContext {
    MessageContext::new().with_caller(Caller::new("stranger"))
}

async fn start() -> (Node, TicketRef) {
    let node = builder(MemoryStore::new()).grain::<Ticket>();
    let node = node.start().await.unwrap();
    let ticket = node.grain::<Ticket>(0);
    assert_eq!(ticket.viewer().await, Ok(None));
    (node, ticket)
}

/// Checks each of the calls in each way of naming its caller.
macro_rules! assert_from_stranger {
    ($($call:expr),* $(,)?) => {$(
        let replies = [
            stranger().scope($call).await,
            stranger().scope(async { $call.await }).await,
            stranger().enter(|| $call.into_future()).await,
            stranger().scope(stranger().enter(|| $call.into_future())).await,
        ];
        for (way, reply) in replies.into_iter().enumerate() {
            let reply = format!("{reply:?}");
            assert!(reply.contains("stranger"), "{}, way {way}: {reply}", stringify!($call));
        }
    )*};
}

#[tokio::test(start_paused = true)]
async fn every_kind_of_call_keeps_its_caller() {
    let (node, ticket) = start().await;
    let warnings = Warnings::capture();
    let mut keys = (0_u32..).map(|number| number.to_string());
    assert_from_stranger!(
        ticket.viewer(),
        ticket.viewer().timeout(LONG),
        ticket.viewer().expires_in(LONG),
        ticket.viewer().expires_in(LONG).into_future(),
        ticket.viewer().idempotency_key(keys.next().unwrap()),
        node.transaction(vec![ticket.viewer()]),
        node.transaction(vec![ticket.viewer()]).into_future(),
    );
    assert_eq!(warnings.take(), "");
}

#[tokio::test(start_paused = true)]
async fn ask_that_is_sent_late_keeps_its_caller() {
    let (_node, ticket) = start().await;
    let expected = Ok(Some("stranger".to_owned()));
    // All but the first wait for capacity.
    let asks = (0..4).map(|_| stranger().enter(|| ticket.viewer().into_future()));
    for reply in join_all(asks).await {
        assert_eq!(reply, expected);
    }
    assert_eq!(ticket.relay().await, expected);
}

#[tokio::test(start_paused = true)]
async fn call_that_misses_its_scope_is_logged_once() {
    let (_node, ticket) = start().await;
    let errors = Warnings::capture_from(tracing::Level::ERROR);
    macro_rules! assert_logged {
        ($($mistake:expr),* $(,)?) => {$(
            drop($mistake.await);
            let count = errors.take().matches("does not come from").count();
            assert_eq!(count, 1, "{}", stringify!($mistake));
        )*};
    }
    let admin = MessageContext::new().with_caller(Caller::new("admin"));
    assert_logged!(
        stranger().scope(ticket.viewer().into_future()),
        stranger().scope(ticket.viewer().timeout(LONG).into_future()),
        stranger().scope(ticket.viewer().idempotency_key("key").timeout(LONG)),
        stranger().scope(tokio::time::timeout(LONG, ticket.viewer())),
        stranger().scope(join_all([ticket.viewer().into_future()])),
        admin.scope(async { stranger().scope(ticket.viewer().into_future()).await }),
        stranger().enter(|| ticket.viewer()),
        stranger().enter(|| ticket.viewer().timeout(LONG)),
    );
}

#[tokio::test(start_paused = true)]
async fn deliberate_internal_calls_are_not_logged() {
    let (_node, ticket) = start().await;
    let warnings = Warnings::capture();
    let service = || MessageContext::new().with("tenant", "acme");
    let sent = || ticket.viewer().into_future();
    assert_eq!(service().scope(sent()).await, Ok(None));
    let as_service = stranger().scope(async {
        assert_eq!(service().scope(ticket.viewer()).await, Ok(None));
        assert_eq!(service().enter(sent).await, Ok(None));
    });
    as_service.await;
    assert_eq!(warnings.take(), "");
}

//! A call that is made for a caller reaches its grain as that caller's, however it is wrapped.

use std::time::Duration;

use akt::actor::{Caller, MessageContext};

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
    let mut keys = (0_u32..).map(|number| number.to_string());
    assert_from_stranger!(
        ticket.viewer(),
        ticket.viewer().timeout(LONG),
        ticket.viewer().expires_in(LONG),
        ticket.viewer().expires_in(LONG).into_future(),
        ticket.viewer().idempotency_key(keys.next().unwrap()),
        node.transaction(vec![ticket.viewer()]),
    );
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

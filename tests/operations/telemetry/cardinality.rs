//! The number of series is bounded, even for a handwritten actor that invents method names.

use std::convert::Infallible;

use akt::actor::{
    Actor, ActorRef, ActorSpec, Ctx, InboundCall, MailboxKind, MethodInfo, NoStates, Outbound,
    Protocol, RejectedCall, RemoteNo, Signal, Slot, Step, TypedRef, Unsent, WireProtocol,
    local_only,
};
use akt::system::ActorSystem;
use akt::telemetry::Metrics;
use akt_tests::support::until;

use crate::telemetry::fixtures::number;

/// The number of handlers that get their own metrics.
const METRIC_SERIES: usize = 2048;

struct Named(&'static str);

impl Protocol for Named {
    fn method(&self) -> &'static str {
        self.0
    }

    fn from_signal(_: Signal) -> Self {
        unreachable!("it watches nothing")
    }

    fn signal(&self) -> Option<&Signal> {
        None
    }

    fn from_inbound(_: Box<InboundCall>) -> Self {
        unreachable!("it is not remote")
    }

    fn into_inbound(self) -> Result<Box<InboundCall>, Self> {
        Err(self)
    }
}

impl WireProtocol for Named {
    type Remoting = RemoteNo;
    const NAME: &'static str = "Sink";

    fn methods() -> Vec<MethodInfo> {
        Vec::new()
    }

    fn encode(self, _: &mut dyn Outbound) -> Result<(), Unsent<Self>> {
        Err(local_only(self))
    }

    fn decode(call: InboundCall) -> Result<Self, RejectedCall> {
        Err(call.unknown_method())
    }
}

#[derive(Clone)]
struct SinkRef(ActorRef<Named>);

impl TypedRef for SinkRef {
    type Protocol = Named;

    fn from_actor_ref(actor_ref: ActorRef<Named>) -> Self {
        Self(actor_ref)
    }

    fn as_actor_ref(&self) -> &ActorRef<Named> {
        &self.0
    }
}

struct Sink;

impl ActorSpec for Sink {
    type Remoting = RemoteNo;
    type Fault = Infallible;
    type State = NoStates;
    const NAME: &'static str = "Sink";
    const MAILBOX: MailboxKind = MailboxKind::Unbounded;
}

impl Actor for Sink {
    type Protocol = Named;
    type Ref = SinkRef;

    fn dispatch<'a>(&'a mut self, _: Named, _: &'a mut Ctx<Self>, slot: Slot<'a>) -> Step<'a> {
        slot.done()
    }
}

#[tokio::test]
async fn handlers_beyond_the_limit_share_one_series() {
    let system = ActorSystem::new("test").unwrap();
    let metrics = Metrics::of(&system);
    let sink = system.spawn(Sink).await.unwrap();
    let names = (0..METRIC_SERIES + 100).map(|number| &*format!("m{number}").leak());
    for name in names.collect::<Vec<_>>().repeat(2) {
        assert!(sink.0.deliver(Named(name)).is_ok());
    }
    let sent = 2 * (METRIC_SERIES as u64 + 100);
    until("handled", || system.processed() == sent).await;

    let families = metrics.collect();
    assert!(
        families
            .iter()
            .all(|family| family.samples.len() <= METRIC_SERIES + 1)
    );
    let count = |labels| number(&metrics, "akt_messages_total", labels);
    assert_eq!(count(&["Sink", "m2047"]), Some(2));
    assert_eq!(count(&["<other>", "<other>"]), Some(200));
    system.shutdown().await;
}

//! Targets of references that do not point to a local mailbox.

use std::any::{Any, TypeId};
use std::future::{Future, ready};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;

use crate::actor::call::timeouts::Timeouts;
use crate::actor::cell::CellVTable;
use crate::actor::error::{SendFault, Unsent};
use crate::actor::message::{StopReason, Terminated};
use crate::actor::options::HandlerOptions;
use crate::actor::path::ActorPath;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::address::Address;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::linked::Linked;
use crate::actor::remoting::transport::InboundCall;
use crate::dispatch::task;

/// A send that waits for capacity, returned by [`RefTarget::deliver_waiting`].
pub type Waiting<'a, P> = Pin<Box<dyn Future<Output = Result<(), Unsent<P>>> + Send + 'a>>;

/// The source of a message's handler options.
#[derive(Debug)]
pub enum OptionsSource<'a, P> {
    /// The message itself.
    Own,
    /// A function that translates the message, reads the options and returns both.
    Of(fn(P) -> (P, HandlerOptions)),
    /// Only the timeouts are known.
    Within(&'a Timeouts),
}

/// The timeout of an ask for which neither the caller nor the handler has set one.
#[derive(Debug)]
pub struct DefaultTimeout {
    pub(crate) limit: Duration,
    /// Runs the timer. The caller has not asked for one, and so need not have a runtime.
    pub(crate) runtime: task::Handle,
}

/// A message destination other than a local mailbox, such as a remote actor or one activated on
/// demand.
pub trait RefTarget<P>: Send + Sync + 'static {
    /// Accepts a message for delivery. `Ok` does not mean that it has arrived.
    ///
    /// # Errors
    /// Returns the message and the reason it was rejected.
    fn deliver(&self, message: P) -> Result<(), Unsent<P>>;

    /// Waits for capacity and sends a message that [`deliver`](Self::deliver) rejected as
    /// [full](crate::actor::SendFault::is_full). Waiters are woken in FIFO order. Dropping the
    /// future sends nothing.
    ///
    /// A target that is never full or cannot signal capacity retries once without waiting.
    fn deliver_waiting(&self, message: P) -> Waiting<'_, P>
    where
        P: Send + 'static,
    {
        Box::pin(ready(self.deliver(message)))
    }

    /// Returns `true` if the target converts each message, and sends it through the actor's own reference.
    #[doc(hidden)]
    fn translates(&self) -> bool {
        false
    }

    /// Returns the target if it only links the calls of another reference to an HTTP request.
    #[doc(hidden)]
    fn linked(&self) -> Option<&Linked<P>> {
        None
    }

    /// Returns an equal reference that has no link to an HTTP request, or `None` if this target has none.
    #[doc(hidden)]
    fn unlinked(&self) -> Option<ActorRef<P>> {
        None
    }

    /// Returns the actor's path.
    fn path(&self) -> ActorPath;

    /// Returns the ID that determines whether two references are equal.
    fn identity(&self) -> u64;

    /// Requests that the actor stop.
    fn stop(&self, how: StopKind);

    /// Records a dead letter for a tell to a stopped actor. The default does nothing and leaves
    /// that to the code that detects the stop.
    fn dead_letter(&self, method: &'static str) {
        let _ = method;
    }

    /// Returns `true` if the target is known to have terminated for good.
    #[doc(hidden)]
    fn is_stopped(&self) -> bool {
        // A reference with an address is a grain's, which outlives its activation.
        self.local().is_some_and(|actor| actor.is_stopped()) && self.address().is_none()
    }

    /// Returns the local actor that receives all messages, if there is a fixed one.
    #[doc(hidden)]
    fn local(&self) -> Option<AnyRef> {
        None
    }

    /// Returns the sole local recipient of this thread's last delivery, if known. This is the actor
    /// that an ask waits for.
    #[doc(hidden)]
    fn local_recipient(&self) -> Option<AnyRef> {
        self.local()
    }

    /// Returns the local slot that received the last message, if its actor can be reactivated.
    #[doc(hidden)]
    fn activations(&self) -> Option<Arc<dyn Activations>> {
        None
    }

    /// For a grain's `ctx.this()`, returns the ID that its activations share in topics and routers.
    #[doc(hidden)]
    fn subscriber_id(&self) -> Option<u64> {
        None
    }

    /// Returns `true` for a grain's `ctx.this()` if a crash would end a subscription that is made now, and nothing is
    /// known to make it again.
    #[doc(hidden)]
    fn cannot_subscribe_again(&self) -> bool {
        false
    }

    /// For a grain's `ctx.this()`, returns a future that completes when the program stops the grain,
    /// or when it has moved to another node.
    #[doc(hidden)]
    fn subscribe_grain(&self) -> Option<BoxFuture<'static, StopReason>> {
        None
    }

    /// Returns the source of handler options.
    #[doc(hidden)]
    fn options_source(&self) -> OptionsSource<'_, P> {
        OptionsSource::Own
    }

    /// Returns the timeouts to send with the reference to nodes that know only this protocol.
    #[doc(hidden)]
    fn timeouts(&self) -> Timeouts {
        Timeouts::default()
    }

    /// Returns the default timeout of asks, if the target may be a grain on this node.
    #[doc(hidden)]
    fn default_timeout(&self) -> Option<DefaultTimeout> {
        None
    }

    /// Returns the address of a remote or location-independent target.
    #[doc(hidden)]
    fn address(&self) -> Option<Address> {
        None
    }

    /// Returns the name of the target's kind if it is a durable grain.
    #[doc(hidden)]
    fn durable_kind(&self) -> Option<&'static str> {
        None
    }

    /// Returns `true` if the target is a grain, and this node cannot tell whether it is durable.
    #[doc(hidden)]
    fn is_of_unknown_kind(&self) -> bool {
        false
    }

    /// Returns `true` if the target is a durable grain, which must know the timeout of an ask.
    #[doc(hidden)]
    fn has_admission_control(&self) -> bool {
        self.durable_kind().is_some()
    }

    /// Returns `false` if the target is known not to be a durable actor.
    #[doc(hidden)]
    fn may_be_durable(&self) -> bool {
        let actor = self.representative();
        actor.is_none_or(|actor| actor.interface().is_durable())
    }

    /// Returns `true` if the target gives each call an idempotency key.
    #[doc(hidden)]
    fn has_key(&self) -> bool {
        false
    }

    /// Returns `false` if the target spreads its messages over several actors.
    #[doc(hidden)]
    fn keeps_order(&self) -> bool {
        true
    }

    /// Returns the operations of a grain or a cluster-wide name.
    #[doc(hidden)]
    fn relocatable(&self) -> Option<Arc<dyn Relocatable>> {
        None
    }

    /// Returns the local actor that stands for the target, such as a pool's supervisor.
    #[doc(hidden)]
    fn representative(&self) -> Option<AnyRef> {
        self.local()
    }

    /// Starts watching a target that is not one local actor. Dropping the future ends the watch.
    #[doc(hidden)]
    fn watch_remote(&self) -> Option<BoxFuture<'static, Terminated>> {
        Some(self.relocatable()?.watch(self.identity()))
    }

    /// Returns a future if a sender is too far ahead of the target's node to learn in time that
    /// its mailbox is full.
    #[doc(hidden)]
    fn pace(&self) -> Option<BoxFuture<'static, ()>> {
        None
    }

    /// Waits until a lost node responds, and returns `false` if it has restarted.
    #[doc(hidden)]
    fn reconnected(&self) -> Option<BoxFuture<'static, bool>> {
        None
    }

    /// Sends a command to the target's node, or returns `false` if the target takes none.
    #[doc(hidden)]
    fn command(&self, command: Command) -> bool {
        let Some(target) = self.relocatable() else {
            return false;
        };
        target.command(command);
        true
    }

    /// Returns the runtime state of the reference's system, if any, for delayed sends.
    #[doc(hidden)]
    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        None
    }
}

/// A grain or a cluster-wide name, whose actor must be found for each operation.
pub trait Relocatable: Any + Send + Sync {
    /// Watches a grain's current activation, or a name's actor through its relocations.
    fn watch(self: Arc<Self>, uid: u64) -> BoxFuture<'static, Terminated>;

    fn command(self: Arc<Self>, command: Command);
}

/// A pool, which takes the lookups and the remote calls of its supervisor.
pub(crate) trait Delegate: Send + Sync {
    /// Describes the type of the routees.
    fn interface(&self) -> &'static CellVTable;

    /// Returns an `ActorRef` for messages of that type.
    fn facet(&self, messages: TypeId) -> Option<Box<dyn Any + Send>>;

    fn deliver(
        &self,
        supervisor: &AnyRef,
        call: InboundCall,
    ) -> Result<(), (SendFault, InboundCall)>;

    fn stop(&self, how: StopKind);
}

/// A lifecycle request other than stopping.
#[derive(Debug, Clone, Copy)]
#[cfg_attr(feature = "remote", derive(serde::Serialize, serde::Deserialize))]
pub enum Command {
    Suspend,
    Reinstate,
    Restart,
}

impl Command {
    pub(crate) fn apply(self, actor: &AnyRef) {
        if actor.base().delegate().is_some() {
            return actor
                .children()
                .iter()
                .for_each(|routee| self.apply(routee));
        }
        match self {
            Self::Suspend => actor.suspend(),
            Self::Reinstate => actor.reinstate(),
            Self::Restart => actor.restart(),
        }
    }
}

/// How an actor is stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum StopKind {
    /// After the current message.
    Stop,
    /// After everything that is queued.
    Drain,
    /// Now: the current future is dropped.
    Kill,
}

#[cfg(feature = "remote")]
impl StopKind {
    /// Returns the number that identifies this kind on the wire.
    pub(crate) fn code(self) -> u32 {
        match self {
            Self::Stop => 1,
            Self::Drain => 2,
            Self::Kill => 3,
        }
    }

    pub(crate) fn from_code(code: u32) -> Self {
        match code {
            2 => Self::Drain,
            3 => Self::Kill,
            _ => Self::Stop,
        }
    }
}

/// A slot that is served by one activation after another.
pub trait Activations: Send + Sync + 'static {
    /// The activation that the slot's messages wait for. It is set before the start hook runs.
    /// Deadlock detection reads it under other locks, so take no lock while holding this one.
    fn current(&self) -> &parking_lot::Mutex<Option<AnyRef>>;
}

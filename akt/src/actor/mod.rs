//! Actors, references and message handling.
//!
//! An actor is a value with handlers and exclusive access to its state. It handles one message at a
//! time, in the order each sender sent them. While a handler awaits, other messages wait.
//!
//! ```text
//!  AccountRef::deposit(5)  ──▶ Call ── .tell() ─▶ mailbox ─▶ Account::dispatch ─▶ Account::deposit
//!                               └───── .await ─▶ mailbox ─▶        …          ─▶ Reply ─▶ caller
//! ```
//!
//! | Event | Result |
//! |---|---|
//! | A handler returns `Err(e)` | The caller gets `AskError::Handler(e)`; the actor continues |
//! | A handler panics or calls `ctx.fail(e)` | Supervision restarts or stops the actor |
//! | An actor terminates with queued messages | They become dead letters; asks fail with `Stopped` |
//! | A reply is dropped | The ask fails immediately |

pub(crate) mod admission;
pub(crate) mod call;
pub(crate) mod cell;
mod context;
pub(crate) mod dead_letter;
mod error;
mod error_chain;
mod event;
#[cfg(feature = "cluster")]
pub(crate) mod grant;
mod macro_support;
mod mailbox;
mod measures;
mod message;
pub(crate) mod meter;
pub(crate) mod metrics;
mod options;
mod path;
pub(crate) mod protocol;
pub(crate) mod refs;
pub(crate) mod remoting;
pub(crate) mod reply;
mod report;
pub(crate) mod spawn;
pub(crate) mod step;
mod store_error;
pub(crate) mod stream;
mod traits;
mod type_name;
pub(crate) mod undo;

pub use call::ask::{Ask, Call};
pub use call::ask::{TimedAsk, TimedCall};
pub use call::caller::{CallInfo, Caller};
pub use call::caller_scope::{NotACall, NotSentYet, as_service};
pub use call::deferred_send::DeferredSend;
pub use call::expiry::ExpiringCall;
pub use call::message_context::MessageContext;
pub use cell::services::RootFailurePolicy;
pub use context::attach::AttachedStream;
pub use context::behavior::{Forward, IntoMessage, StackFull, StashFull};
pub(crate) use context::pipe::has_pipe_timed_out;
pub use context::pipe::{Pipe, PipeError, Request, TooManyRequests, WaitId};
pub use context::timer::TimerSetup;
pub use context::{AnyActor, Ctx, NotLocal};
pub use dead_letter::{DeadLetter, DeadLetterReason};
pub use error::{
    AskError, AskFault, NotRouted, SendFault, SpawnError, StartError, TellError, Unsent,
};
pub use error_chain::ChainedError;
#[cfg(feature = "macros")]
pub use error_chain::ErrorChain;
pub use event::Lifecycle;
#[cfg(feature = "testkit")]
pub(crate) use mailbox::custom::Arguments as MessageArguments;
pub use mailbox::custom::{Mailbox, MailboxEntry, MailboxFactory, MessageInfo, PushOutcome};
pub(crate) use mailbox::insistence::{Insistence, is_insistent};
#[cfg(feature = "remote")]
pub(crate) use mailbox::insistence::{exceeds_capacity, unless_exceeding};
pub use mailbox::kind::{MailboxKind, Overflow};
pub(crate) use mailbox::preview::inspect as inspect_message;
#[cfg(feature = "remote")]
pub(crate) use mailbox::preview::is_previewing;
pub use mailbox::priority::PriorityMailbox;
pub use message::{Accepts, Message, Signal, StopReason, Terminated};
pub use metrics::{ActorStats, MetricsLevel, Timing};
pub use options::{BehaviorState, HasStates, NoStates, Passivation, Reentrancy};
pub use path::ActorPath;
pub use protocol::grain::GrainProtocol;
pub use protocol::narrow::{Contract, Implements, NarrowOf, NarrowRef};
pub use refs::actor_ref::ActorRef;
pub use refs::any::AnyRef;
pub use refs::owned::Owned;
pub(crate) use refs::recipient::Ended;
pub use refs::recipient::Recipient;
pub use refs::target::StopKind;
pub use refs::weak::WeakActorRef;
pub use remoting::codec::WireProtocol;
#[allow(unused_imports, reason = "used only by the test kit")]
pub(crate) use remoting::codec::decode_inbound;
pub(crate) use remoting::name::type_arguments;
pub(crate) use remoting::transport::WhenFull;
pub use reply::Reply;
pub use report::{Report, ReportedProtocol, report};
pub use spawn::naming::WireNameTaken;
pub(crate) use spawn::naming::{Declared, declare};
pub use spawn::reactivation::Reactivated;
pub use spawn::{Factory, Once, Source, Spawn, Spawning};
pub use spawn::{SpawnOf, Spawned};
pub use store_error::StoreFeature;
pub use store_error::{StoreError, StoreErrorKind};
#[cfg(feature = "remote")]
pub(crate) use stream::Values;
pub use stream::{StreamClosed, StreamError, StreamSender, Streaming, TrySendError};
pub use traits::{Actor, ActorSpec, Handles, HookError, HookResult, Protocol, TypedRef};
#[cfg(any(feature = "crdt", feature = "persistence", feature = "pubsub"))]
pub(crate) use type_name::full_wire_name;

// Support for generated code.
#[doc(hidden)]
pub use self::call::reading::Reading;
#[doc(hidden)]
pub use self::cell::{HandlerName, HookSlot, Slot, Step};
#[doc(hidden)]
pub use self::context::untyped::NamesActor;
#[doc(hidden)]
pub use self::macro_support::clone_probe::{CloneProbe, NotClone, SplitProbe, duplicate_carried};
#[doc(hidden)]
pub use self::macro_support::debug_probe::{Hides, NoSchema, SpanProbe, is_hidden, show, shown};
#[doc(hidden)]
pub use self::macro_support::defer_probe::{DeferProbe, NotGated};
#[doc(hidden)]
pub use self::macro_support::envelope::{dispatch_carried, unwrap_carried};
#[doc(hidden)]
pub use self::macro_support::error_counter::ErrorCounter;
#[doc(hidden)]
pub use self::macro_support::failure_watch::{
    FailingReply, FailureProbe, NeverFails, watch_failure,
};
#[doc(hidden)]
pub use self::macro_support::future_size::{assert_future_fits, future_bytes};
#[doc(hidden)]
pub use self::macro_support::handler_future::Answering;
#[doc(hidden)]
pub use self::macro_support::hints::{
    AddHandlerAttributeToTheMethod, CallTheHandlerByItsName, HasFactory, ListedPart,
    MergeHandlersBlocksIntoOne, RequiresListed, UseIntoFuture,
};
#[doc(hidden)]
pub use self::macro_support::hook_probe::{HookProbe, NotBoxed};
#[doc(hidden)]
pub use self::macro_support::sync_probe::{NotMoved, NotShared, Refused, ShareProbe, SharedState};
#[doc(hidden)]
pub use self::mailbox::kind::capacity;
#[doc(hidden)]
pub use self::options::{
    CalledByOthers, ForOtherNodes, HandlerOptions, MakesRequests, Reentrant, Requirement,
    WithStates, WrongStatePolicy, assert_orders_by_urgency,
};
#[doc(hidden)]
pub use self::protocol::facet::{
    Facet, Implemented, RemoteFacet, decode_implemented, inbound_options,
};
#[doc(hidden)]
pub use self::protocol::grain::DeclaredGrain;
#[doc(hidden)]
pub use self::protocol::narrow::{
    Agreement, ContractRef, DeclaredArgument, DeclaredReply, DeclaredView, Side, declared_argument,
    declared_reply, declared_view,
};
#[doc(hidden)]
pub use self::remoting::codec::{
    Codec, IfAllTravel, MethodInfo, MovesBetweenThreads, Reach, RejectedCall, RemoteNo, RemoteYes,
    Remoting, RequiresSerializable, Sends, UnsentCall, dispatch_inbound, local_only, send_call,
    unwritten,
};
#[doc(hidden)]
pub use self::remoting::method::{ManyArguments, TakesAny, WireMethod};
#[doc(hidden)]
pub use self::remoting::name::WireName;
#[doc(hidden)]
pub use self::remoting::private::{NotSerializable, PrivateCodec, PrivateMethod, PrivateProbe};
#[doc(hidden)]
pub use self::remoting::transport::{InboundCall, Outbound, PendingReply, ReplySink};
#[doc(hidden)]
pub use self::step::Durability;
#[doc(hidden)]
pub use self::step::ticket::Ticket;
#[doc(hidden)]
pub use self::traits::{ContextOf, Crosses, DeclaredRef, HasHandlers, HookEvent, ResultParts};

// The runtime's own destinations of messages and replies. Integration tests inject faults through them.
#[doc(hidden)]
pub use self::{
    refs::target::{RefTarget, Waiting},
    reply::ReplyPort,
};

#[doc(hidden)]
pub use step::{StoredSchema, StoredState};

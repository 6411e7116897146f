//! A step or compensation, as the saga's function describes it.

use std::fmt::{Debug, Display};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::arguments::{CallArguments, RecordedArguments};
use super::child::Request;
use super::journal::Entry;
use super::keyed::{KeyedAction, KeyedRequest};
use super::obstacle::{Difference, Obstacle};
use super::signal::Buffered;
use super::{FinalError, StepError, StepPolicy};
use crate::actor::refs::address::Address;
use crate::actor::step::methods::MethodTable;
use crate::actor::{
    ActorRef, AskFault, Call, InboundCall, SendFault, StoreError, StoreErrorKind, WireProtocol,
};
use crate::base::text::Sanitized;
use crate::base::time;
use crate::grain::Grains;
use crate::grain::durable::transaction::Begin;
use crate::persistence::records::format;
use crate::persistence::records::stored_call::{CallFailure, StoredCall};
use crate::persistence::store::EntityId;
use crate::system::ActorSystem;
use crate::wire::{KeyBytes, KindId, MethodId, Wire, may_show_redacted, stable_id};

/// The pause between asks to a host that does not know one of their arguments yet.
const UPGRADE_RETRY: Duration = Duration::from_secs(5);

pub(super) struct Step {
    /// Compared with the journal. It leaves out the arguments, which are compared by value.
    pub(super) id: u64,
    /// The IDs that the step has under the aliases of its handler.
    aliases: Vec<u64>,
    pub(super) label: String,
    pub(super) action: Action,
    /// `None` unless it is a call whose arguments are compared.
    pub(super) arguments: Option<CallArguments>,
    pub(super) policy: StepPolicy,
    /// For a compensation, how many with the same ID were registered before it.
    pub(super) occurrence: usize,
    /// Whether the function handles a failure. Otherwise, that suspends the saga.
    pub(super) is_fallible: bool,
    /// Returns the error in a result, which makes a compensation fail.
    pub(super) check: fn(&[u8]) -> Result<(), String>,
}

/// The encoded result of an attempt at a step.
pub(super) type Outcome = Result<Bytes, AttemptError>;

/// Why an attempt has no result.
pub(super) enum AttemptError {
    /// The attempt can be retried.
    Failed(String),
    /// A retry would fail too.
    Final(String),
    /// The attempt was undone, because another grain has its unique value.
    Taken { index: String },
    /// The attempt took effect, so only an operator may repeat it.
    ResultLost(String),
    /// A call to another datacenter may have taken effect. Only its key can tell.
    Unknown(String),
}

pub(super) fn taken_reason(index: &str) -> String {
    StoreError::new(StoreErrorKind::Taken, index).to_string()
}

impl From<CallFailure> for AttemptError {
    fn from(failure: CallFailure) -> Self {
        match failure {
            CallFailure::NotHandled(reason) => Self::Failed(reason),
            CallFailure::ReplyLost(reason) => Self::ResultLost(reason),
        }
    }
}

impl From<AttemptError> for CallFailure {
    fn from(error: AttemptError) -> Self {
        match error {
            AttemptError::Failed(reason) | AttemptError::Final(reason) => Self::NotHandled(reason),
            AttemptError::Taken { index } => Self::NotHandled(taken_reason(&index)),
            AttemptError::ResultLost(reason) | AttemptError::Unknown(reason) => {
                Self::ReplyLost(reason)
            }
        }
    }
}

/// Takes the step's idempotency key.
pub(super) type Task = Box<dyn FnOnce(String) -> BoxFuture<'static, Outcome> + Send>;

pub(super) enum Action {
    Send(EntityId, Box<StoredCall>),
    /// Steps that are all sends.
    Parallel(Vec<Step>),
    /// A transaction, or a call to a grain that may be durable but that no durable send can reach.
    Keyed(Box<KeyedAction>),
    Task(Task),
    Sleep(Duration),
    Receive {
        name: &'static str,
        timeout: Option<Duration>,
        /// Decodes a signal, and drops the value.
        check: fn(&Buffered) -> Result<(), Obstacle>,
    },
    Child(EntityId, Request),
    /// Begins a new run with this input.
    Continue(Bytes),
    /// That of a [description](Step::description), which cannot be attempted.
    Begun,
}

/// A call of a grain, as far as a replay needs it to recognize a recorded step.
pub(super) struct EncodedCall<'a, P: WireProtocol> {
    target: &'a ActorRef<P>,
    handler: &'static str,
    kind: KindId,
    key: Vec<u8>,
    call: StoredCall,
}

impl<'a, P: WireProtocol> EncodedCall<'a, P> {
    pub(super) fn of<T, E>(call: Call<'a, P, T, E>) -> Result<Self, String> {
        let (target, message) = call.into_parts();
        let handler = message.method();
        let label = || format!("{}.{handler}", target.path());
        let call = StoredCall::of(message).map_err(|error| format!("{}: {error}", label()))?;
        let Some(Address::Grain { kind, key }) = target.address() else {
            return Err(format!(
                "{}: the target must be a grain with a valid key; call other actors in `ctx.step`",
                label()
            ));
        };
        Ok(Self {
            target,
            handler,
            kind,
            key,
            call,
        })
    }

    /// Returns `true` if `entry` has the same handler and bytes. Otherwise it may still be the same
    /// call, which only a [`Step`] can tell.
    pub(super) fn is_recorded_as(&self, entry: &Entry) -> bool {
        let arguments = entry.arguments.as_ref();
        entry.id == call_id(self.kind, &self.key, self.call.method)
            && arguments.is_none_or(|recorded| recorded.is_encoded_as(&self.call.body))
    }
}

fn call_id(kind: KindId, key: &[u8], method: MethodId) -> u64 {
    xxh3_64_with_seed(key, kind.0 ^ u64::from(method.0))
}

impl Step {
    pub(super) fn call<P, T, E>(
        system: &ActorSystem,
        call: Call<'_, P, T, E>,
    ) -> Result<Self, String>
    where
        P: WireProtocol,
        E: Debug,
        Result<T, E>: Wire,
    {
        EncodedCall::of(call).map(|call| Self::encoded::<P, T, E>(system, call))
    }

    pub(super) fn encoded<P, T, E>(system: &ActorSystem, call: EncodedCall<'_, P>) -> Self
    where
        P: WireProtocol,
        E: Debug,
        Result<T, E>: Wire,
    {
        let EncodedCall {
            target,
            handler,
            kind,
            key,
            call,
        } = call;
        let label = format!("{}.{handler}", target.path());
        let id = |method: &MethodId| call_id(kind, &key, *method);
        let methods = P::methods();
        let method = methods.iter().find(|method| method.id == call.method);
        let aliases = method.map_or(&[][..], |method| method.aliases);
        let is_of_unknown_kind = target.is_of_unknown_kind();
        Self {
            id: id(&call.method),
            aliases: aliases.iter().map(id).collect(),
            label,
            arguments: method.map(|method| CallArguments {
                methods: MethodTable::of::<P>(),
                method: call.method,
                fingerprint: method.fingerprint,
                body: call.body.clone(),
            }),
            policy: StepPolicy::new(),
            occurrence: 0,
            is_fallible: false,
            action: match target.durable_kind() {
                Some(name) => Action::Send(EntityId::new(name, key), Box::new(call)),
                None if target.is_foreign_durable() || is_of_unknown_kind => {
                    Action::Keyed(Box::new(KeyedAction {
                        grains: Grains::of(system),
                        request: KeyedRequest::Call { kind, key, call },
                        is_of_unknown_kind,
                    }))
                }
                None => Action::Task(ask(system, kind, key, call)),
            },
            check: |result| {
                let result = format::decode::<Result<T, E>>(result)?;
                // The alias hides the error's type, so it cannot be shown.
                if Wire::is_aliased_error(&result) {
                    return Err("the handler returned an error".to_owned());
                }
                result.map(drop).map_err(|error| {
                    if may_show_redacted::<Result<T, E>>() {
                        return "…".to_owned();
                    }
                    format!("{}", Sanitized(&format_args!("{error:?}")))
                })
            },
        }
    }

    pub(super) fn task<T: Wire, F>(
        system: &ActorSystem,
        name: &str,
        run: impl FnOnce(String) -> F + Send + 'static,
    ) -> Self
    where
        F: Future<Output = Result<T, StepError>> + Send + 'static,
    {
        let system = system.clone();
        let task: Task = Box::new(move |key| {
            Box::pin(async move {
                let value = run(key).await.map_err(|error| {
                    if error.is::<FinalError>() {
                        AttemptError::Final(error.to_string())
                    } else {
                        AttemptError::Failed(error.to_string())
                    }
                })?;
                let encoded = system.enter(|| format::encode(&value));
                encoded.map_err(|error| AttemptError::ResultLost(error.to_string()))
            })
        });
        Self::plain(format!("`{name}`"), Action::Task(task))
    }

    /// `id` is a hash of the transaction's grains and handlers.
    pub(super) fn transaction(system: &ActorSystem, id: u64, label: String, begin: Begin) -> Self {
        let call = KeyedAction {
            grains: Grains::of(system),
            request: KeyedRequest::Transaction(begin),
            is_of_unknown_kind: false,
        };
        Self {
            id,
            ..Self::plain(label, Action::Keyed(Box::new(call)))
        }
    }

    /// Returns a copy that suffices to wait for this step, and to recognize its entry.
    pub(super) fn description(&self) -> Self {
        let action = match self.action {
            Action::Receive {
                name,
                timeout,
                check,
            } => Action::Receive {
                name,
                timeout,
                check,
            },
            _ => Action::Begun,
        };
        Self {
            aliases: Vec::new(),
            label: self.label.clone(),
            action,
            arguments: None,
            ..*self
        }
    }

    /// Returns `true` if this is the step that a journal recorded as `id`.
    pub(super) fn matches(&self, id: u64) -> bool {
        self.id == id || self.aliases.contains(&id)
    }

    pub(super) fn record_arguments(&self) -> Option<RecordedArguments> {
        self.arguments.as_ref()?.record()
    }

    /// Fails if the step, which is at `place` in the journal, had other arguments there.
    pub(super) fn check_arguments(
        &self,
        place: impl Display,
        recorded: Option<&RecordedArguments>,
        difference: Difference,
    ) -> Result<(), Obstacle> {
        match self.arguments.as_ref().zip(recorded) {
            Some((actual, recorded)) if actual.differ_from(recorded) => {
                let recorded = format!("{}({})", self.label, recorded.text);
                let actual = format!("{}({})", self.label, actual.text());
                let obstacle = Obstacle::mismatch(&place.to_string(), &recorded, &actual);
                Err(obstacle.acceptable(difference))
            }
            _ => Ok(()),
        }
    }

    /// Returns the step that sends `request` to the saga of this kind and ID.
    pub(super) fn child(kind: &str, id: &String, request: Request) -> Result<Self, String> {
        let verb = match request {
            Request::Start(_) => "start",
            Request::Join => "join",
            Request::Undo | Request::Release | Request::Stop | Request::Proceed => "undo",
        };
        let label = format!("{verb} {kind} {id:?}");
        let key = KeyBytes::of(id).map_err(|error| format!("{label}: {error}"))?;
        let child = EntityId::new(kind, key.as_slice().to_vec());
        Ok(Self::plain(label, Action::Child(child, request)))
    }

    /// Returns a step that is identified by its label.
    pub(super) fn plain(label: String, action: Action) -> Self {
        Self {
            id: stable_id(&label),
            aliases: Vec::new(),
            label,
            action,
            arguments: None,
            policy: StepPolicy::new(),
            occurrence: 0,
            is_fallible: false,
            check: |_| Ok(()),
        }
    }
}

/// Calls a grain that is not durable.
fn ask(system: &ActorSystem, kind: KindId, key: Vec<u8>, call: StoredCall) -> Task {
    let grains = Grains::of(system);
    Box::new(move |_| {
        Box::pin(async move {
            let reply = ask_plainly(grains.as_ref(), kind, &key, &call).await;
            reply.map_err(|fault| AttemptError::Failed(fault.to_string()))
        })
    })
}

/// Asks a grain without an idempotency key. While its host does not know an argument, the ask is
/// repeated until the step times out.
pub(super) async fn ask_plainly(
    grains: Option<&Grains>,
    kind: KindId,
    key: &[u8],
    call: &StoredCall,
) -> Result<Bytes, AskFault> {
    let grains = grains.ok_or(SendFault::NoGrains)?;
    loop {
        let call = InboundCall::plain(call.method, call.body.clone());
        match grains.ask_encoded(kind, key, call).await {
            Err(fault) if fault.is_unknown_argument() => time::sleep(UPGRADE_RETRY).await,
            reply => return reply,
        }
    }
}

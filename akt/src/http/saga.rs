//! The routes that start, signal and await sagas.

use std::any::Any;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::{Either, select};

use super::Api;
use super::handler_error::without_cause;
use super::operation::{
    Answer, Input, Invocation, KeyUse, Operation, Output, Verbs, decode_input, encode,
    encode_with_causes,
};
use super::problem::{Class, Problem};
use super::response::HandlerError;
use crate::actor::AskError;
use crate::actor::call::kind::CallKey;
use crate::base::time;
use crate::saga::{
    KeyHash, Saga, SagaError, SagaExt, SagaRef, SagaSignal, SagaStatus, SignalError,
};
use crate::wire::json::{Fields, Shape};
use crate::wire::{Schema, WireType, stable_id};

/// Whether a saga may be missing. The routes share it, so the order of the builder's calls does not matter.
#[derive(Clone, Default)]
pub(super) struct Lookup {
    allows_missing: Arc<AtomicBool>,
}

impl Lookup {
    fn saga<S: Saga>(&self, invocation: &Invocation) -> SagaRef<S> {
        let saga = invocation.saga();
        if self.allows_missing.load(Ordering::Relaxed) {
            saga
        } else {
            saga.existing()
        }
    }
}

pub(super) fn not_found() -> Problem {
    Problem::new(Class::NOT_FOUND, "no saga has this ID")
}

/// Returns `true` for the error of a signal to a missing saga, which has the form of a handler's error.
pub(super) fn is_not_found(error: &dyn Any) -> bool {
    matches!(error.downcast_ref(), Some(SignalError::NotFound))
}

fn warn_of_weak_keys(api: &Api, kind: &str) {
    if api.system.is_first_warning("weak saga keys", kind) {
        tracing::warn!(
            kind,
            "HTTP clients could choose two IDs that get the same idempotency keys in `ctx.step`; \
             remove `Saga::XXH3_KEYS`"
        );
    }
}

impl Api {
    /// Accepts a signal or a request for a result before the saga has started. Otherwise, the response is 404
    /// unless the saga [exists](SagaRef::existing).
    ///
    /// The signal is stored until a saga with its ID receives it, so the policy should restrict the IDs.
    pub fn allow_missing_sagas(self) -> Self {
        self.saga_lookup
            .allows_missing
            .store(true, Ordering::Relaxed);
        self
    }

    /// Serves sagas of a kind at `/{kind}/{id}/start`, `status` and `result`. A policy sees those
    /// three names as the method.
    ///
    /// Clients choose the IDs, so this logs a warning if the saga has [XXH3 keys](Saga::XXH3_KEYS).
    pub fn saga<S: Saga>(mut self) -> Self {
        if KeyHash::selected::<S>() == KeyHash::Xxh3 {
            warn_of_weak_keys(&self, S::NAME);
        }
        let start = Operation {
            docs: "Starts the saga. Returns `false` if its ID is already in use, so it is safe to retry.",
            verbs: Verbs::Post,
            input: Input::Value(self.shape(WireType::of::<S>())),
            output: Output::Value(Shape::Bool),
            error: None,
            keys: KeyUse::Ignored,
            timeout: None,
            early_refusal: None,
            is_skippable: true,
            invoke: Box::new(|invocation| start::<S>(invocation).boxed()),
        };
        let status = Operation {
            docs: "Returns the saga's current status.",
            verbs: Verbs::Get,
            input: Input::Arguments(Fields::default()),
            output: Output::Value(self.shape(WireType::of::<SagaStatus>())),
            error: None,
            keys: KeyUse::Ignored,
            timeout: None,
            early_refusal: None,
            is_skippable: true,
            invoke: Box::new(|invocation| status::<S>(invocation).boxed()),
        };
        let lookup = self.saga_lookup.clone();
        let result = Operation {
            docs: "Waits until the saga has ended, and returns its result.",
            verbs: Verbs::Get,
            input: Input::Arguments(Fields::default()),
            output: Output::Awaited(self.shape(WireType::of::<S::Output>())),
            error: Some(self.shape(WireType::of::<S::Error>())),
            keys: KeyUse::Ignored,
            timeout: None,
            early_refusal: None,
            is_skippable: false,
            invoke: Box::new(move |invocation| {
                result::<S>(lookup.saga(&invocation), invocation).boxed()
            }),
        };
        self.add::<String>(S::NAME, "start", start);
        self.add::<String>(S::NAME, "status", status);
        self.add::<String>(S::NAME, "result", result);
        self
    }

    /// Serves a signal to sagas of a kind at `/{kind}/{id}/signals/{name}`. A policy sees the method
    /// `signals/{name}`.
    pub fn signal<S: Saga, T: SagaSignal>(mut self) -> Self {
        let lookup = self.saga_lookup.clone();
        let signal = Operation {
            docs: "Sends a signal, which the saga keeps until it receives it.",
            verbs: Verbs::Post,
            input: Input::Value(self.shape(WireType::of::<T>())),
            output: Output::Value(Shape::Unit),
            error: Some(self.shape(WireType::of::<SignalError>())),
            keys: KeyUse::Stored,
            timeout: None,
            early_refusal: None,
            is_skippable: true,
            invoke: Box::new(move |invocation| {
                signal::<S, T>(lookup.saga(&invocation), invocation).boxed()
            }),
        };
        self.add::<String>(S::NAME, &format!("signals/{}", T::NAME), signal);
        self
    }
}

impl Invocation {
    fn saga<S: Saga>(&self) -> SagaRef<S> {
        self.system.saga(self.key.as_str())
    }

    fn decode<T: Schema>(&self) -> Result<T, Problem> {
        decode_input(&self.input)
    }
}

async fn start<S: Saga>(invocation: Invocation) -> Result<Answer, Problem> {
    let saga = invocation.saga::<S>();
    let ask = {
        let call = saga.start_for_request(&invocation.decode()?, invocation.request_hash);
        let call = call.timeout(invocation.timeout);
        invocation.context.enter(|| call.into_future())
    };
    encode(&ask.await?).map(Answer::Value)
}

async fn status<S: Saga>(invocation: Invocation) -> Result<Answer, Problem> {
    let saga = invocation.saga::<S>();
    let timeout = invocation.timeout;
    let ask = invocation
        .context
        .enter(|| saga.status().timeout(timeout).into_future());
    let mut status = ask.await?;
    // The reason can quote an internal error.
    if let SagaStatus::Suspended(reason) = &mut status {
        "it waits for an operator".clone_into(reason);
    }
    encode(&status).map(Answer::Value)
}

async fn signal<S: Saga, T: SagaSignal>(
    saga: SagaRef<S>,
    invocation: Invocation,
) -> Result<Answer, Problem> {
    let timeout = invocation.timeout;
    let ask = {
        let call = saga.signal(invocation.decode::<T>()?);
        invocation
            .context
            .enter(|| match invocation.idempotency_key {
                // All signals share one handler, so the name keeps their keys apart.
                Some(key) => {
                    let suffix = format!("/{:x}", stable_id(T::NAME));
                    let scoped = |key: Bytes| Bytes::from([&key, suffix.as_bytes()].concat());
                    let key = CallKey {
                        text: scoped(key.text),
                        alias: key.alias.map(scoped),
                        ..key
                    };
                    call.with_key(key).timeout(timeout)
                }
                None => call.timeout(timeout).into_future(),
            })
    };
    match ask.await.map_err(AskError::into_handler) {
        Ok(()) => encode(&()).map(Answer::Value),
        Err(Ok(SignalError::NotFound)) => Err(not_found()),
        Err(Ok(error)) => encode(&error).map(Answer::Error),
        Err(Err(fault)) => Err(fault.into()),
    }
}

async fn result<S: Saga>(saga: SagaRef<S>, invocation: Invocation) -> Result<Answer, Problem> {
    let result = invocation.context.around(saga.result());
    let ended = pin!(time::within(invocation.timeout, result));
    let shutting_down = pin!(invocation.system.shutting_down());
    let Either::Left((Some(result), _)) = select(ended, shutting_down).await else {
        return Ok(Answer::Pending);
    };
    match result {
        Ok(output) => encode(&output).map(Answer::Value),
        Err(error) => {
            let error = encode_with_causes(&returned_error(error)?)?;
            without_cause(WireType::of::<S::Error>(), error).map(Answer::Error)
        }
    }
}

impl<E: HandlerError> From<SagaError<E>> for Problem {
    fn from(error: SagaError<E>) -> Self {
        match returned_error(error) {
            Ok(error) => Self::from_error(error),
            Err(problem) => problem,
        }
    }
}

/// Returns the error that the saga's function returned, or else the reason that it has no result.
fn returned_error<E>(error: SagaError<E>) -> Result<E, Problem> {
    let reason = match error {
        SagaError::Failed(error) => return Ok(error),
        SagaError::Ask(fault) => return Err(fault.into()),
        SagaError::NotFound => return Err(not_found()),
        SagaError::TimedOut => "the saga missed its deadline and was compensated",
        SagaError::Canceled => "the saga was canceled and compensated",
        SagaError::Abandoned => "the saga was abandoned",
        SagaError::Suspended(_) => "the saga is suspended",
    };
    Err(Problem::new(Class::WRONG_STATE, reason))
}

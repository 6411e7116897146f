//! References to sagas.

use std::fmt;

use super::host::{Host, HostRef};
use super::payload::Payload;
use super::status::{Command, result_of};
use super::{Saga, SagaError, SagaHistory, SagaSignal, SagaStatus, SignalError};
use crate::actor::{Call, Ctx, WireName, WireProtocol};
use crate::base::limits::STORE_RETRY;
use crate::base::time;
use crate::grain::GrainExt;
use crate::system::{ActorSystem, SystemExt};

/// Refers to sagas by their IDs.
pub trait SagaExt {
    /// Returns a reference to the saga of kind `S` with this ID, which has at most 1,016 bytes.
    ///
    /// This does no I/O. The saga runs on one of the nodes that have registered its kind.
    fn saga<S: Saga>(&self, id: impl Into<String>) -> SagaRef<S>;
}

impl SagaExt for ActorSystem {
    fn saga<S: Saga>(&self, id: impl Into<String>) -> SagaRef<S> {
        WireName::assign::<Host<S>>(S::NAME);
        let id = id.into();
        SagaRef {
            host: self.grain::<Host<S>>(id.clone()),
            id,
            system: self.clone(),
            must_exist: false,
        }
    }
}

impl<A> SagaExt for Ctx<A> {
    fn saga<S: Saga>(&self, id: impl Into<String>) -> SagaRef<S> {
        self.system().saga(id)
    }
}

/// A reference to one saga.
///
/// [`resume`](Self::resume), [`cancel`](Self::cancel), [`abandon`](Self::abandon) and
/// [`delete`](Self::delete) return the resulting status, and do nothing if they do not apply.
///
/// ```
/// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
/// # async fn example<Checkout: Saga<Error = String>>(node: Node, input: Checkout) -> Outcome {
/// let saga = node.saga::<Checkout>("order-17");
/// saga.start(input).await?;
/// let output = saga.result().await?;
/// # Ok(()) }
/// ```
pub struct SagaRef<S: Saga> {
    pub(super) host: HostRef<S>,
    id: String,
    system: ActorSystem,
    must_exist: bool,
}

impl<S: Saga> SagaRef<S> {
    /// Makes [`signal`](Self::signal) and [`result`](Self::result) fail with `NotFound` if the saga was
    /// never started or has been deleted. Otherwise, they apply to the next saga with this ID.
    #[must_use]
    pub fn existing(mut self) -> Self {
        self.must_exist = true;
        self
    }

    /// Returns the saga's ID.
    #[must_use]
    pub fn id(&self) -> &str {
        &self.id
    }

    /// Starts the saga. The reply is `false` if it was already started with the same input, so it is safe to retry.
    /// With another input, the call fails with [`KeyReused`](crate::persistence::StoreErrorKind::KeyReused).
    ///
    /// Once the call has returned, the saga runs to its end without the caller. A durable grain can
    /// pass the call to `Ctx::send_durable`.
    ///
    /// A saga exists, and can be canceled, once such a send is committed. Deleting a saga frees its ID, and also
    /// deletes the idempotency keys of calls to it.
    pub fn start(&self, input: S) -> Call<'_, impl WireProtocol + Send + use<S>, bool> {
        #[cfg(feature = "http")]
        let request =
            crate::actor::call::message_context::request_keys().and_then(|it| it.request_hash());
        #[cfg(not(feature = "http"))]
        let request = None;
        self.start_for_request(&input, request)
    }

    /// `request` is the hash of the HTTP request from which the input was made.
    pub(crate) fn start_for_request(
        &self,
        input: &S,
        request: Option<String>,
    ) -> Call<'_, impl WireProtocol + Send + use<S>, bool> {
        self.host.start(Payload::of(&self.system, input), request)
    }

    /// Sends a signal, which the saga keeps until it [receives](super::SagaCtx::receive) it. The saga
    /// need not have started.
    ///
    /// Add an idempotency key to make the call safe to retry. A durable grain can pass it to
    /// `Ctx::send_durable_or`.
    ///
    /// A wait ends with the earliest of its signal, timeout and deadline, even if the host was down. A durable
    /// signal counts from when it was sent, and any other from when it was accepted. A late one is left for a later
    /// wait. After `Full`, retry with the same key.
    ///
    /// A durable signal counts 96 extra bytes toward the 2 MiB in the saga's state. An ended saga keeps the values
    /// of unread signals only with `RETENTION`, and if they fit there. A child reports its unread signals when its
    /// parent ends.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Review: Saga>(node: Node, approved: impl SagaSignal) -> Outcome {
    /// let saga = node.saga::<Review>("draft-4").existing();
    /// saga.signal(approved).idempotency_key("delivery-81").await?;
    /// # Ok(()) }
    /// ```
    pub fn signal<T: SagaSignal>(
        &self,
        signal: T,
    ) -> Call<'_, impl WireProtocol + Send + use<S, T>, (), SignalError> {
        let value = Payload::of(&self.system, &signal);
        if self.must_exist {
            return self.host.signal_existing(T::NAME.to_owned(), value);
        }
        self.host.signal(T::NAME.to_owned(), value)
    }

    /// Waits until the saga has been started and has ended, and returns its result.
    ///
    /// This keeps waiting while nodes or the store fail, and while the saga waits for a host with
    /// newer code. Dropping the future does not affect the saga.
    ///
    /// # Errors
    /// Fails if the saga did not complete, or is suspended.
    pub async fn result(&self) -> Result<S::Output, SagaError<S::Error>> {
        let state = loop {
            let call = if self.must_exist {
                self.host.result_existing()
            } else {
                self.host.result()
            };
            // `result_existing` takes `&mut Ctx`, but only reads.
            let ask = crate::actor::Reading::suspend_around(async {
                call.ask_without_default_timeout().await
            });
            match ask.await {
                Err(fault) if fault.is_transient() => {
                    let terminated = time::within(STORE_RETRY, self.system.terminated());
                    if terminated.await.is_some() {
                        return Err(SagaError::Ask(fault));
                    }
                }
                reply => break reply.map_err(SagaError::Ask)?,
            }
        };
        self.system.enter(|| result_of::<S>(state))
    }

    /// Returns the saga's progress and steps.
    pub fn history(&self) -> Call<'_, impl WireProtocol + Send + use<S>, SagaHistory> {
        self.host.history()
    }

    /// Returns the saga's current status.
    pub fn status(&self) -> Call<'_, impl WireProtocol + Send + use<S>, SagaStatus> {
        self.host.status()
    }

    /// Makes a suspended saga try again. One that waits for a child asks it again.
    pub fn resume(&self) -> Call<'_, impl WireProtocol + Send + use<S>, SagaStatus> {
        self.host.control(Command::Resume)
    }

    /// Resumes a saga that is suspended for changed arguments or unknown fields, and ignores that
    /// difference from now on. The call is not repeated: its recorded result stands. A signal that
    /// cannot be decoded is dropped.
    ///
    /// If [`resume`](Self::resume) has left the saga suspended because a step's idempotency key may
    /// have expired, this runs that step again with a new key.
    pub fn accept(&self) -> Call<'_, impl WireProtocol + Send + use<S>, SagaStatus> {
        self.host.control(Command::Accept)
    }

    /// Makes the saga take no more steps, and compensate. An attempt that is in progress ends first,
    /// so the saga may still complete. A suspended saga is resumed.
    pub fn cancel(&self) -> Call<'_, impl WireProtocol + Send + use<S>, SagaStatus> {
        self.host.control(Command::Cancel)
    }

    /// Ends the saga without compensating. An attempt that is in progress may still take effect.
    ///
    /// If the saga's journal is damaged, use [`Sagas::abandon_damaged`](super::Sagas::abandon_damaged).
    pub fn abandon(&self) -> Call<'_, impl WireProtocol + Send + use<S>, SagaStatus> {
        self.host.control(Command::Abandon)
    }

    /// Deletes the result of a saga that has ended. Its ID can then be started again. A child
    /// can be deleted only when its parent has ended too.
    ///
    /// The saga first handles the durable sends that are already committed, so they do not reach the next saga
    /// with this ID. Await the reply before you use the ID again.
    pub fn delete(&self) -> Call<'_, impl WireProtocol + Send + use<S>, SagaStatus> {
        self.host.control(Command::Delete)
    }

    /// Abandons the saga unless it has ended, and erases it from an encrypted store.
    ///
    /// # Errors
    /// See [`Grains::erase`](crate::grain::Grains::erase).
    #[cfg(feature = "encryption")]
    pub async fn erase(&self) -> Result<(), crate::actor::AskFault> {
        let grains = crate::grain::Grains::of(&self.system);
        let grains = grains.ok_or(crate::actor::SendFault::NoGrains)?;
        self.abandon().await?;
        grains.erase::<Host<S>>(&self.id).await
    }
}

impl<S: Saga> Clone for SagaRef<S> {
    fn clone(&self) -> Self {
        Self {
            host: self.host.clone(),
            id: self.id.clone(),
            system: self.system.clone(),
            must_exist: self.must_exist,
        }
    }
}

impl<S: Saga> fmt::Debug for SagaRef<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("SagaRef").field(&self.host).finish()
    }
}

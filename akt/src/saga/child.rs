//! The messages between a saga and its children.
//!
//! A parent sends each [`Request`] durably, and the child answers through the parent's `respond`
//! handler. Requests to one child arrive in order, so a release cannot overtake the start.

use std::fmt;
use std::marker::PhantomData;

use akt_macros::message;
use bytes::Bytes;

use crate::actor::StoreError;
use crate::persistence::records::stored_call::StoredCall;
use crate::persistence::store::EntityId;
use crate::wire::Arguments;

/// A saga that was started with [`SagaCtx::start_child`](super::SagaCtx::start_child).
pub struct Child<S> {
    pub(super) id: String,
    pub(super) kind: PhantomData<fn() -> S>,
}

impl<S> Child<S> {
    /// Returns the child's ID.
    #[must_use]
    pub fn id(&self) -> &str {
        &self.id
    }
}

impl<S> fmt::Debug for Child<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Child").field(&self.id).finish()
    }
}

/// The stored form of a saga's [`EntityId`].
#[message(part, name = "akt.saga.Id")]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SagaId {
    kind: String,
    key: Bytes,
}

impl SagaId {
    pub(super) fn of(entity: &EntityId) -> Self {
        Self {
            kind: entity.kind.to_string(),
            key: entity.key.clone(),
        }
    }

    pub(super) fn entity(&self) -> EntityId {
        EntityId::new(self.kind.as_str(), self.key.clone())
    }
}

/// One run of a parent. A saga that was deleted and started again is another.
#[message(part, name = "akt.saga.ParentId")]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ParentId {
    pub(super) saga: SagaId,
    pub(super) started: u64,
}

/// What a child knows of its parent.
#[message(part, name = "akt.saga.Parent")]
#[derive(Debug, Clone)]
pub struct Parent {
    pub(super) id: ParentId,
    /// The token with which to report the end, while the parent waits for it.
    pub(super) waiting: Option<u64>,
    /// The child must compensate even if its function returns `Ok`.
    pub(super) undoes: bool,
    /// The parent has sent [`Request::Stop`], and nothing since.
    #[default]
    pub(super) is_stopped: bool,
}

#[message(part, name = "akt.saga.Request")]
#[derive(Debug, Clone)]
pub enum Request {
    /// Starts the child with this input, and is answered at once.
    Start(Bytes),
    /// Is answered when the child has ended.
    Join,
    /// Makes the child compensate, and is answered when it has.
    Undo,
    /// The parent has ended, and sends nothing more.
    Release,
    /// Take no more steps until the next request. It has no reply.
    Stop,
    /// Ends a stop, because the parent is not going to compensate after all. It has no reply.
    Proceed,
}

impl Request {
    /// Returns a call of the host's `request` handler.
    pub(super) fn into_call(self, parent: ParentId, token: u64) -> Result<StoredCall, StoreError> {
        static ARGUMENTS: Arguments = Arguments::new(&["parent", "token", "request"]);
        StoredCall::named("request", &ARGUMENTS, &(parent, token, self))
    }
}

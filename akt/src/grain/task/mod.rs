//! Durable tasks: background work that a grain starts in its commit.
//!
//! The grain keeps a task as a reminder, and a node runs it outside of any activation.
//!
//! 1. After the commit, the grain's node queues the next attempt, or offers it to another host
//!    ([`runner`]).
//! 2. Once it has capacity, that node claims the attempt with a report to the grain ([`attempt`]). The
//!    grain commits one claim per attempt, and from then on refuses the reports of all others.
//! 3. Whenever the reminder is due, the grain's node asks whether the attempt is still running. If it is
//!    not, step 1 follows.
//!
//! Only the grain's commits decide anything, so every other message may be lost or repeated.

mod attempt;
mod runner;

use std::any::TypeId;
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use tokio::sync::Semaphore;

use self::attempt::Attempt;
use self::runner::{Kind, Runner};
pub(super) use self::runner::{changed, drain, is_reserved, start};
use super::spec::kind_of;
use super::{Grain, GrainExt, GrainsBuilder, GrainsError};
use crate::actor::{Actor, Call, Ctx, StoreError, StoreErrorKind};
use crate::base::limits::{TASK_GRACE_PERIOD, TASK_LIMIT};
use crate::persistence::data::schema::TaskType;
use crate::persistence::stored_call::StoredCall;
use crate::persistence::{Durable, format};
use crate::system::{ActorSystem, SystemExt};
use crate::wire::{KeyBytes, Wire};

type OwnerRef<T> = <<T as Task>::Owner as Actor>::Ref;
type OwnerProtocol<T> = <<T as Task>::Owner as Actor>::Protocol;

/// Background work that a durable grain starts with [`Ctx::start_task`].
///
/// Implement it for a `#[message]` type that holds the input. The work runs at least once, and its
/// result reaches the grain exactly once.
pub trait Task: Wire {
    /// The grain that starts the task, and gets its progress and its result.
    type Owner: Grain + Durable;

    /// Identifies the type in the store. It must be unique among the owner's task types.
    const NAME: &'static str;

    /// Other names under which stored tasks of this type are run, such as the one before a rename. New
    /// tasks are stored under [`NAME`](Self::NAME).
    const ALIASES: &'static [&'static str] = &[];

    /// How many of these tasks one node runs at once. The others wait. Defaults to 64.
    const LIMIT: usize = TASK_LIMIT;

    /// How long the task may continue after its node has begun to stop. Defaults to 10 seconds.
    const GRACE_PERIOD: Duration = TASK_GRACE_PERIOD;

    /// Does the work, and returns the value of [`TaskContext::finish`].
    ///
    /// The future is dropped if the task is canceled or its grace period ends. After a crash or a
    /// panic, this method runs again on the last [checkpoint](TaskContext::checkpoint).
    fn run(self, task: TaskContext<Self>) -> impl Future<Output = Finished<Self>> + Send;
}

/// Connects one attempt of a [`Task`] to its grain.
pub struct TaskContext<T: Task> {
    attempt: Arc<Attempt>,
    owner: OwnerRef<T>,
}

impl<T: Task> TaskContext<T> {
    /// Returns an idempotency key for other services. It is the same in all attempts, and differs for
    /// each call of [`Ctx::start_task`].
    #[must_use]
    pub fn key(&self) -> &str {
        &self.attempt.id.key
    }

    /// Returns the number of this attempt, starting at 1.
    #[must_use]
    pub fn attempt(&self) -> u32 {
        self.attempt.id.number
    }

    /// Returns the grain that started the task. Unlike progress, a call through this reference is
    /// handled even if the task was canceled.
    #[must_use]
    pub fn owner(&self) -> &OwnerRef<T> {
        &self.owner
    }

    /// Returns the system that runs this attempt, for its extensions and grains.
    #[must_use]
    pub fn system(&self) -> &ActorSystem {
        self.attempt.system()
    }

    /// Calls a `pub` handler of the owner at most once, and discards the reply.
    ///
    /// The future completes when the grain has taken the call, or after 5 seconds. The call is dropped
    /// if the task was canceled, or a later attempt has begun.
    pub fn progress<U, E>(
        &self,
        call: impl FnOnce(&OwnerRef<T>) -> Call<'_, OwnerProtocol<T>, U, E>,
    ) -> BoxFuture<'_, ()> {
        let (_, message) = call(&self.owner).into_parts();
        self.attempt.progress(StoredCall::of(message))
    }

    /// Stores the value that later attempts run on, and waits for the commit.
    ///
    /// It retries while the grain or the store is unavailable. It never completes for a task that was
    /// canceled, whose future is dropped instead. Stored fields that `T` does not have are kept, as they
    /// are in a grain's state.
    ///
    /// # Errors
    /// Fails if the value cannot be serialized, or exceeds 256 KiB.
    pub fn checkpoint(&self, task: &T) -> BoxFuture<'_, Result<(), StoreError>> {
        self.attempt.checkpoint(format::encode(task))
    }

    /// Makes a call to a `pub` handler of the owner the task's result. [`Task::run`] must return it.
    ///
    /// If the call cannot be serialized or exceeds 256 KiB, the attempt fails as if it had panicked.
    pub fn finish<U, E>(
        &self,
        call: impl FnOnce(&OwnerRef<T>) -> Call<'_, OwnerProtocol<T>, U, E>,
    ) -> Finished<T> {
        let (_, message) = call(&self.owner).into_parts();
        Finished {
            call: StoredCall::of(message),
            task: PhantomData,
        }
    }
}

impl<T: Task> fmt::Debug for TaskContext<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TaskContext")
            .field("key", &self.key())
            .field("attempt", &self.attempt())
            .finish_non_exhaustive()
    }
}

/// The result of a [`Task`], created by [`TaskContext::finish`].
#[must_use = "return it from `Task::run`"]
pub struct Finished<T> {
    call: Result<StoredCall, StoreError>,
    task: PhantomData<fn() -> T>,
}

impl<T> fmt::Debug for Finished<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Finished").finish_non_exhaustive()
    }
}

impl<A: Actor> Ctx<A> {
    /// Runs `task` in the background if this handler's changes are committed. It cancels and replaces
    /// any task of this grain with the same name.
    ///
    /// If the task cannot be stored, or this node has not registered its type, nothing is committed
    /// and this handler's caller gets an error.
    pub fn start_task<T: Task<Owner = A>>(&mut self, name: &str, task: T)
    where
        A: Durable + Grain,
    {
        let runner = self.system().extension::<Runner>();
        let input = if runner.is_some_and(|runner| runner.has_type(TypeId::of::<T>())) {
            format::encode(&task)
        } else {
            Err(not_registered(T::NAME))
        };
        self.entity().start_task(name, T::NAME, input);
    }

    /// Cancels a task, if it exists. Neither its progress nor its result is handled after this handler.
    pub fn cancel_task(&mut self, name: &str)
    where
        A: Durable + Grain,
    {
        self.entity().cancel_task(name);
    }
}

fn not_registered(name: &str) -> StoreError {
    let detail = format!("the task `{name}` is not registered; add it with `NodeBuilder::task`");
    StoreError::new(StoreErrorKind::Config, detail)
}

impl GrainsBuilder {
    /// Runs tasks of this type on this node. Every host of their owner must register them.
    pub fn register_task<T: Task>(mut self) -> Self {
        const { assert!(T::LIMIT > 0, "a task's `LIMIT` must be at least 1") };
        let owner = kind_of::<T::Owner>();
        let kind = Kind {
            type_id: TypeId::of::<T>(),
            owner: owner.text,
            name: T::NAME,
            aliases: T::ALIASES,
            grace_period: T::GRACE_PERIOD,
            running: Semaphore::new(T::LIMIT.min(Semaphore::MAX_PERMITS)),
            waiting: Kind::queue(),
            run: run::<T>,
        };
        for name in kind.names() {
            TaskType::of::<T>().register(self.system(), owner.text, name);
        }
        if !Runner::of(self.system()).register(kind) {
            self.invalid = Some(GrainsError::InvalidKind {
                name: owner.text,
                reason: "two of its task types have the same `NAME` or alias",
            });
        }
        self
    }
}

/// The call with the result, or the reason why the attempt has failed.
type Outcome = Result<StoredCall, String>;

fn run<T: Task>(attempt: Arc<Attempt>, input: Bytes) -> BoxFuture<'static, Outcome> {
    Box::pin(async move {
        let task: T = format::decode(&input)?;
        attempt.find_unknown_fields(&input, T::check_named)?;
        let key = KeyBytes::decode(&attempt.entity.key).map_err(|error| error.to_string())?;
        let owner = attempt.system().grain::<T::Owner>(key);
        let finished = task.run(TaskContext { attempt, owner }).await;
        finished.call.map_err(|error| error.to_string())
    })
}

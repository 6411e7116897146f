//! Durable tasks: background work that a grain starts in its commit.
//!
//! The grain keeps a task as a reminder, and a node runs it outside of any activation.
//!
//! 1. After the commit, the task waits in the [`queue`] of its [`scheduler`]. The store has it too, where a
//!    [`scan`] finds it.
//! 2. Once a node has capacity, it claims the attempt with a report to the grain ([`attempt`]). The grain
//!    commits one claim per attempt, and from then on refuses the reports of all others. If nothing waits,
//!    the commit that starts a task includes that claim.
//! 3. Whenever the reminder is due, the grain's node asks whether the attempt is still running. If it is
//!    not, that node reports a crash in its place.
//! 4. After a failure or a crash, the grain ends the task, or makes the reminder due when step 1 is to follow.
//!
//! Only the grain's commits decide anything, so every other message may be lost or repeated.

mod attempt;
mod kind;
mod limit;
mod protocol;
mod queue;
mod registry;
mod runner;
mod scan;
mod scheduler;
mod silence;
mod slots;
mod stalled;
mod start_log;
mod suspects;

use std::any::TypeId;
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;

use self::attempt::Attempt;
use self::kind::Spec;
use self::limit::Limits;
pub use self::limit::TaskLimit;
use self::protocol::Stage;
use self::registry::Registry;
pub(in crate::grain) use self::registry::{drain, is_reserved, markers};
pub(in crate::grain) use self::runner::Runner;
#[cfg(feature = "admin")]
pub(crate) use self::silence::silent_tasks;
use self::slots::Share;
use crate::actor::{Actor, Call, Ctx, StoreError, StoreErrorKind};
use crate::base::backoff::Backoff;
use crate::base::limits::{
    TASK_BACKOFF, TASK_GRACE_PERIOD, TASK_LIMIT, TASK_WAITING_CHECK_INTERVAL,
};
use crate::grain::directory::vtable::KindVTable;
use crate::grain::service::Service;
use crate::grain::spec::kind_of;
use crate::grain::{Grain, GrainExt, GrainsBuilder, GrainsError};
use crate::persistence::Durable;
use crate::persistence::data::schema::TaskType;
use crate::persistence::records::format;
use crate::persistence::records::stored_call::StoredCall;
use crate::persistence::records::task::StoredTask;
use crate::persistence::store::EntityId;
use crate::persistence::task_failure::{Failure, FailureCall, Policy};
pub use crate::persistence::task_failure::{TaskError, TaskErrorKind};
use crate::system::{ActorSystem, SystemExt};
use crate::wire::{KeyBytes, Wire};

type OwnerRef<T> = <<T as Task>::Owner as Actor>::Ref;
type OwnerProtocol<T> = <<T as Task>::Owner as Actor>::Protocol;

/// Background work that a durable grain starts with [`Ctx::start_task`].
///
/// Implement it for a `#[message]` type that holds the input. The work runs at least once, and its
/// result reaches the grain exactly once.
///
/// ```
/// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
/// # #[grain(key = u64, name = "Order", durable)] #[derive(Default)] struct Order(Option<String>);
/// # #[handlers] impl Order { #[handler] pub fn paid(&mut self, id: String) { self.0 = Some(id) } }
/// use akt::grain::{Finished, Task, TaskContext};
///
/// #[message]
/// struct Charge { cents: u64 }
///
/// impl Task for Charge {
///     type Owner = Order;
///     const NAME: &'static str = "charge";
///
///     async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
///         let payment = charge_card(self.cents, task.key()).await?; // An error is retried.
///         task.finish(|order| order.paid(payment))
///     }
/// }
///
/// // In a handler of `Order`:
/// # fn example(ctx: &mut Ctx<Order>) {
/// ctx.start_task("payment", Charge { cents: 1_999 });
/// # }
/// ```
pub trait Task: Wire {
    /// The grain that starts the task, and gets its progress and its result.
    type Owner: Grain + Durable;

    /// Identifies the type in the store. It must be unique among the owner's task types.
    const NAME: &'static str;

    /// Other names under which stored tasks of this type are run, such as the one before a rename. New
    /// tasks are stored under [`NAME`](Self::NAME).
    const ALIASES: &'static [&'static str] = &[];

    /// How many of these tasks one node runs at once. The others wait. Defaults to 64.
    ///
    /// The tasks with one [`limit_key`](Self::limit_key) leave an eighth of the capacity to other keys,
    /// unless [`KEY_LIMIT`](Self::KEY_LIMIT) says how many may run.
    const LIMIT: usize = TASK_LIMIT;

    /// Limits all tasks of this type in the cluster. By default, only [`LIMIT`](Self::LIMIT) does.
    ///
    /// A node that is cut off or paused keeps its running attempts, so each side of a partition can reach
    /// the limit. Each datacenter has its own limit, and a new [`NAME`](Self::NAME) begins a new period.
    const CLUSTER_LIMIT: TaskLimit = TaskLimit::new();

    /// The same for the tasks with one [`limit_key`](Self::limit_key).
    const KEY_LIMIT: TaskLimit = TaskLimit::new();

    /// How long the task may continue after its node has begun to stop. Defaults to 10 seconds.
    const GRACE_PERIOD: Duration = TASK_GRACE_PERIOD;

    /// The delays before the attempts that follow failures. Defaults to 30 seconds, doubling up to 15
    /// minutes.
    const BACKOFF: Backoff = TASK_BACKOFF;

    /// The number of [failures](TaskContext::failures) at which the task ends with
    /// [`on_failure`](Self::on_failure). By default, it is retried until it succeeds.
    const MAX_FAILURES: Option<u32> = None;

    /// How long one attempt may take before it fails. By default, there is no limit.
    const TIMEOUT: Option<Duration> = None;

    /// Does the work, and returns the value of [`TaskContext::finish`] or [`TaskContext::retry`]. The `?`
    /// operator retries with any error that implements `Display`.
    ///
    /// The future is dropped if the task is canceled, or its timeout or grace period ends. Each
    /// attempt runs this method on the last [checkpoint](TaskContext::checkpoint).
    fn run(self, task: TaskContext<Self>) -> impl Future<Output = Finished<Self>> + Send;

    /// Returns the tenant or account that [`KEY_LIMIT`](Self::KEY_LIMIT) applies to. Keys with waiting tasks
    /// take turns. With `None`, which is the default, each grain is a key.
    ///
    /// It is called whenever a waiting task is read, so it should only copy a field.
    fn limit_key(&self) -> Option<String> {
        None
    }

    /// Returns the call that the grain gets, exactly once, instead of a result. That happens at
    /// [`MAX_FAILURES`](Self::MAX_FAILURES), if the result is refused, or if an operator cancels the task.
    ///
    /// This function may run more than once, so it should only build the call. If it panics or the call
    /// cannot be stored, a failed task is retried.
    #[must_use]
    fn on_failure(_owner: &OwnerRef<Self>, _error: TaskError) -> Option<TaskCall<Self>> {
        None
    }

    /// Returns the call that tells the grain that another attempt begins from this value, so that it can
    /// discard the progress since then.
    ///
    /// The grain commits the call at least once, after all progress of earlier attempts and before
    /// [`run`](Self::run). If it does not within 30 seconds, the attempt fails.
    fn on_restart(&self, _owner: &OwnerRef<Self>) -> Option<TaskCall<Self>> {
        None
    }
}

/// A call of a `pub` handler of a task's owner. Create it with `owner.handler(..).into()`.
pub struct TaskCall<T> {
    call: Result<StoredCall, StoreError>,
    task: PhantomData<fn() -> T>,
}

impl<T: Task, U, E> From<Call<'_, OwnerProtocol<T>, U, E>> for TaskCall<T> {
    fn from(call: Call<'_, OwnerProtocol<T>, U, E>) -> Self {
        let (_, message) = call.into_parts();
        Self {
            call: StoredCall::of(message),
            task: PhantomData,
        }
    }
}

impl<T> fmt::Debug for TaskCall<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TaskCall").finish_non_exhaustive()
    }
}

/// Connects one attempt of a [`Task`] to its grain.
pub struct TaskContext<T: Task> {
    attempt: Arc<Attempt>,
    owner: OwnerRef<T>,
    failures: u32,
    /// The value on which earlier attempts have failed or crashed, in its comparable form.
    failed_on: Option<Bytes>,
}

impl<T: Task> TaskContext<T> {
    /// Returns an idempotency key for other services. It is the same in all attempts, and differs for
    /// each call of [`Ctx::start_task`].
    #[must_use]
    pub fn key(&self) -> &str {
        &self.attempt.id.key
    }

    /// Returns the number of this attempt, starting at 1. Restarts of nodes raise it too.
    #[must_use]
    pub fn attempt(&self) -> u32 {
        self.attempt.id.number
    }

    /// Returns how many attempts had failed when this one began. A checkpoint with a new value resets
    /// the count.
    ///
    /// Retries, panics and timeouts count. Graceful stops and the first two crashes in a row do not.
    #[must_use]
    pub fn failures(&self) -> u32 {
        self.failures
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
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # use akt::grain::{Task, TaskContext};
    /// # struct Import { next_page: u32, pages: u32 }
    /// # async fn import_page(_: u32) -> Outcome { Ok(()) }
    /// # impl Import {
    /// # async fn example(mut self, task: TaskContext<Self>) -> Outcome where for<'a> Self: Task {
    /// while self.next_page < self.pages {
    ///     import_page(self.next_page).await?;
    ///     self.next_page += 1;
    ///     task.checkpoint(&self).await?; // After a crash, the task continues with this page.
    /// }
    /// # Ok(()) } }
    /// ```
    ///
    /// # Errors
    /// Fails if the value cannot be serialized, or exceeds 256 KiB.
    pub fn checkpoint(&self, task: &T) -> BoxFuture<'_, Result<(), StoreError>> {
        let is_repeated = self.failed_on.is_some() && format::comparable(task) == self.failed_on;
        self.attempt.checkpoint(format::encode(task), is_repeated)
    }

    /// Makes a call to a `pub` handler of the owner the task's result. [`Task::run`] must return it.
    ///
    /// # Errors
    /// If the call cannot be serialized or exceeds 256 KiB, the task ends with
    /// [`Task::on_failure`]. If that returns `None`, the attempt fails as if it had panicked.
    pub fn finish<U, E>(
        &self,
        call: impl FnOnce(&OwnerRef<T>) -> Call<'_, OwnerProtocol<T>, U, E>,
    ) -> Finished<T> {
        let (_, message) = call(&self.owner).into_parts();
        let refused = |error: StoreError| Failure::new(TaskErrorKind::ResultRefused, &error);
        let call = StoredCall::of(message).map_err(refused);
        Ok(TaskResult {
            call: call.map_err(|failure| AttemptFailure(failure.into()))?,
            task: PhantomData,
        })
    }

    /// Fails this attempt, so that the next one begins after [`Task::BACKOFF`]. [`Task::run`] must return
    /// the value. Meanwhile, the task does not count toward [`Task::LIMIT`].
    #[allow(clippy::missing_errors_doc, reason = "it always returns the failure")]
    pub fn retry(&self, error: impl fmt::Display) -> Finished<T> {
        Err(error.into())
    }

    /// Like [`retry`](Self::retry), but with a given delay, such as that of a `Retry-After` header.
    #[allow(clippy::missing_errors_doc, reason = "it always returns the failure")]
    pub fn retry_after(&self, delay: Duration, error: impl fmt::Display) -> Finished<T> {
        Err(AttemptFailure(Unfinished::Failed(Failure {
            retry_after: Some(delay),
            ..Failure::new(TaskErrorKind::Failed, &error)
        })))
    }

    /// Ends this attempt without a failure, so that the next one begins after `delay`. [`Task::run`] must
    /// return the value. Use it to poll for something that is not ready yet.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use akt::grain::{Finished, Task, TaskContext};
    /// # async fn is_export_ready() -> bool { false }
    /// # async fn run<T: Task>(task: TaskContext<T>) -> Finished<T> {
    /// if !is_export_ready().await {
    ///     return task.postpone(Duration::from_secs(60));
    /// }
    /// # task.retry("")
    /// # }
    /// ```
    #[allow(clippy::missing_errors_doc, reason = "it always ends the attempt")]
    pub fn postpone(&self, delay: Duration) -> Finished<T> {
        Err(AttemptFailure(Unfinished::Postponed(delay)))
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

/// The outcome of an attempt, created by [`TaskContext::finish`] or [`TaskContext::retry`].
///
/// It is a `Result`, so that [`Task::run`] can use `?` in place of `retry`.
pub type Finished<T> = Result<TaskResult<T>, AttemptFailure>;

/// The call that ends a task, created by [`TaskContext::finish`].
#[must_use = "return it from `Task::run`"]
pub struct TaskResult<T> {
    call: StoredCall,
    task: PhantomData<fn() -> T>,
}

impl<T> fmt::Debug for TaskResult<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TaskResult").finish_non_exhaustive()
    }
}

/// The reason why an attempt has no result. The `?` operator creates it from any error that implements `Display`.
// Implementing `Display` would make that conversion conflict with `From<T> for T`.
pub struct AttemptFailure(Unfinished);

impl<E: fmt::Display> From<E> for AttemptFailure {
    fn from(error: E) -> Self {
        Self(Failure::new(TaskErrorKind::Failed, &error).into())
    }
}

impl fmt::Debug for AttemptFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let reason = match &self.0 {
            Unfinished::Failed(failure) => &failure.message,
            Unfinished::Postponed(_) => "postponed",
        };
        f.debug_tuple("AttemptFailure").field(&reason).finish()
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
        self.start_task_after(name, Duration::ZERO, task);
    }

    /// Like [`start_task`](Self::start_task), but the first attempt begins after `delay`. A task with the
    /// same name is canceled at once.
    pub fn start_task_after<T: Task<Owner = A>>(&mut self, name: &str, delay: Duration, task: T)
    where
        A: Durable + Grain,
    {
        let kind = Registry::of(&self.system()).kind_of(TypeId::of::<T>());
        let service = Service::of(&self.system()).filter(|_| delay.is_zero());
        let claim = service.and_then(|service| Runner::of(service).claim_early(kind.as_ref()?));
        let input = if kind.is_some() {
            format::encode(&task)
        } else {
            Err(not_registered(T::NAME))
        };
        self.entity().start_task(name, T::NAME, delay, input, claim);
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

fn share_of<T: Task>() -> Share {
    if T::KEY_LIMIT.running.is_none() {
        Share::Most
    } else {
        Share::All
    }
}

impl GrainsBuilder {
    /// Runs tasks of this type on this node. Every host of their owner must register them.
    pub fn register_task<T: Task>(mut self) -> Self {
        const { assert!(T::LIMIT > 0, "a task's `LIMIT` must be at least 1") };
        const {
            assert!(
                !matches!(T::MAX_FAILURES, Some(0)),
                "a task's `MAX_FAILURES` must be at least 1"
            );
        }
        let owner = kind_of::<T::Owner>();
        let spec = Spec {
            type_id: TypeId::of::<T>(),
            owner: owner.text,
            owner_path: |key| KindVTable::of::<T::Owner>().path(key),
            policy: Policy {
                name: T::NAME,
                backoff: T::BACKOFF,
                max_failures: T::MAX_FAILURES,
                on_failure: on_failure::<T>,
                waiting_check: TASK_WAITING_CHECK_INTERVAL,
            },
            timeout: T::TIMEOUT,
            aliases: T::ALIASES,
            grace_period: T::GRACE_PERIOD,
            node_limit: T::LIMIT,
            share: share_of::<T>(),
            limits: Limits {
                total: T::CLUSTER_LIMIT,
                per_key: T::KEY_LIMIT,
            },
            limit_key: |input| format::decode::<T>(input).ok()?.limit_key(),
            run: run::<T>,
        };
        for name in spec.names() {
            TaskType::of::<T>().register(self.system(), owner.text, name);
        }
        self.contracts.push(|contracts| {
            let name = format!("{}.{}", kind_of::<T::Owner>().text, T::NAME);
            let input = crate::wire::WireType::of::<T>();
            let mut parts = vec![("input".to_owned(), input)];
            parts.extend(T::ALIASES.iter().map(|it| (format!("alias {it}"), input)));
            contracts.entry("task", name, &parts);
        });
        if !Registry::of(self.system()).register(spec) {
            self.invalid = Some(GrainsError::InvalidKind {
                name: owner.text,
                reason: "two of its task types have the same `NAME` or alias",
            });
        }
        self
    }
}

/// The call with the result, or the reason why there is none.
type Outcome = Result<StoredCall, Unfinished>;

enum Unfinished {
    Failed(Failure),
    /// The task has asked to run again after this delay.
    Postponed(Duration),
}

impl From<Failure> for Unfinished {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

fn owner_of<T: Task>(system: &ActorSystem, entity: &EntityId) -> Result<OwnerRef<T>, String> {
    let key = KeyBytes::decode(&entity.key).map_err(|error| error.to_string())?;
    Ok(system.grain::<T::Owner>(key))
}

fn on_failure<T: Task>(system: &ActorSystem, entity: &EntityId, error: TaskError) -> FailureCall {
    let call = T::on_failure(&owner_of::<T>(system, entity)?, error);
    call.map(|it| it.call)
        .transpose()
        .map_err(|error| error.to_string())
}

fn run<T: Task>(attempt: Arc<Attempt>, stored: StoredTask) -> BoxFuture<'static, Outcome> {
    Box::pin(async move {
        let undecodable = |error: String| Failure::new(TaskErrorKind::Undecodable, &error);
        let task: T = format::decode(&stored.input).map_err(undecodable)?;
        attempt.find_unknown_fields(&stored.input, T::check_named)?;
        let owner = owner_of::<T>(attempt.system(), &attempt.entity).map_err(undecodable)?;
        let restart = (attempt.id.number > 1).then(|| task.on_restart(&owner));
        if let Some(restart) = restart.flatten() {
            attempt.restart(restart.call).await?;
        }
        let failed_on = if stored.has_failed() {
            format::comparable(&task)
        } else {
            None
        };
        attempt.stage.send_replace(Stage::Running);
        let context = TaskContext {
            attempt,
            owner,
            failures: stored.failures,
            failed_on,
        };
        let finished = task.run(context).await;
        finished
            .map(|result| result.call)
            .map_err(|failure| failure.0)
    })
}

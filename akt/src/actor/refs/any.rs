//! Type-erased local references, and the counted pointer that all local references use.
//!
//! They keep an actor's allocation alive but do not keep it running.
//!
//! # Soundness
//!
//! A reference owns one reference count of the cell (see `actor::cell`), so its pointer stays
//! valid. Type-dependent operations go through the cell's own vtable.
//!
//! A `CellPointer` holds either such a count or a box with one. Both are aligned, so the lowest
//! bit of the address tells them apart.

use std::mem::ManuallyDrop;
use std::ops::Deref;
use std::ptr::{self, NonNull};

use crate::actor::call::request_attempt::RequestLink;
#[cfg(feature = "cluster")]
use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::{Base, CellVTable, SystemMessage, Watcher, notify};
use crate::actor::error::SendFault;
use crate::actor::message::Signal;
use crate::actor::metrics::ActorStats;
use crate::actor::path::ActorPath;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::target::StopKind;
use crate::actor::remoting::transport::InboundCall;
use crate::actor::traits::Protocol;

/// A counted pointer to a cell. Its field is private, because dropping it releases a count.
#[repr(transparent)]
pub(in crate::actor) struct Counted(NonNull<Base>);

// SAFETY: the shared part of a cell is thread-safe, and only the owner of a turn accesses the rest.
#[allow(unsafe_code)]
unsafe impl Send for Counted {}
// SAFETY: as above.
#[allow(unsafe_code)]
unsafe impl Sync for Counted {}

impl Counted {
    /// Takes over a count.
    ///
    /// # Safety
    /// The caller owns a count of the live cell at `base`, and gives it up.
    #[inline]
    #[allow(unsafe_code)]
    pub(in crate::actor) unsafe fn from_raw(base: NonNull<Base>) -> Self {
        Self(base)
    }

    #[inline]
    pub(in crate::actor) fn as_ptr(&self) -> NonNull<Base> {
        self.0
    }

    #[inline]
    #[allow(unsafe_code)]
    pub(in crate::actor) fn base(&self) -> &Base {
        // SAFETY: our count keeps the cell alive.
        unsafe { self.0.as_ref() }
    }

    #[allow(unsafe_code)]
    pub(in crate::actor) fn system(&self, message: SystemMessage) -> Result<(), SystemMessage> {
        // SAFETY: our count keeps the cell alive.
        unsafe { Base::system(self.0, message) }
    }

    pub(in crate::actor) fn watch(&self, watcher: Watcher) {
        if let Err(SystemMessage::Watch(watcher)) = self.system(SystemMessage::Watch(watcher)) {
            notify(watcher, self.base().terminated());
        }
    }
}

impl Clone for Counted {
    fn clone(&self) -> Self {
        self.base().retain();
        Self(self.0)
    }
}

impl Drop for Counted {
    #[allow(unsafe_code)]
    fn drop(&mut self) {
        // SAFETY: we own this count and do not use it again.
        unsafe { Base::release(self.0) };
    }
}

/// A [`Counted`] that may be linked to an HTTP request. It takes one word, because the runtime keeps several for each
/// actor, and none of those is linked.
pub(in crate::actor) struct CellPointer(NonNull<Base>);

/// Marks an address as that of a boxed [`LinkedCell`].
const IS_LINKED: usize = 1;

const _: () = assert!(align_of::<Base>() > IS_LINKED && align_of::<LinkedCell>() > IS_LINKED);

#[derive(Clone)]
struct LinkedCell {
    cell: Counted,
    request: RequestLink,
}

// SAFETY: it owns a `Counted` or a `LinkedCell`, which are both `Send` and `Sync`.
#[allow(unsafe_code)]
unsafe impl Send for CellPointer {}
// SAFETY: as above.
#[allow(unsafe_code)]
unsafe impl Sync for CellPointer {}

#[allow(unsafe_code)]
impl CellPointer {
    #[cold]
    fn boxing(linked: LinkedCell) -> Self {
        let boxed = NonNull::from(Box::leak(Box::new(linked)));
        Self(boxed.map_addr(|address| address | IS_LINKED).cast())
    }

    /// Returns the address of the box, if there is one.
    #[inline]
    fn boxed(&self) -> Option<*mut LinkedCell> {
        let pointer = self.0.as_ptr().cast::<LinkedCell>();
        let is_linked = cfg!(feature = "http") && pointer.addr() & IS_LINKED != 0;
        is_linked.then(|| pointer.map_addr(|address| address & !IS_LINKED))
    }

    #[inline]
    fn linked(&self) -> Option<&LinkedCell> {
        // SAFETY: we own the box, and nothing changes it.
        self.boxed().map(|boxed| unsafe { &*boxed })
    }

    /// Returns the count, and drops any link.
    #[inline]
    pub(in crate::actor) fn into_counted(self) -> Counted {
        match self.linked() {
            Some(linked) => linked.cell.clone(),
            None => Counted(ManuallyDrop::new(self).0),
        }
    }
}

impl From<Counted> for CellPointer {
    #[inline]
    fn from(cell: Counted) -> Self {
        Self(ManuallyDrop::new(cell).0)
    }
}

impl Deref for CellPointer {
    type Target = Counted;

    #[inline]
    #[allow(unsafe_code)]
    fn deref(&self) -> &Counted {
        match self.linked() {
            Some(linked) => &linked.cell,
            // SAFETY: we own a count of this cell, and `Counted` is a transparent wrapper of its address.
            None => unsafe { &*ptr::from_ref(&self.0).cast::<Counted>() },
        }
    }
}

impl Clone for CellPointer {
    #[inline]
    fn clone(&self) -> Self {
        match self.linked() {
            Some(linked) => Self::boxing(linked.clone()),
            None => Counted::clone(self).into(),
        }
    }
}

impl Drop for CellPointer {
    #[allow(unsafe_code)]
    fn drop(&mut self) {
        match self.boxed() {
            // SAFETY: we own the box and do not use it again.
            Some(boxed) => drop(unsafe { Box::from_raw(boxed) }),
            None => drop(Counted(self.0)),
        }
    }
}

/// A type-erased reference to a local actor.
#[derive(Clone)]
pub struct AnyRef(pub(in crate::actor) CellPointer);

impl AnyRef {
    #[inline]
    pub(in crate::actor) fn of(cell: &Counted) -> Self {
        Self(cell.clone().into())
    }

    /// Returns a reference from which only references that are linked to `request` are made, or this one if the link
    /// has no request.
    pub(crate) fn linked_to(self, request: RequestLink) -> Self {
        if cfg!(feature = "http") && request.is_set() {
            let cell = self.0.into_counted();
            return Self(CellPointer::boxing(LinkedCell { cell, request }));
        }
        self
    }

    /// Returns the link of a reference that is made from this one.
    #[inline]
    fn derived_link(&self) -> RequestLink {
        let linked = self.0.linked();
        linked.map_or_else(RequestLink::default, |linked| linked.request.derived())
    }
}

#[allow(unsafe_code)]
impl AnyRef {
    /// Returns a new reference to a cell.
    ///
    /// # Safety
    /// `base` is the start of a cell that lives until this returns.
    pub(crate) unsafe fn borrow(base: NonNull<Base>) -> Self {
        // SAFETY: guaranteed by the caller.
        unsafe { base.as_ref() }.retain();
        Self(Counted(base).into())
    }

    /// A reference that takes over a count.
    ///
    /// # Safety
    /// The caller owns a count of the live cell at `base`, and gives it up.
    pub(crate) unsafe fn from_base(base: NonNull<Base>) -> Self {
        Self(Counted(base).into())
    }

    /// The base itself, with the count of this reference.
    pub(crate) fn into_base(self) -> NonNull<Base> {
        ManuallyDrop::new(self.0.into_counted()).0
    }

    pub(crate) fn base(&self) -> &Base {
        self.0.base()
    }

    /// Returns the incarnation ID, which is never reused in this process.
    #[must_use]
    pub fn uid(&self) -> u64 {
        self.0.base().uid
    }

    /// Returns the actor's path.
    #[must_use]
    pub fn path(&self) -> ActorPath {
        self.0.base().path()
    }

    /// Returns `true` if the actor has terminated.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        self.0.base().is_dead()
    }

    /// Whether the actor handles nothing now and has no message waiting.
    pub(crate) fn is_idle(&self) -> bool {
        self.0.base().is_idle()
    }

    /// Returns whether the actor has pending work, or `None` if that is unknown because it is
    /// scheduled or running.
    pub(crate) fn is_busy(&self) -> Option<bool> {
        self.0.base().is_busy()
    }

    /// Describes the type that callers see, which for a pool's supervisor is that of the routees.
    pub(crate) fn interface(&self) -> &CellVTable {
        let pool = self.base().delegate();
        pool.map_or(self.base().vtable(), |pool| pool.interface())
    }

    /// Returns the wire name of a remote actor: its declared name and any type arguments.
    #[must_use]
    pub fn remote_name(&self) -> Option<&'static str> {
        let vtable = self.interface();
        vtable.remote.then(|| (vtable.name)().text)
    }

    /// Names a call for authorization. Returns `None` if the actor has no such method.
    #[cfg(feature = "remote")]
    pub(crate) fn describe_call(
        &self,
        caller: crate::actor::Caller,
        method: crate::wire::MethodId,
    ) -> Option<crate::actor::CallInfo> {
        let vtable = self.interface();
        let method = vtable.method_name?(method)?;
        let kind = (vtable.name)().text;
        Some(crate::actor::CallInfo::new(
            caller,
            kind,
            self.path().as_str(),
            method,
        ))
    }

    #[cfg(feature = "remote")]
    pub(crate) fn private_methods(&self) -> &'static [crate::actor::PrivateMethod] {
        self.interface().private
    }

    /// Builds the list of methods that other nodes can call.
    #[must_use]
    pub fn methods(&self) -> Vec<crate::actor::MethodInfo> {
        (self.interface().methods)()
    }

    /// Returns the actor's system, for higher layers to downcast.
    pub(crate) fn services(&self) -> &(dyn std::any::Any + Send + Sync) {
        self.0.base().services().as_any()
    }

    /// Returns the type ID of the actor's protocol.
    pub(crate) fn protocol(&self) -> std::any::TypeId {
        (self.0.base().vtable().protocol)()
    }

    /// Requests that the actor stop.
    pub fn stop(&self, how: StopKind) {
        self.base().note_stop_request();
        self.stop_on_this_node(how);
    }

    /// Stops the actor because its node cannot keep it. A relocatable actor starts again elsewhere.
    pub(crate) fn stop_on_this_node(&self, how: StopKind) {
        // An actor that has ended needs no stop.
        let _ = self.0.system(SystemMessage::Stop(how));
    }

    /// Returns the cell's address, for comparisons.
    pub(crate) fn address(&self) -> usize {
        self.0.as_ptr().addr().get()
    }

    /// Returns the number of messages dequeued so far.
    #[must_use]
    pub fn processed(&self) -> u64 {
        self.0.base().processed()
    }

    /// Returns the number of times the actor has restarted.
    #[must_use]
    pub fn restarts(&self) -> u32 {
        self.0.base().restarts()
    }

    /// Returns the number of times the actor has failed.
    #[must_use]
    pub fn failures(&self) -> u32 {
        self.0.base().failures()
    }

    /// Returns the parent, or `None` for a top-level actor.
    #[must_use]
    pub fn parent(&self) -> Option<Self> {
        let parent = self.base().parent()?.clone();
        Some(parent.linked_to(self.derived_link()))
    }

    /// Returns the live children in spawn order.
    #[must_use]
    pub fn children(&self) -> Vec<Self> {
        let link = |child: Self| child.linked_to(self.derived_link());
        self.base().children().into_iter().map(link).collect()
    }

    /// Returns a snapshot of the actor's metrics. See [`ActorRef::stats`].
    #[must_use]
    pub fn stats(&self) -> ActorStats {
        self.0.stats()
    }

    /// Returns `true` if the mailbox is the plain unbounded queue.
    pub(crate) fn has_default_mailbox(&self) -> bool {
        self.base().bound.is_none()
    }

    /// How many messages wait in the mailbox: see [`ActorStats::mailbox`].
    pub(crate) fn mailbox_len(&self) -> usize {
        self.0.mailbox_len()
    }

    /// Suspends the actor: see [`ActorRef::suspend`].
    pub fn suspend(&self) {
        self.send_system(SystemMessage::Suspend);
    }

    /// Returns `true` if the actor is [suspended](ActorRef::suspend).
    #[must_use]
    pub fn is_suspended(&self) -> bool {
        self.0.base().is_suspended()
    }

    /// Restarts the actor: see [`ActorRef::restart`].
    pub fn restart(&self) {
        self.send_system(SystemMessage::Restart);
    }

    /// Resumes a suspended actor. See [`ActorRef::reinstate`].
    pub fn reinstate(&self) {
        self.send_system(SystemMessage::Reinstate);
    }

    /// Delivers a call from another node.
    ///
    /// # Errors
    /// Returns the call and the reason it was rejected.
    pub(crate) fn deliver_inbound(
        &self,
        call: InboundCall,
    ) -> Result<(), (SendFault, InboundCall)> {
        match self.base().delegate() {
            Some(pool) => pool.deliver(self, call),
            None => self.0.inbound(call),
        }
    }

    /// Enqueues a serialized call that has been accepted already, ignoring the capacity.
    pub(crate) fn hand_over_inbound(&self, call: InboundCall) -> Result<(), InboundCall> {
        self.0.hand_over_inbound(call)
    }

    /// The typed reference, if the actor's protocol is `P`.
    #[must_use]
    pub fn downcast<P: Protocol>(&self) -> Option<ActorRef<P>> {
        let is = self.protocol() == std::any::TypeId::of::<P>();
        is.then(|| {
            let head = Self::of(&self.0).into_base().cast();
            // SAFETY: the base is the start of the cell, whose protocol this is, and the clone's
            // count is given up.
            let actor = unsafe { ActorRef::<P>::from_head(head) };
            actor.linked_to(self.derived_link())
        })
    }

    pub(crate) fn signal(&self, signal: Signal) -> bool {
        self.0.signal(signal)
    }

    /// Notes that a child has ended.
    pub(crate) fn child_ended(&self) {
        if self.0.base().child_ended() {
            self.wake();
        }
    }

    /// Wakes the actor so that it checks for work.
    pub(crate) fn wake(&self) {
        self.0.wake();
    }

    /// Sends a system message, unless the actor has ended.
    pub(crate) fn send_system(&self, message: SystemMessage) {
        let _ = self.0.system(message);
    }

    pub(crate) fn watch(&self, watcher: Self) {
        self.0.watch(Watcher::Actor(watcher));
    }

    pub(crate) fn unwatch(&self, watcher: u64) {
        let _ = self.0.system(SystemMessage::Unwatch { watcher });
    }

    /// Returns a future that completes when the actor has terminated.
    pub(crate) fn terminated(
        &self,
    ) -> impl Future<Output = Result<crate::actor::Terminated, crate::actor::AskFault>> + Unpin + use<>
    {
        let (reply, receiver) = crate::actor::Reply::pair();
        self.0.watch(Watcher::Future(reply));
        receiver
    }

    pub(crate) fn set_place(&self, place: u32) {
        self.0.base().set_place(place);
    }
}

impl AnyRef {
    /// Returns the number of live children.
    #[must_use]
    pub fn child_count(&self) -> usize {
        self.base().child_count()
    }

    /// The declared name of the actor's type.
    #[must_use]
    pub fn type_name(&self) -> &'static str {
        (self.base().vtable().name)().text
    }
}

/// Delivery of type-erased messages. Each method leaves a rejected message in place, and panics if
/// the message is not of the actor's protocol.
#[cfg(feature = "cluster")]
impl AnyRef {
    /// Enqueues a message with the context that it has, without waiting.
    #[inline]
    pub(crate) fn offer(&self, message: &mut dyn AnyMessage) -> Result<(), SendFault> {
        self.0.offer_erased(message)
    }

    /// Enqueues a message with the thread's context, and waits if the mailbox applies backpressure.
    pub(crate) async fn send(&self, message: &mut dyn AnyMessage) -> Result<(), SendFault> {
        self.0.send(message).await
    }

    /// Enqueues a message that another actor had accepted, ignoring the capacity.
    pub(crate) fn hand_over(&self, message: &mut dyn AnyMessage) -> Result<(), SendFault> {
        self.0.hand_over(message)
    }
}

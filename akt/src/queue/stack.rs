//! The system queue: a closable list of infrequent messages such as stop, watch and child
//! termination.
//!
//! # Soundness
//!
//! This is a Treiber stack whose consumer takes the whole list with one swap, so there is no pop
//! and no ABA hazard. The producer owns a node until the compare-exchange publishes it. After the
//! swap, a [`Taken`] owns it. The closed sentinel is a non-null address that no node can have; once
//! it is in `head`, pushes fail. Nodes are pooled because the global allocator is slow at
//! cross-thread frees.

use std::alloc::Layout;
use std::ptr::{self, NonNull};

use super::pool;
use crate::base::sync::{AtomicPtr, Ordering, UnsafeCell};

struct Node<T> {
    value: UnsafeCell<T>,
    next: *mut Self,
}

#[allow(unsafe_code)]
impl<T> Node<T> {
    fn alloc(value: T) -> NonNull<Self> {
        let node = pool::raw_alloc(Layout::new::<Self>()).cast::<Self>();
        let fresh = Self {
            value: UnsafeCell::new(value),
            next: ptr::null_mut(),
        };
        // SAFETY: fresh memory of this layout.
        unsafe { node.write(fresh) };
        node
    }

    /// Moves the node out and frees its memory.
    ///
    /// # Safety
    ///
    /// `node` must come from [`Node::alloc`], and the caller must own it exclusively.
    unsafe fn take(node: NonNull<Self>) -> Self {
        // SAFETY: as the caller promises; the place is not read again.
        let taken = unsafe { node.read() };
        // SAFETY: `alloc` took it from there with this layout.
        unsafe { pool::raw_free(node.cast(), Layout::new::<Self>()) };
        taken
    }
}

/// A list that many threads push to and one takes whole, oldest first.
pub(crate) struct Stack<T> {
    head: AtomicPtr<Node<T>>,
}

// SAFETY: values move between threads by value only.
#[allow(unsafe_code)]
unsafe impl<T: Send> Send for Stack<T> {}
// SAFETY: as above; shared access goes through the atomic.
#[allow(unsafe_code)]
unsafe impl<T: Send> Sync for Stack<T> {}

impl<T> Stack<T> {
    pub(crate) fn new() -> Self {
        Self {
            head: AtomicPtr::new(ptr::null_mut()),
        }
    }

    fn closed() -> *mut Node<T> {
        ptr::without_provenance_mut(1)
    }

    /// Adds a value; gives it back if the list is closed.
    #[allow(unsafe_code)]
    pub(crate) fn push(&self, value: T) -> Result<(), T> {
        let node = Node::alloc(value);
        let mut head = self.head.load(Ordering::Acquire);
        loop {
            if head == Self::closed() {
                // SAFETY: the node was never published.
                let node = unsafe { Node::take(node) };
                return Err(node.value.into_inner());
            }
            // SAFETY: the node is still ours alone.
            unsafe { (*node.as_ptr()).next = head };
            match self.head.compare_exchange_weak(
                head,
                node.as_ptr(),
                Ordering::AcqRel,
                Ordering::Acquire,
            ) {
                Ok(_) => return Ok(()),
                Err(now) => head = now,
            }
        }
    }

    /// Takes everything that was pushed, oldest first. Only the thread that may close the list
    /// calls this.
    pub(crate) fn take(&self) -> Taken<T> {
        let head = self.head.load(Ordering::Acquire);
        if head.is_null() || head == Self::closed() {
            return Taken(ptr::null_mut());
        }
        Taken::in_order(self.head.swap(ptr::null_mut(), Ordering::AcqRel))
    }

    /// Refuses every later push and returns `true`, unless values are waiting. A thread whose push
    /// is refused sees all that this thread did before.
    pub(crate) fn close_if_empty(&self) -> bool {
        let closed = Self::closed();
        self.head
            .compare_exchange(ptr::null_mut(), closed, Ordering::AcqRel, Ordering::Acquire)
            .is_ok()
    }

    /// Takes everything, and refuses every later push.
    pub(crate) fn close(&self) -> Taken<T> {
        let head = self.head.swap(Self::closed(), Ordering::AcqRel);
        if head == Self::closed() {
            return Taken(ptr::null_mut());
        }
        Taken::in_order(head)
    }
}

impl<T> Drop for Stack<T> {
    fn drop(&mut self) {
        drop(self.close());
    }
}

/// An iterator over the values taken from a stack, oldest first.
pub(crate) struct Taken<T>(*mut Node<T>);

#[allow(unsafe_code)]
impl<T> Taken<T> {
    /// Reverses the list that starts at `newest`, which the caller must own exclusively.
    fn in_order(mut newest: *mut Node<T>) -> Self {
        let mut oldest = ptr::null_mut();
        while let Some(mut node) = NonNull::new(newest) {
            // SAFETY: the whole chain is ours.
            let next = &mut unsafe { node.as_mut() }.next;
            newest = std::mem::replace(next, oldest);
            oldest = node.as_ptr();
        }
        Self(oldest)
    }
}

#[allow(unsafe_code)]
impl<T> Iterator for Taken<T> {
    type Item = T;

    fn next(&mut self) -> Option<T> {
        let node = NonNull::new(self.0)?;
        // SAFETY: the whole chain is ours, and this node leaves it.
        let node = unsafe { Node::take(node) };
        self.0 = node.next;
        // Loom checks here that the push happened before.
        node.value.with_mut(|_| ());
        Some(node.value.into_inner())
    }
}

impl<T> Drop for Taken<T> {
    fn drop(&mut self) {
        self.for_each(drop);
    }
}

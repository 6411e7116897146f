//! The blocks of message slots that make up a mailbox queue.
//!
//! # Soundness
//!
//! A block holds `next`, a sequence number and slots. A slot holds a `ready` flag and one value.
//!
//! - `next` and `ready` are atomics. The consumer may read them at any time while the block is in a
//!   queue.
//! - The producer that claimed a slot owns its value until it stores `ready`. The consumer then
//!   owns it, and clears `ready` and moves the value out before freeing the block.
//! - The consumer frees a block once every claimed slot is consumed and either it has seen `next`
//!   (the linking producer's last access) or the state word no longer points to the block, so that
//!   no slot can be claimed.
//!
//! All flags of a freed block are therefore 0, and the pool reuses blocks without clearing them.
//! The pool is keyed by slot stride, and the first slot has the same offset in every pooled block
//! regardless of alignment, so the flags stay at the same offsets when another type reuses a block.

use std::marker::PhantomData;
use std::ptr::NonNull;

use super::place::Place;
use crate::base::sync::{AtomicPtr, AtomicU8, Gauge, Ordering};
#[cfg(not(any(akt_loom, akt_shuttle)))]
use crate::queue::state::{BLOCK_ALIGN, FILLED_MAX};

/// Storage for one message.
#[repr(C)]
pub(super) struct Slot<T> {
    ready: AtomicU8,
    value: Place<T>,
}

impl<T> Slot<T> {
    /// Writes the value and publishes it.
    ///
    /// # Safety
    /// The caller has claimed this slot and not written it yet.
    #[inline]
    #[allow(unsafe_code)]
    pub(super) unsafe fn write(&self, value: T) {
        // SAFETY: the claim makes this the only access.
        unsafe { self.value.put(value) };
        self.ready.store(1, Ordering::Release);
    }

    /// Returns the value's location if it has been published, and clears the flag for reuse. The
    /// caller then owns the value and must move it out before the block is freed.
    ///
    /// # Safety
    ///
    /// The caller must be the consumer and must not have consumed this slot yet.
    #[inline]
    #[allow(unsafe_code)]
    pub(super) unsafe fn take(&self) -> Option<NonNull<Place<T>>> {
        // The flag says that the producer wrote the value and will not touch it again.
        if self.ready.load(Ordering::Acquire) == 0 {
            return None;
        }
        self.ready.store(0, Ordering::Relaxed);
        Some(NonNull::from(&self.value))
    }
}

/// A block of slots for values of type `T`: the head of an allocation of [`Layout::SIZE`] bytes.
#[repr(C)]
pub(super) struct Block<T> {
    pub(super) next: AtomicPtr<Self>,
    /// The sequence number within the queue. The producer sets it before publishing the block.
    pub(super) number: Gauge,
    _slots: PhantomData<Slot<T>>,
}

#[cfg(not(any(akt_loom, akt_shuttle)))]
mod raw {
    //! Real blocks: raw memory, pooled by stride.

    use super::{BLOCK_ALIGN, Block, FILLED_MAX, NonNull, Slot};
    use crate::queue::pool;
    use std::alloc::Layout;

    /// The largest stride that uses a small block.
    const SMALL_STRIDE_MAX: usize = 48;
    /// The largest alignment for pooled blocks. Sufficient for `u128`.
    const POOLED_ALIGN: usize = 16;
    const _: () = assert!(size_of::<Block<()>>() <= POOLED_ALIGN);

    impl<T> Block<T> {
        const STRIDE: usize = size_of::<Slot<T>>();
        /// Offset of the first slot: the same in all pooled blocks.
        const FIRST: usize = {
            let align = align_of::<Slot<T>>();
            if align <= POOLED_ALIGN {
                POOLED_ALIGN
            } else {
                align
            }
        };
        /// The block size: one pool page for small messages, two for medium ones, and eight slots
        /// for large ones.
        const SIZE: usize = if Self::STRIDE <= SMALL_STRIDE_MAX {
            BLOCK_ALIGN
        } else if Self::STRIDE <= pool::STRIDE_MAX {
            2 * BLOCK_ALIGN
        } else {
            Self::FIRST + 8 * Self::STRIDE
        };
        /// The number of slots per block.
        pub(in crate::queue) const CAPACITY: usize = {
            let fit = (Self::SIZE - Self::FIRST) / Self::STRIDE;
            if fit < FILLED_MAX { fit } else { FILLED_MAX }
        };
        /// Slots that begin in one cache line of 64 bytes, at least one.
        const PER_LINE: usize = if Self::STRIDE < 64 {
            64 / Self::STRIDE
        } else {
            1
        };
        const POOLED: bool =
            Self::STRIDE <= pool::STRIDE_MAX && align_of::<Slot<T>>() <= POOLED_ALIGN;

        fn layout() -> Layout {
            let align = if align_of::<Slot<T>>() > BLOCK_ALIGN {
                align_of::<Slot<T>>()
            } else {
                BLOCK_ALIGN
            };
            let Ok(layout) = Layout::from_size_align(Self::SIZE, align) else {
                unreachable!("invariant: the size of a block is far below isize::MAX")
            };
            layout
        }

        /// A block whose slots are all empty and whose `next` is null.
        #[cfg_attr(not(debug_assertions), inline(always))]
        #[allow(unsafe_code)]
        pub(in crate::queue) fn alloc() -> NonNull<Self> {
            let block = if Self::POOLED {
                pool::block_alloc(Self::STRIDE, Self::SIZE).cast::<Self>()
            } else {
                pool::alloc_zeroed(Self::layout()).cast::<Self>()
            };
            // SAFETY: the memory is ours alone; fresh memory is zero, and a freed block has every
            // flag 0.
            unsafe { block.as_ref() }
                .next
                .store(std::ptr::null_mut(), super::Ordering::Relaxed);
            block
        }

        /// Frees a block.
        ///
        /// # Safety
        ///
        /// The block must come from `alloc`, have only empty slots and never be accessed again.
        #[inline]
        #[allow(unsafe_code)]
        pub(in crate::queue) unsafe fn free(block: NonNull<Self>) {
            if Self::POOLED {
                // SAFETY: as the caller promises, with the stride and size of `alloc`.
                unsafe { pool::block_free(Self::STRIDE, Self::SIZE, block.cast()) };
            } else {
                // SAFETY: as the caller promises, with the layout of `alloc`.
                unsafe { std::alloc::dealloc(block.as_ptr().cast(), Self::layout()) };
            }
        }

        /// Prefetches all cache lines of a new block for writing. The producer would otherwise
        /// stall on about every second message, since each claim waits for earlier writes.
        ///
        /// # Safety
        ///
        /// The block must not have been published.
        #[inline]
        #[allow(unsafe_code)]
        pub(in crate::queue) unsafe fn claim_lines(block: NonNull<Self>) {
            for index in (0..Self::CAPACITY).step_by(Self::PER_LINE) {
                // SAFETY: the index is in range.
                let slot = unsafe { Self::slot(block, index) };
                // The flag is 0 already.
                slot.ready.store(0, super::Ordering::Relaxed);
            }
        }

        /// Prefetches all cache lines of a block that other threads have filled, so that the
        /// consumer does not stall on each one.
        ///
        /// # Safety
        ///
        /// The block must be alive.
        #[inline]
        #[allow(unsafe_code)]
        pub(in crate::queue) unsafe fn fetch_lines(block: NonNull<Self>) {
            let mut seen = 0;
            for index in (0..Self::CAPACITY).step_by(Self::PER_LINE) {
                // SAFETY: the index is in range; a flag may be read at any time.
                seen |= unsafe { Self::slot(block, index) }
                    .ready
                    .load(super::Ordering::Relaxed);
            }
            std::hint::black_box(seen);
        }

        /// The slot at `index`.
        ///
        /// # Safety
        /// `index < CAPACITY`, and the block is alive as long as the result is used.
        #[inline]
        #[allow(unsafe_code)]
        pub(in crate::queue) unsafe fn slot<'a>(block: NonNull<Self>, index: usize) -> &'a Slot<T> {
            debug_assert!(index < Self::CAPACITY);
            // SAFETY: the slot lies within the allocation, since the index is below the capacity.
            let slot = unsafe {
                block
                    .cast::<u8>()
                    .byte_add(Self::FIRST + index * Self::STRIDE)
            };
            // SAFETY: aligned by FIRST and STRIDE; zeroed memory is a valid empty slot; shared
            // access only.
            unsafe { slot.cast::<Slot<T>>().as_ref() }
        }
    }
}

#[cfg(any(akt_loom, akt_shuttle))]
mod modelled {
    //! Blocks for loom and shuttle, whose atomics cannot live in raw memory. They have two slots,
    //! so that a queue grows within a few steps.

    use super::{AtomicPtr, AtomicU8, Block, Gauge, NonNull, PhantomData, Place, Slot};

    #[repr(C, align(512))]
    struct Whole<T> {
        head: Block<T>,
        slots: [Slot<T>; 2],
    }

    impl<T> Block<T> {
        pub(in crate::queue) const CAPACITY: usize = 2;

        #[allow(unsafe_code)]
        pub(in crate::queue) fn alloc() -> NonNull<Self> {
            #[cfg(akt_loom)]
            if let Some(used) = used::take(free::<T>) {
                let block = used.cast::<Self>();
                // SAFETY: the block is ours alone.
                let next = &unsafe { block.as_ref() }.next;
                next.store(std::ptr::null_mut(), super::Ordering::Relaxed);
                return block;
            }
            let slot = || Slot {
                ready: AtomicU8::new(0),
                value: Place::<T>::VACANT(),
            };
            let whole = Box::new(Whole {
                head: Block {
                    next: AtomicPtr::new(std::ptr::null_mut()),
                    number: Gauge::new(0),
                    _slots: PhantomData,
                },
                slots: [slot(), slot()],
            });
            NonNull::from(Box::leak(whole)).cast()
        }

        #[allow(unsafe_code)]
        pub(in crate::queue) unsafe fn free(block: NonNull<Self>) {
            #[cfg(akt_loom)]
            used::keep(block.cast(), free::<T>);
            #[cfg(not(akt_loom))]
            // SAFETY: as the caller promises.
            unsafe {
                free::<T>(block.cast());
            }
        }

        #[allow(unsafe_code)]
        pub(in crate::queue) unsafe fn claim_lines(_: NonNull<Self>) {}

        #[allow(unsafe_code)]
        pub(in crate::queue) unsafe fn fetch_lines(_: NonNull<Self>) {}

        #[allow(unsafe_code)]
        pub(in crate::queue) unsafe fn slot<'a>(block: NonNull<Self>, index: usize) -> &'a Slot<T> {
            // SAFETY: `alloc` made a Whole, which is alive as the caller promises.
            let whole = unsafe { block.cast::<Whole<T>>().as_ref() };
            &whole.slots[index]
        }
    }

    /// # Safety
    ///
    /// The block must come from `Block::<T>::alloc` and must not be used or freed again.
    #[allow(unsafe_code)]
    unsafe fn free<T>(block: NonNull<u8>) {
        // SAFETY: `alloc` leaked this box, and the caller gives it back once.
        drop(unsafe { Box::from_raw(block.cast::<Whole<T>>().as_ptr()) });
    }

    #[cfg(akt_loom)]
    mod used {
        //! A model of the pool: each thread reuses the blocks it has freed, without clearing them.

        use std::cell::RefCell;
        use std::ptr::NonNull;

        type Free = unsafe fn(NonNull<u8>);

        /// A block that waits to be used again, and how it is freed.
        struct Used(NonNull<u8>, Free);

        impl Drop for Used {
            #[allow(unsafe_code)]
            fn drop(&mut self) {
                // SAFETY: `keep` took ownership of the block, and `take` skips this destructor.
                unsafe { (self.1)(self.0) };
            }
        }

        loom::thread_local! {
            static USED: RefCell<Vec<Used>> = RefCell::new(Vec::new());
        }

        /// A block of the same kind that this thread has freed.
        pub(super) fn take(free: Free) -> Option<NonNull<u8>> {
            let taken = USED.try_with(|used| {
                let mut used = used.borrow_mut();
                let kind = (free as *const ()).addr();
                let place = used
                    .iter()
                    .position(|used| (used.1 as *const ()).addr() == kind)?;
                Some(used.swap_remove(place))
            });
            let block = taken.ok().flatten().map(std::mem::ManuallyDrop::new);
            block.map(|block| block.0)
        }

        pub(super) fn keep(block: NonNull<u8>, free: Free) {
            let mut block = Some(Used(block, free));
            // An exiting thread frees the block instead.
            let _ = USED.try_with(|used| used.borrow_mut().extend(block.take()));
        }
    }
}

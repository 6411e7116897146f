//! A thread-caching memory pool for blocks, cells, futures and reply cells.
//!
//! The global allocator takes 15–20 ns per allocation and more for a cross-thread free, which is
//! too slow for a message path with a 25 ns budget. Here each thread allocates from and frees to
//! its own magazine, an array of pointers (2–4 ns). Magazines exchange batches of 64 with a locked
//! depot, so a producer and a consumer lock once per 64 objects. A [depot](super::depot) grows on demand, and
//! returns unused memory to the operating system.
//!
//! There are two kinds of size class. *Raw* classes are multiples of 64 bytes, aligned to 64.
//! *Block* classes are keyed by slot stride and aligned to 512, and preserve all bytes after `next`
//! as the consumer left them (see `block.rs`). Larger objects use the global allocator.
//!
//! # Soundness
//!
//! An object has exactly one owner: its user, one thread's magazine or the locked depot. Magazines
//! are thread-local, and borrows of them never leave this file.
//!
//! `--cfg akt_sanitize` disables pooling, so that AddressSanitizer sees each object's real
//! lifetime. Setting `AKT_POOLED` enables it again, so that ThreadSanitizer can check the pool and
//! the memory it moves between threads.

use std::alloc::{Layout, alloc, alloc_zeroed as std_alloc_zeroed, dealloc, handle_alloc_error};
use std::cell::{Cell, UnsafeCell};
use std::mem::MaybeUninit;
use std::ptr::{self, NonNull};
use std::time::Instant;

use parking_lot::Mutex;

use super::depot::{BATCH, Batch, Depot};
use crate::base::limits::POOL_TRIM_INTERVAL;

/// Objects of one class that a thread keeps at most.
const FULL: usize = 2 * BATCH;
/// Steps of the raw sizes, and their alignment.
const RAW_STEP: usize = 64;
/// Raw objects up to this size are pooled.
const RAW_MAX: usize = 1024;
const RAW_CLASSES: usize = RAW_MAX / RAW_STEP;
/// The largest slot stride of a pooled block.
pub(super) const STRIDE_MAX: usize = 128;
const BLOCK_CLASSES: usize = STRIDE_MAX + 1;
const CLASSES: usize = RAW_CLASSES + BLOCK_CLASSES;

/// Whether anything is pooled.
#[cfg(not(akt_sanitize))]
const fn is_pooled() -> bool {
    !cfg!(akt_shuttle)
}

#[cfg(akt_sanitize)]
fn is_pooled() -> bool {
    static POOLED: std::sync::LazyLock<bool> =
        std::sync::LazyLock::new(|| std::env::var_os("AKT_POOLED").is_some());
    *POOLED
}

static DEPOTS: [Depot; CLASSES] = [const { Depot::new() }; CLASSES];

/// Releases the memory that has not been needed for [`POOL_TRIM_INTERVAL`]. Call it periodically.
pub(crate) fn trim(now: Instant) {
    static LAST: Mutex<Option<Instant>> = Mutex::new(None);
    if is_pooled()
        && let Some(mut last) = LAST.try_lock()
        && last.is_none_or(|last| now.saturating_duration_since(last) >= POOL_TRIM_INTERVAL)
    {
        *last = Some(now);
        DEPOTS.iter().for_each(Depot::trim);
    }
}

/// A lazily allocated array of one thread's free objects of one class. It has no destructor, so
/// reaching it takes a single thread-local access. [`Closing`] empties it.
struct Magazine {
    objects: *mut NonNull<u8>,
    len: usize,
    /// The capacity: 0 before the array is allocated and after the thread starts to exit.
    room: usize,
}

/// The free objects of one thread, by class.
struct Cache {
    magazines: [Magazine; CLASSES],
}

#[allow(unsafe_code)]
impl Magazine {
    const EMPTY: Self = Self {
        objects: ptr::null_mut(),
        len: 0,
        room: 0,
    };

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn pop(&mut self) -> Option<NonNull<u8>> {
        let len = self.len.checked_sub(1)?;
        self.len = len;
        // SAFETY: the index is within the array.
        let place = unsafe { self.objects.add(len) };
        // SAFETY: this was the last initialized element, and `len` now excludes it.
        Some(unsafe { place.read() })
    }

    /// Returns `false` if the magazine is full.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn push(&mut self, object: NonNull<u8>) -> bool {
        if self.len == self.room {
            return false;
        }
        // SAFETY: the array has `room` elements.
        let place = unsafe { self.objects.add(self.len) };
        // SAFETY: as above; the previous value has already been read.
        unsafe { place.write(object) };
        self.len += 1;
        true
    }

    /// Allocates the array.
    fn open(&mut self) {
        if self.objects.is_null() {
            let array: Box<[MaybeUninit<NonNull<u8>>; FULL]> =
                Box::new([const { MaybeUninit::uninit() }; FULL]);
            self.objects = Box::into_raw(array).cast();
            self.room = FULL;
        }
    }

    /// Frees the array and returns its objects.
    fn close(&mut self) -> Vec<NonNull<u8>> {
        let left = std::iter::from_fn(|| self.pop()).collect();
        if !self.objects.is_null() {
            let array = self.objects.cast::<[MaybeUninit<NonNull<u8>>; FULL]>();
            // SAFETY: `open` leaked this box, and nobody else has it.
            drop(unsafe { Box::from_raw(array) });
        }
        *self = Self::EMPTY;
        left
    }
}

/// Returns all cached objects when the thread exits.
struct Closing;

impl Drop for Closing {
    #[allow(unsafe_code)]
    fn drop(&mut self) {
        IS_CLOSED.set(true);
        for class in 0..CLASSES {
            // SAFETY: as in `magazine`.
            let left = unsafe { magazine(class) }.map_or_else(Vec::new, Magazine::close);
            // A partial batch, at most 63 objects per class, waits there until it is complete.
            strand(class, left);
        }
    }
}

thread_local! {
    static CACHE: UnsafeCell<Cache> = const { UnsafeCell::new(Cache { magazines: [Magazine::EMPTY; CLASSES] }) };
    /// Whether the thread is exiting. Objects freed after that go to other threads.
    static IS_CLOSED: Cell<bool> = const { Cell::new(false) };
    static CLOSING: Closing = const { Closing };
}

/// Returns this thread's magazine for `class`.
///
/// # Safety
///
/// The borrow must end before the next call, and no code outside this file may run during it.
#[cfg_attr(not(debug_assertions), inline(always))]
#[allow(unsafe_code)]
unsafe fn magazine<'a>(class: usize) -> Option<&'a mut Magazine> {
    // SAFETY: the thread-local is this thread's and lives for as long as it, and no other borrow is
    // alive, as the caller promises.
    unsafe { &mut *CACHE.with(UnsafeCell::get) }
        .magazines
        .get_mut(class)
}

/// Partial batches left by threads that have exited.
static STRANDED: [Stranded; CLASSES] = [const { Stranded(Mutex::new(Vec::new())) }; CLASSES];

struct Stranded(Mutex<Vec<NonNull<u8>>>);

// SAFETY: as for Depot.
#[allow(unsafe_code)]
unsafe impl Sync for Stranded {}

fn strand(class: usize, rest: Vec<NonNull<u8>>) {
    let Some(stranded) = STRANDED.get(class) else {
        return;
    };
    let mut held = stranded.0.lock();
    held.extend(rest);
    while let Some(batch) = take_batch(&mut held) {
        put(class, batch);
    }
}

fn take_batch(from: &mut Vec<NonNull<u8>>) -> Option<Batch> {
    let start = from.len().checked_sub(BATCH)?;
    let batch = Batch::try_from(from.get(start..)?).ok()?;
    from.truncate(start);
    Some(batch)
}

fn put(class: usize, batch: Batch) {
    if let Some(depot) = DEPOTS.get(class) {
        depot.put(batch);
    }
}

/// A batch from the depot, or a new one.
#[cold]
fn refill(class: usize, size: usize, align: usize) -> Batch {
    let Some(depot) = DEPOTS.get(class) else {
        unreachable!("invariant: every class has a depot")
    };
    match depot.take() {
        Some(batch) => {
            claim_lines(&batch);
            batch
        }
        // Queue blocks are zeroed; raw objects may be uninitialized.
        None if class < RAW_CLASSES => depot.grow(layout(size, align), alloc_raw),
        None => depot.grow(layout(size, align), alloc_zeroed),
    }
}

/// Prefetches the first cache line of every object for writing, to avoid a stall on each later use.
#[allow(unsafe_code)]
fn claim_lines(batch: &Batch) {
    for object in batch {
        // SAFETY: this thread owns the batch. The first byte of a free object is unused: in a block
        // it belongs to `next`, which is written before the block is published. The write is
        // volatile because it is never read.
        unsafe { object.as_ptr().write_volatile(0) };
    }
}

/// Allocates from this thread's magazine. The slow path is a separate function, so with a constant
/// class this inlines to a few instructions.
#[cfg_attr(not(debug_assertions), inline(always))]
#[allow(unsafe_code)]
fn class_alloc(class: usize, size: usize, align: usize) -> NonNull<u8> {
    // SAFETY: nothing is called meanwhile.
    match unsafe { magazine(class) }.and_then(Magazine::pop) {
        Some(object) => object,
        None => class_alloc_slow(class, size, align),
    }
}

/// The magazine is empty, or the thread is ending.
#[cold]
#[inline(never)]
#[allow(unsafe_code)]
fn class_alloc_slow(class: usize, size: usize, align: usize) -> NonNull<u8> {
    let [object, rest @ ..] = refill(class, size, align);
    if open(class) {
        // SAFETY: nothing is called meanwhile.
        if let Some(magazine) = unsafe { magazine(class) } {
            // It was empty.
            rest.into_iter().for_each(|object| {
                magazine.push(object);
            });
        }
    } else {
        strand(class, rest.to_vec());
    }
    object
}

#[cfg_attr(not(debug_assertions), inline(always))]
#[allow(unsafe_code)]
fn class_free(class: usize, object: NonNull<u8>) {
    // SAFETY: nothing is called meanwhile.
    let is_kept = unsafe { magazine(class) }.is_some_and(|magazine| magazine.push(object));
    if !is_kept {
        class_free_slow(class, object);
    }
}

/// The magazine is full or was not made yet, or the thread is ending.
#[cold]
#[inline(never)]
#[allow(unsafe_code)]
fn class_free_slow(class: usize, object: NonNull<u8>) {
    if !open(class) {
        return strand(class, vec![object]);
    }
    // SAFETY: nothing is called meanwhile.
    let full = unsafe { magazine(class) }.and_then(|magazine| {
        let batch = (magazine.len == FULL).then(|| {
            // `object` is only a placeholder: every element is replaced.
            [object; BATCH].map(|other| magazine.pop().unwrap_or(other))
        });
        magazine.push(object);
        batch
    });
    if let Some(batch) = full {
        put(class, batch);
    }
}

/// Prepares this thread's magazine for `class`. Returns `false` if the thread is exiting.
#[allow(unsafe_code)]
fn open(class: usize) -> bool {
    // Accessing `CLOSING` registers its destructor.
    if IS_CLOSED.get() || CLOSING.try_with(|_| ()).is_err() {
        return false;
    }
    // SAFETY: the only external code that runs during the borrow is the global allocator.
    if let Some(magazine) = unsafe { magazine(class) } {
        magazine.open();
    }
    true
}

fn layout(size: usize, align: usize) -> Layout {
    let Ok(layout) = Layout::from_size_align(size, align) else {
        unreachable!(
            "invariant: sizes here are far below isize::MAX and alignments are powers of two"
        )
    };
    layout
}

/// Allocates zeroed memory for queue blocks from the global allocator.
#[allow(unsafe_code)]
pub(super) fn alloc_zeroed(layout: Layout) -> NonNull<u8> {
    debug_assert!(layout.size() > 0);
    // SAFETY: the size is not zero.
    let memory = unsafe { std_alloc_zeroed(layout) };
    assert!(
        (memory.addr() + layout.size()) >> crate::queue::state::ADDRESS_BITS == 0,
        "user memory above 2^48 is not supported"
    );
    NonNull::new(memory).unwrap_or_else(|| handle_alloc_error(layout))
}

/// Allocates uninitialized memory from the global allocator.
#[allow(unsafe_code)]
fn alloc_raw(layout: Layout) -> NonNull<u8> {
    debug_assert!(layout.size() > 0);
    // SAFETY: the size is not zero.
    let memory = unsafe { alloc(layout) };
    NonNull::new(memory).unwrap_or_else(|| handle_alloc_error(layout))
}

/// Allocates a queue block with the given slot stride.
#[cfg_attr(
    any(akt_loom, akt_shuttle),
    allow(dead_code, reason = "model checkers do not use raw blocks")
)]
#[inline]
pub(super) fn block_alloc(stride: usize, size: usize) -> NonNull<u8> {
    if is_pooled() {
        class_alloc(RAW_CLASSES + stride, size, crate::queue::state::BLOCK_ALIGN)
    } else {
        alloc_zeroed(layout(size, crate::queue::state::BLOCK_ALIGN))
    }
}

/// Frees a queue block.
///
/// # Safety
///
/// `block` must come from [`block_alloc`] with the same stride and size, be unused and have all
/// flags cleared.
#[cfg_attr(
    any(akt_loom, akt_shuttle),
    allow(dead_code, reason = "model checkers do not use raw blocks")
)]
#[inline]
#[allow(unsafe_code)]
pub(super) unsafe fn block_free(stride: usize, size: usize, block: NonNull<u8>) {
    if is_pooled() {
        class_free(RAW_CLASSES + stride, block);
    } else {
        // SAFETY: `block_alloc` took it from there with this layout.
        unsafe {
            dealloc(
                block.as_ptr(),
                layout(size, crate::queue::state::BLOCK_ALIGN),
            )
        };
    }
}

#[cfg_attr(not(debug_assertions), inline(always))]
fn raw_class(wanted: Layout) -> Option<usize> {
    if !is_pooled() || wanted.size() > RAW_MAX || wanted.align() > RAW_STEP || wanted.size() == 0 {
        return None;
    }
    Some((wanted.size() - 1) / RAW_STEP)
}

/// [`class_alloc`] for raw memory. Not inlined, to keep the code for each ask small.
#[inline(never)]
fn raw_class_alloc(class: usize) -> NonNull<u8> {
    class_alloc(class, (class + 1) * RAW_STEP, RAW_STEP)
}

#[inline(never)]
fn raw_class_free(class: usize, object: NonNull<u8>) {
    class_free(class, object);
}

/// Allocates uninitialized memory. The size of `wanted` must not be zero.
#[inline]
#[allow(unsafe_code)]
pub(crate) fn raw_alloc(wanted: Layout) -> NonNull<u8> {
    if let Some(class) = raw_class(wanted) {
        return raw_class_alloc(class);
    }
    assert!(
        wanted.size() > 0,
        "invariant: the pool holds no zero-sized objects"
    );
    alloc_raw(wanted)
}

/// Frees raw memory.
///
/// # Safety
///
/// `object` must come from [`raw_alloc`] with the same layout and be unused.
#[inline]
#[allow(unsafe_code)]
pub(crate) unsafe fn raw_free(object: NonNull<u8>, wanted: Layout) {
    if let Some(class) = raw_class(wanted) {
        raw_class_free(class, object);
    } else {
        // SAFETY: `raw_alloc` took it from there with this layout.
        unsafe { dealloc(object.as_ptr(), wanted) };
    }
}

//! Thread-cached memory for blocks, cells, futures and reply cells.
//!
//! An allocation of the general allocator costs 15–20 ns and frees from another thread cost more; a message path
//! with a budget of 25 ns has room for neither. Here a thread takes from and gives to its own magazine (an array
//! of pointers, 2–4 ns), and exchanges 64 at a time with a depot under a lock, so the flow from a producer to a
//! consumer thread costs one lock per 64 objects. Depots are filled with chunks of 64 objects, or of as many as fit into
//! a [region](super::region) once a class is large, which are kept: memory that was needed once is used again, never returned to
//! the operating system.
//!
//! Two families of sizes: *raw* memory in steps of 64 bytes, aligned to 64, and *lane blocks* by the stride of
//! their slots, aligned to 512, which keep the invariant that the bytes between `next` and the end are as a
//! consumer left them (see `block.rs`). Larger objects go to the general allocator.
//!
//! # Soundness
//!
//! An object is in exactly one place: with its user, in one thread's magazine, or in the depot under its lock.
//! Magazines are reached through a thread-local whose borrow never leaves this file. With `--cfg akt_sanitize`
//! nothing is pooled, so that the address sanitizer sees each object's true lifetime; unless `AKT_POOLED` is set, with which the
//! thread sanitizer sees the pool itself, and memory that changes threads by it.

use std::alloc::{Layout, alloc, alloc_zeroed as std_alloc_zeroed, dealloc, handle_alloc_error};
use std::cell::{Cell, UnsafeCell};
use std::mem::MaybeUninit;
use std::ptr::{self, NonNull};

use parking_lot::Mutex;

use super::region::{REGION, region};

/// Objects that move between a thread and a depot at once, and objects of a chunk.
const BATCH: usize = 64;
/// Objects of one class that a thread keeps at most.
const FULL: usize = 2 * BATCH;
/// Steps of the raw sizes, and their alignment.
const RAW_STEP: usize = 64;
/// Raw objects up to this size are pooled.
const RAW_MAX: usize = 1024;
const RAW_CLASSES: usize = RAW_MAX / RAW_STEP;
/// Lane blocks whose slots are up to this far apart are pooled.
pub(super) const STRIDE_MAX: usize = 128;
const BLOCK_CLASSES: usize = STRIDE_MAX + 1;
const CLASSES: usize = RAW_CLASSES + BLOCK_CLASSES;

type Batch = [NonNull<u8>; BATCH];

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

/// From so many bytes of a class on it grows by whole regions: by a quarter at most, then, for each thread that finds nothing
/// left at the same moment.
const LARGE: usize = 4 * REGION;

/// Batches of free objects of one class, shared by all threads.
struct Depot(Mutex<Stock>);

struct Stock {
    batches: Vec<Batch>,
    /// Bytes that the class has taken, free or not.
    bytes: usize,
}

// SAFETY: the pointers are free objects; whoever takes a batch out of the lock owns them.
#[allow(unsafe_code)]
unsafe impl Sync for Depot {}

static DEPOTS: [Depot; CLASSES] = [const {
    Depot(Mutex::new(Stock {
        batches: Vec::new(),
        bytes: 0,
    }))
}; CLASSES];

/// One thread's free objects of one class: an array that is made when it is first needed. It has no destructor, so that to
/// reach it is one access to the thread's memory; [`Closing`] empties it.
struct Magazine {
    objects: *mut NonNull<u8>,
    len: usize,
    /// Objects that have room; 0 before the array is made, and for good when the thread ends.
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
        // SAFETY: the place lies in the array.
        let place = unsafe { self.objects.add(len) };
        // SAFETY: the first `len` places are filled, and the last of them is not one of these any more.
        Some(unsafe { place.read() })
    }

    /// False if there is no room.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn push(&mut self, object: NonNull<u8>) -> bool {
        if self.len == self.room {
            return false;
        }
        // SAFETY: the array has `room` places.
        let place = unsafe { self.objects.add(self.len) };
        // SAFETY: as above; what is there was read before.
        unsafe { place.write(object) };
        self.len += 1;
        true
    }

    /// Makes the array.
    fn open(&mut self) {
        if self.objects.is_null() {
            let array: Box<[MaybeUninit<NonNull<u8>>; FULL]> =
                Box::new([const { MaybeUninit::uninit() }; FULL]);
            self.objects = Box::into_raw(array).cast();
            self.room = FULL;
        }
    }

    /// Empties it for good.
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

/// Gives everything back when the thread ends.
struct Closing;

impl Drop for Closing {
    #[allow(unsafe_code)]
    fn drop(&mut self) {
        IS_CLOSED.set(true);
        for class in 0..CLASSES {
            // SAFETY: as in `magazine`.
            let left = unsafe { magazine(class) }.map_or_else(Vec::new, Magazine::close);
            // What is no whole batch is filled up from the depot or stays behind: at most 63 objects a class.
            strand(class, left);
        }
    }
}

thread_local! {
    static CACHE: UnsafeCell<Cache> = const { UnsafeCell::new(Cache { magazines: [Magazine::EMPTY; CLASSES] }) };
    /// Whether the thread is ending: what is freed from then on goes to other threads.
    static IS_CLOSED: Cell<bool> = const { Cell::new(false) };
    static CLOSING: Closing = const { Closing };
}

/// This thread's free objects of a class.
///
/// # Safety
/// The result is used up before the next call, and nothing of another file is called meanwhile.
#[cfg_attr(not(debug_assertions), inline(always))]
#[allow(unsafe_code)]
unsafe fn magazine<'a>(class: usize) -> Option<&'a mut Magazine> {
    // SAFETY: the thread-local is this thread's and lives for as long as it, and no other borrow is alive, as the caller
    // promises.
    unsafe { &mut *CACHE.with(UnsafeCell::get) }
        .magazines
        .get_mut(class)
}

/// Left-overs of threads that ended, smaller than a batch.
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
        depot.0.lock().batches.push(batch);
    }
}

/// A batch from the depot, or a new one.
#[cold]
fn refill(class: usize, size: usize, align: usize) -> Batch {
    let batch = DEPOTS
        .get(class)
        .and_then(|depot| depot.0.lock().batches.pop());
    match batch {
        Some(batch) => {
            claim_lines(&batch);
            batch
        }
        None => fresh(class, size, align),
    }
}

/// Takes the first cache line of each object from the thread that used it last, all at once: whoever uses the objects one after
/// the other would wait for each.
#[allow(unsafe_code)]
fn claim_lines(batch: &Batch) {
    for object in batch {
        // SAFETY: the batch is this thread's. The first byte of free memory means nothing: in a lane block it is part of `next`,
        // which is written before anybody sees the block. Volatile, since nobody reads it.
        unsafe { object.as_ptr().write_volatile(0) };
    }
}

/// A batch of memory that was never used: zeroed for lane blocks, as it comes for the rest.
#[allow(unsafe_code)]
fn fresh(class: usize, size: usize, align: usize) -> Batch {
    let chunk = size * BATCH;
    let is_large = DEPOTS.get(class).is_some_and(|depot| {
        let mut stock = depot.0.lock();
        let is_large = stock.bytes >= LARGE;
        stock.bytes += if is_large { REGION } else { chunk };
        is_large
    });
    if is_large && let Some(region) = region() {
        let mut batches = (0..REGION / chunk).map(|nth| {
            // SAFETY: so many chunks lie in the region.
            cut(unsafe { region.byte_add(nth * chunk) }, size)
        });
        let first = batches.next();
        if let Some(depot) = DEPOTS.get(class) {
            depot.0.lock().batches.extend(batches);
        }
        if let Some(first) = first {
            return first;
        }
    }
    let whole = layout(chunk, align);
    if class < RAW_CLASSES {
        cut(alloc_raw(whole), size)
    } else {
        cut(alloc_zeroed(whole), size)
    }
}

/// The objects of a chunk.
#[allow(unsafe_code)]
fn cut(chunk: NonNull<u8>, size: usize) -> Batch {
    let mut batch = [chunk; BATCH];
    for (index, place) in batch.iter_mut().enumerate() {
        // SAFETY: the chunk has BATCH objects of `size` bytes.
        *place = unsafe { chunk.byte_add(index * size) };
    }
    batch
}

/// An object from this thread's magazine. What is not there most often is a function of its own, so that callers, who know
/// the class when they are compiled, have a few instructions of this.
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
            // It is filled from there on.
            [object; BATCH].map(|other| magazine.pop().unwrap_or(other))
        });
        magazine.push(object);
        batch
    });
    if let Some(batch) = full {
        put(class, batch);
    }
}

/// Sees to it that this thread can keep objects of the class; false if it is ending.
#[allow(unsafe_code)]
fn open(class: usize) -> bool {
    // Asking for it has the thread call its destructor.
    if IS_CLOSED.get() || CLOSING.try_with(|_| ()).is_err() {
        return false;
    }
    // SAFETY: nothing of another file is called meanwhile but the general allocator.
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

/// Zeroed memory for lane blocks from the general allocator.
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

/// Memory from the general allocator, as it comes.
#[allow(unsafe_code)]
fn alloc_raw(layout: Layout) -> NonNull<u8> {
    debug_assert!(layout.size() > 0);
    // SAFETY: the size is not zero.
    let memory = unsafe { alloc(layout) };
    NonNull::new(memory).unwrap_or_else(|| handle_alloc_error(layout))
}

/// Memory for a lane block whose slots are `stride` apart.
#[cfg_attr(
    any(akt_loom, akt_shuttle),
    allow(dead_code, reason = "blocks of a model are no raw memory")
)]
#[inline]
pub(super) fn block_alloc(stride: usize, size: usize) -> NonNull<u8> {
    if is_pooled() {
        class_alloc(RAW_CLASSES + stride, size, crate::queue::state::BLOCK_ALIGN)
    } else {
        alloc_zeroed(layout(size, crate::queue::state::BLOCK_ALIGN))
    }
}

/// Gives a lane block back.
///
/// # Safety
/// `block` came from [`block_alloc`] with the same stride and size, nobody uses it, and its flags are all 0.
#[cfg_attr(
    any(akt_loom, akt_shuttle),
    allow(dead_code, reason = "blocks of a model are no raw memory")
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

/// [`class_alloc`] for raw memory. A call, unlike for blocks: there is one for each ask, in functions that are better small.
#[inline(never)]
fn raw_class_alloc(class: usize) -> NonNull<u8> {
    class_alloc(class, (class + 1) * RAW_STEP, RAW_STEP)
}

#[inline(never)]
fn raw_class_free(class: usize, object: NonNull<u8>) {
    class_free(class, object);
}

/// Uninitialised memory of `wanted` layout; its size must not be zero.
#[inline]
#[allow(unsafe_code)]
pub(crate) fn raw_alloc(wanted: Layout) -> NonNull<u8> {
    if let Some(class) = raw_class(wanted) {
        return raw_class_alloc(class);
    }
    assert!(
        wanted.size() > 0,
        "invariant: the pool holds no objects without size"
    );
    alloc_raw(wanted)
}

/// Gives memory back.
///
/// # Safety
/// `object` came from [`raw_alloc`] with the same layout, and nobody uses it.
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

//! Asks the processor to load memory that a turn is about to use.
//!
//! A node with many actors finds few of them in its cache. Each lock then waits for its own cache miss, whereas
//! prefetched lines arrive together.
//!
//! # Soundness
//!
//! A prefetch accesses no memory that the program can observe, and does not fault at any address.

const CACHE_LINE: usize = 64;

/// A large value is rarely used whole.
const MAX_BYTES: usize = 8 * CACHE_LINE;

/// Starts to load `value` into the cache.
#[inline]
pub(crate) fn prefetch<T: ?Sized>(value: &T) {
    prefetch_bytes(std::ptr::from_ref(value).cast(), size_of_val(value));
}

/// Like [`prefetch`], for memory that cannot be borrowed.
#[inline]
pub(crate) fn prefetch_bytes(start: *const u8, bytes: usize) {
    let misalignment = start.addr() % CACHE_LINE;
    let first_line = start.wrapping_sub(misalignment);
    for offset in (0..misalignment + bytes.min(MAX_BYTES)).step_by(CACHE_LINE) {
        prefetch_line(first_line.wrapping_add(offset));
    }
}

#[cfg(target_arch = "x86_64")]
#[inline]
#[allow(unsafe_code)]
fn prefetch_line(line: *const u8) {
    use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};

    // SAFETY: each x86-64 processor has SSE, and any address may be prefetched.
    unsafe { _mm_prefetch::<_MM_HINT_T0>(line.cast()) };
}

/// Stable Rust has no such instruction for other processors.
#[cfg(not(target_arch = "x86_64"))]
fn prefetch_line(_: *const u8) {}

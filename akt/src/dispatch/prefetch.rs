//! Asks the processor to load memory that a turn is about to use.
//!
//! A node with many actors finds few of them in its cache. A turn that follows pointers waits for each cache miss in
//! turn, whereas prefetched lines arrive together.
//!
//! # Soundness
//!
//! A prefetch accesses no memory that the program can observe, and does not fault at any address.

const CACHE_LINE: usize = 64;

/// The address of a value, and its size. It does not keep the value alive, and is never dereferenced.
#[derive(Clone, Copy, Default)]
pub(crate) struct Prefetch(u64);

impl Prefetch {
    /// The size is in the top byte, which no address of a program uses, as a count of cache lines.
    const LINES_SHIFT: u32 = u64::BITS - u8::BITS;

    /// A large value is rarely used whole.
    const MAX_LINES: usize = 6;

    #[inline]
    pub(crate) fn of<T: ?Sized>(value: &T) -> Self {
        Self::of_bytes(std::ptr::from_ref(value).addr(), size_of_val(value))
    }

    /// Includes the reference counts, which precede the value.
    #[inline]
    pub(crate) fn of_shared<T: ?Sized>(value: &std::sync::Arc<T>) -> Self {
        const COUNTS: usize = 2 * size_of::<usize>();
        let address = std::sync::Arc::as_ptr(value).addr();
        Self::of_bytes(address.wrapping_sub(COUNTS), size_of_val(&**value) + COUNTS)
    }

    #[inline]
    pub(crate) fn of_bytes(address: usize, bytes: usize) -> Self {
        let lines = (address % CACHE_LINE + bytes).div_ceil(CACHE_LINE);
        let lines = lines.min(Self::MAX_LINES) as u64;
        Self(lines << Self::LINES_SHIFT | (address as u64) << u8::BITS >> u8::BITS)
    }

    /// Starts to load the value into the cache.
    #[inline]
    pub(crate) fn start(self) {
        let address = self.0 << u8::BITS >> u8::BITS;
        for line in 0..self.0 >> Self::LINES_SHIFT {
            load_line(address + line * CACHE_LINE as u64);
        }
    }
}

#[cfg(all(target_arch = "x86_64", not(miri)))]
#[inline]
#[allow(unsafe_code)]
fn load_line(address: u64) {
    use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};

    // SAFETY: each x86-64 processor has SSE, and any address may be prefetched.
    unsafe { _mm_prefetch::<_MM_HINT_T0>(address as *const i8) };
}

/// Stable Rust has no such instruction for other processors.
#[cfg(not(all(target_arch = "x86_64", not(miri))))]
fn load_line(_: u64) {}

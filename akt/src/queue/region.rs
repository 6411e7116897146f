//! Large pieces of memory from the operating system, in pages that are large as well.
//!
//! The first access to each page of fresh memory is a fault, which the system answers by clearing the page. For pages of 4 KB
//! that takes longer than to make the twenty actors that fit in; in a virtual machine, several times as long. Pages of 2 MB
//! cost a sixth of that for the same memory. Most systems give them only to those who ask (`madvise(2)`), and small ones where
//! there are no large ones left. The price is that whoever touches a piece first waits about 0.2 ms, once for 2 MB, instead of
//! 2 µs for each 4 KB.
//!
//! # Soundness
//!
//! What the system maps anonymously is zeroed, and belongs to nobody else. The ends that are given back are pages of the same
//! mapping, which nobody has seen.

use std::ptr::NonNull;

/// Bytes of a piece, and its alignment: a large page.
pub(super) const REGION: usize = 2 << 20;

/// A piece of zeroed memory, for good. None if there is none, or if this system has no such pages.
#[cfg(target_os = "linux")]
#[allow(unsafe_code)]
pub(super) fn region() -> Option<NonNull<u8>> {
    let (access, kind) = (
        libc::PROT_READ | libc::PROT_WRITE,
        libc::MAP_PRIVATE | libc::MAP_ANONYMOUS,
    );
    // Twice as much as is wanted holds an aligned piece, wherever it lies.
    // SAFETY: a new mapping at an address that the system chooses touches no other memory.
    let mapped = unsafe { libc::mmap(std::ptr::null_mut(), 2 * REGION, access, kind, -1, 0) };
    if mapped == libc::MAP_FAILED {
        return None;
    }
    let before = mapped.addr().next_multiple_of(REGION) - mapped.addr();
    let region = mapped.wrapping_byte_add(before);
    let behind = region.wrapping_byte_add(REGION);
    for (end, length) in [(mapped, before), (behind, REGION - before)] {
        if length > 0 {
            // SAFETY: whole pages of this mapping. If it fails they stay mapped, untouched.
            unsafe { libc::munmap(end, length) };
        }
    }
    // SAFETY: pages of this mapping. If it fails they are small.
    unsafe { libc::madvise(region, REGION, libc::MADV_HUGEPAGE) };
    assert!(
        (region.addr() + REGION) >> crate::queue::state::ADDRESS_BITS == 0,
        "user memory above 2^48 is not supported"
    );
    NonNull::new(region.cast())
}

#[cfg(not(target_os = "linux"))]
pub(super) const fn region() -> Option<NonNull<u8>> {
    None
}

#[cfg(all(test, target_os = "linux", not(akt_loom)))]
mod tests {
    use super::{REGION, region};

    #[test]
    #[allow(unsafe_code)]
    fn a_region_is_aligned_and_zeroed() {
        let (one, other) = (region().expect("memory"), region().expect("memory"));
        for piece in [one, other] {
            assert_eq!(piece.addr().get() % REGION, 0);
            // SAFETY: the piece has so many zeroed bytes, and is this test's.
            let bytes = unsafe { std::slice::from_raw_parts_mut(piece.as_ptr(), REGION) };
            assert!(bytes.iter().all(|byte| *byte == 0));
            bytes.fill(1);
        }
        assert!(one.addr().get().abs_diff(other.addr().get()) >= REGION);
    }
}

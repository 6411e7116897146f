//! Memory regions backed by huge pages, and the release of unused pages.
//!
//! The first access to a page faults, and the kernel zeroes it. For a 4 KB page this takes longer
//! than spawning the twenty actors that fit in it, and several times longer in a virtual machine. 2
//! MB pages cost a sixth as much per byte. Most systems provide them only on request
//! (`madvise(2)`), and fall back to small pages. The trade-off is one stall of about 0.2 ms per 2
//! MB instead of 2 µs per 4 KB.
//!
//! # Soundness
//!
//! An anonymous mapping is zeroed and unaliased. The ends that are unmapped belong to the same
//! mapping and have never been handed out.

use std::ops::Range;
use std::ptr::NonNull;

/// The size and alignment of a region: one huge page.
pub(super) const REGION: usize = 2 << 20;

/// Maps a zeroed region that is never unmapped. Returns `None` on failure or on unsupported platforms.
#[cfg(target_os = "linux")]
#[allow(unsafe_code)]
pub(super) fn region() -> Option<NonNull<u8>> {
    let access = libc::PROT_READ | libc::PROT_WRITE;
    let kind = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS;
    // A mapping of twice the size always contains an aligned region.
    // SAFETY: a new mapping at an address that the kernel chooses affects no other memory.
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

/// Returns the whole pages within `addresses` to the operating system. They stay mapped.
///
/// # Safety
/// The caller owns the memory, and does not need its contents.
#[allow(unsafe_code)]
pub(super) unsafe fn release(addresses: Range<usize>) {
    #[cfg(target_os = "linux")]
    {
        // SAFETY: this only reads a constant.
        let page = usize::try_from(unsafe { libc::sysconf(libc::_SC_PAGESIZE) }).unwrap_or(REGION);
        let start = addresses.start.next_multiple_of(page);
        let end = addresses.end / page * page;
        if start < end {
            // The kernel would refill a huge page that is partly in use.
            for edge in [start, end].into_iter().filter(|edge| edge % REGION != 0) {
                let huge = std::ptr::without_provenance_mut(edge / REGION * REGION);
                // SAFETY: this advice does not change the contents of any page.
                unsafe { libc::madvise(huge, REGION, libc::MADV_NOHUGEPAGE) };
            }
            let pages = std::ptr::with_exposed_provenance_mut(start);
            // SAFETY: guaranteed by the caller. If it fails, the pages stay resident.
            unsafe { libc::madvise(pages, end - start, libc::MADV_DONTNEED) };
        }
    }
    #[cfg(not(target_os = "linux"))]
    let _ = addresses;
}

#[cfg(all(test, target_os = "linux", not(akt_loom)))]
mod tests {
    use super::{REGION, region};

    #[test]
    #[allow(unsafe_code)]
    fn a_region_is_aligned_and_zeroed() {
        let one = region().expect("memory");
        let other = region().expect("memory");
        for piece in [one, other] {
            assert_eq!(piece.addr().get() % REGION, 0);
            // SAFETY: the test owns the region, which has `REGION` zeroed bytes.
            let bytes = unsafe { std::slice::from_raw_parts_mut(piece.as_ptr(), REGION) };
            assert!(bytes.iter().all(|byte| *byte == 0));
            bytes.fill(1);
        }
        assert!(one.addr().get().abs_diff(other.addr().get()) >= REGION);
    }

    #[test]
    #[allow(unsafe_code)]
    fn a_partly_released_region_is_not_refilled_as_a_huge_page() {
        let start = region().expect("memory").as_ptr().expose_provenance();
        // SAFETY: the test owns the region.
        unsafe { super::release(start + REGION / 2..start + REGION) };
        let maps = std::fs::read_to_string("/proc/self/smaps").expect("procfs");
        let contains_start = |line: &str| {
            let (from, to) = line.split(' ').next()?.split_once('-')?;
            let address = |text| usize::from_str_radix(text, 16).ok();
            Some((address(from)?..address(to)?).contains(&start))
        };
        let mut lines = maps
            .lines()
            .skip_while(|line| contains_start(line) != Some(true));
        let flags = lines.find(|line| line.starts_with("VmFlags"));
        assert!(!flags.expect("a mapping").contains(" hg"));
    }
}

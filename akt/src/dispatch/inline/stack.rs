//! Measures the remaining stack, so that a handler runs inline only if there is enough.
//!
//! # Soundness
//!
//! The pthread calls query the current thread and write only to local variables. The inline
//! assembly only reads a register.

#[cfg(not(all(target_os = "linux", not(any(akt_shuttle, miri)))))]
pub(in crate::dispatch) use common::left;
#[cfg(all(target_os = "linux", not(any(akt_shuttle, miri))))]
pub(in crate::dispatch) use linux::left;

/// Returns the remaining stack in bytes, unless it is unknown or unlimited.
#[cfg(feature = "saga")]
pub(in crate::dispatch) fn known_left() -> Option<usize> {
    const LARGEST_STACK: usize = 1 << 31;
    Some(left()).filter(|left| *left <= LARGEST_STACK)
}

#[cfg(all(target_os = "linux", not(any(akt_shuttle, miri))))]
mod linux {
    use std::cell::Cell;
    use std::mem::MaybeUninit;
    use std::ptr;

    /// The stack limit to use if the real one is unknown.
    const UNKNOWN: usize = 1;

    thread_local! {
        /// The lowest address of this thread's stack; 0 before it was asked for.
        static LOWEST: Cell<usize> = const { Cell::new(0) };
    }

    /// Returns the remaining stack in bytes, or a very large value if it is unknown.
    #[inline]
    pub(in crate::dispatch) fn left() -> usize {
        let mut lowest = LOWEST.get();
        if lowest == 0 {
            lowest = ask();
            LOWEST.set(lowest);
        }
        pointer().checked_sub(lowest).unwrap_or(usize::MAX)
    }

    /// Reads the stack pointer register. AddressSanitizer can move locals off the stack, so their
    /// addresses are unreliable.
    #[cfg(target_arch = "x86_64")]
    #[inline(always)]
    #[allow(unsafe_code)]
    fn pointer() -> usize {
        let pointer;
        // SAFETY: it reads a register.
        unsafe {
            std::arch::asm!("mov {}, rsp", out(reg) pointer, options(nomem, nostack, preserves_flags));
        }
        pointer
    }

    /// Approximates the stack pointer by the address of a local.
    #[cfg(not(target_arch = "x86_64"))]
    #[inline(always)]
    fn pointer() -> usize {
        let here = 0_u8;
        ptr::from_ref(&here).addr()
    }

    #[cold]
    #[allow(unsafe_code)]
    fn ask() -> usize {
        let mut attributes = MaybeUninit::<libc::pthread_attr_t>::uninit();
        // SAFETY: the call has no preconditions.
        let own = unsafe { libc::pthread_self() };
        // SAFETY: `own` is the current thread, and `attributes` is valid for writes.
        if unsafe { libc::pthread_getattr_np(own, attributes.as_mut_ptr()) } != 0 {
            return UNKNOWN;
        }
        let mut lowest = ptr::null_mut();
        let mut size = 0;
        // SAFETY: the call above has written the attributes.
        let failed =
            unsafe { libc::pthread_attr_getstack(attributes.as_ptr(), &mut lowest, &mut size) };
        // SAFETY: as above, and they are not used again.
        unsafe { libc::pthread_attr_destroy(attributes.as_mut_ptr()) };
        if failed == 0 { lowest.addr() } else { UNKNOWN }
    }
}

#[cfg(not(all(target_os = "linux", not(any(akt_shuttle, miri)))))]
mod common {
    /// The stack limit is unknown on this platform.
    pub(in crate::dispatch) fn left() -> usize {
        usize::MAX
    }
}

#[cfg(all(test, target_os = "linux", not(any(akt_shuttle, akt_loom, miri))))]
mod tests {
    use super::left;
    use crate::dispatch::task;

    #[test]
    fn remaining_stack_is_measured() {
        // Test threads have 2 MB stacks by default.
        let (above, below) = task::spawn_thread("stack", || {
            let above = left();
            let used = std::hint::black_box([1_u8; 100_000]);
            let below = left();
            std::hint::black_box(&used);
            (above, below)
        })
        .unwrap()
        .join()
        .unwrap();
        assert!((100_000..usize::MAX / 2).contains(&above), "{above}");
        assert!(below <= above, "{below} of {above}");
    }
}

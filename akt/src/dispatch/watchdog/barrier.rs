//! Asymmetric memory barriers.
//!
//! When two threads each write a value and then read the other's, both need a barrier for at least
//! one to see the other's write. If one side does this for every message and the other rarely, the
//! rare side can bear the whole cost. On Linux, `membarrier(2)` runs a barrier on every CPU that is
//! executing this process, so the frequent side needs only a compiler fence.
//!
//! If the call is unavailable (an old kernel, another OS or a sandbox), both sides use a full
//! fence.
//!
//! # Soundness
//!
//! The system calls take no pointers and affect only the ordering of memory accesses.

#[cfg(any(not(target_os = "linux"), akt_loom, akt_shuttle, miri))]
pub(in crate::dispatch) use common::{heavy, light, prepare};
#[cfg(all(target_os = "linux", not(any(akt_loom, akt_shuttle, miri))))]
pub(in crate::dispatch) use linux::{heavy, light, prepare};

#[cfg(all(target_os = "linux", not(any(akt_loom, akt_shuttle, miri))))]
mod linux {
    use std::sync::LazyLock;
    use std::sync::atomic::{AtomicBool, Ordering, compiler_fence, fence};

    /// Queries the supported commands.
    const QUERY: libc::c_int = 0;
    /// A barrier on all processors that run a thread of this process.
    const PRIVATE_EXPEDITED: libc::c_int = 1 << 3;
    /// Registers the process for `PRIVATE_EXPEDITED`.
    const REGISTER_PRIVATE_EXPEDITED: libc::c_int = 1 << 4;

    #[allow(unsafe_code)]
    fn membarrier(command: libc::c_int) -> libc::c_long {
        // SAFETY: the call takes no pointers and affects only memory ordering.
        unsafe { libc::syscall(libc::SYS_membarrier, command, 0, 0) }
    }

    static IS_THERE: LazyLock<bool> = LazyLock::new(|| {
        let wanted = libc::c_long::from(PRIVATE_EXPEDITED | REGISTER_PRIVATE_EXPEDITED);
        let there = membarrier(QUERY);
        there >= 0 && there & wanted == wanted && membarrier(REGISTER_PRIVATE_EXPEDITED) == 0
    });

    /// Whether both sides need a full fence. Set before any worker starts, and never cleared.
    static BOTH_PAY: AtomicBool = AtomicBool::new(false);

    /// To be called before the first barrier.
    pub(in crate::dispatch) fn prepare() {
        if !*IS_THERE {
            BOTH_PAY.store(true, Ordering::Relaxed);
        }
    }

    /// Issues the barrier for the rare side. Returns `false` on failure.
    pub(in crate::dispatch) fn heavy() -> bool {
        if BOTH_PAY.load(Ordering::Relaxed) {
            fence(Ordering::SeqCst);
            return true;
        }
        membarrier(PRIVATE_EXPEDITED) == 0
    }

    /// Issues the barrier for the frequent side, normally just a compiler fence.
    #[inline(always)]
    pub(in crate::dispatch) fn light() {
        compiler_fence(Ordering::SeqCst);
        if BOTH_PAY.load(Ordering::Relaxed) {
            fence(Ordering::SeqCst);
        }
    }

    #[cfg(test)]
    mod tests {
        use super::{BOTH_PAY, IS_THERE, Ordering, heavy, prepare};

        #[test]
        fn barrier_works_with_or_without_kernel_support() {
            prepare();
            assert!(heavy());
            assert_ne!(*IS_THERE, BOTH_PAY.load(Ordering::Relaxed));
        }
    }
}

/// The fallback, with a full fence on both sides. Loom supports no other kind.
#[cfg(any(not(target_os = "linux"), akt_loom, akt_shuttle, miri))]
mod common {
    use crate::base::sync::{Ordering, fence};

    pub(in crate::dispatch) const fn prepare() {}

    pub(in crate::dispatch) fn heavy() -> bool {
        fence(Ordering::SeqCst);
        true
    }

    #[inline(always)]
    pub(in crate::dispatch) fn light() {
        fence(Ordering::SeqCst);
    }
}

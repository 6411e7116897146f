//! A pair of memory barriers of which one side pays for both.
//!
//! When each of two threads writes something and then looks at what the other one writes, both need a barrier in between, so
//! that one of them at least sees the other. Where one side does that for every message, and the other one now and then, the
//! rare one can pay: Linux lets it run a barrier on every processor that runs a thread of this process (`membarrier(2)`). What
//! is left to the other side is to keep the compiler from changing the order.
//!
//! Where there is no such call, since the kernel is old, is another one, or a sandbox forbids it, both sides pay.
//!
//! # Soundness
//!
//! The calls take numbers and no pointers, and change nothing that the program could see but the order of its own accesses.

#[cfg(any(not(target_os = "linux"), akt_loom, akt_shuttle))]
pub(in crate::dispatch) use common::{heavy, light, prepare};
#[cfg(all(target_os = "linux", not(any(akt_loom, akt_shuttle))))]
pub(in crate::dispatch) use linux::{heavy, light, prepare};

#[cfg(all(target_os = "linux", not(any(akt_loom, akt_shuttle))))]
mod linux {
    use std::sync::LazyLock;
    use std::sync::atomic::{AtomicBool, Ordering, compiler_fence, fence};

    /// Asks which of the commands there are.
    const QUERY: libc::c_int = 0;
    /// A barrier on all processors that run a thread of this process.
    const PRIVATE_EXPEDITED: libc::c_int = 1 << 3;
    /// Announces that this process will want that.
    const REGISTER_PRIVATE_EXPEDITED: libc::c_int = 1 << 4;

    #[allow(unsafe_code)]
    fn membarrier(command: libc::c_int) -> libc::c_long {
        // SAFETY: see the head of this file.
        unsafe { libc::syscall(libc::SYS_membarrier, command, 0, 0) }
    }

    static IS_THERE: LazyLock<bool> = LazyLock::new(|| {
        let wanted = libc::c_long::from(PRIVATE_EXPEDITED | REGISTER_PRIVATE_EXPEDITED);
        let there = membarrier(QUERY);
        there >= 0 && there & wanted == wanted && membarrier(REGISTER_PRIVATE_EXPEDITED) == 0
    });

    /// Whether both sides pay: said before there is any worker, and never taken back.
    static BOTH_PAY: AtomicBool = AtomicBool::new(false);

    /// To be called before the first barrier.
    pub(in crate::dispatch) fn prepare() {
        if !*IS_THERE {
            BOTH_PAY.store(true, Ordering::Relaxed);
        }
    }

    /// The barrier of the rare side; false if there was none.
    pub(in crate::dispatch) fn heavy() -> bool {
        if BOTH_PAY.load(Ordering::Relaxed) {
            fence(Ordering::SeqCst);
            return true;
        }
        membarrier(PRIVATE_EXPEDITED) == 0
    }

    /// The barrier of the side that pays nothing, most often.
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
        fn there_is_a_barrier_whether_or_not_the_kernel_has_one() {
            prepare();
            assert!(heavy());
            assert_ne!(*IS_THERE, BOTH_PAY.load(Ordering::Relaxed));
        }
    }
}

/// Both sides pay; loom knows no other barriers.
#[cfg(any(not(target_os = "linux"), akt_loom, akt_shuttle))]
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

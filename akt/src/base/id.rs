//! IDs that are unique within the process.

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering};

/// The number of IDs that a thread reserves at once, to avoid contention on the global counter.
pub(crate) const UIDS_IN_A_ROW: u64 = 64;

/// IDs from here on belong to ranges that are large enough never to be exhausted.
const LARGE_RANGES: u64 = 1 << 62;

/// The start of the next unreserved range.
static NEXT_ROW: AtomicU64 = AtomicU64::new(0);

thread_local! {
    /// This thread's next ID. A multiple of the range length means that the range is exhausted.
    static NEXT_UID: Cell<u64> = const { Cell::new(0) };
}

/// Returns a process-wide unique ID for an actor incarnation. IDs increase on each thread.
#[inline]
pub(crate) fn next_uid() -> u64 {
    let mut uid = NEXT_UID.get();
    if uid.is_multiple_of(UIDS_IN_A_ROW) && uid < LARGE_RANGES {
        // 0 is reserved.
        uid = NEXT_ROW.fetch_add(UIDS_IN_A_ROW, Ordering::Relaxed).max(1);
    }
    NEXT_UID.set(uid + 1);
    uid
}

/// Makes the low 40 bits of this thread's next IDs independent of earlier ones and of other
/// threads. Those bits select the lane of remote calls, and so affect their order.
#[cfg(all(feature = "testkit", feature = "cluster"))]
pub(crate) fn restart_uids() {
    static NEXT_RANGE: AtomicU64 = AtomicU64::new(LARGE_RANGES);
    NEXT_UID.set(NEXT_RANGE.fetch_add(1 << 40, Ordering::Relaxed));
}

/// Digits of the largest number in base 36.
pub(crate) const BASE36_MAX: usize = 13;

/// `number` in base 36, the short form in which unnamed actors appear in paths.
pub(crate) fn base36(number: u64) -> String {
    let mut text = String::with_capacity(BASE36_MAX);
    push_base36(&mut text, number);
    text
}

/// Appends [`base36`] of `number`.
pub(crate) fn push_base36(text: &mut String, mut number: u64) {
    const DIGITS: &[u8; 36] = b"0123456789abcdefghijklmnopqrstuvwxyz";
    let mut digits = [b'0'; BASE36_MAX];
    let mut first = BASE36_MAX - 1;
    for (place, written) in digits.iter_mut().enumerate().rev() {
        let digit = usize::try_from(number % 36).unwrap_or_default();
        *written = DIGITS.get(digit).copied().unwrap_or(b'0');
        first = place;
        number /= 36;
        if number == 0 {
            break;
        }
    }
    text.extend(digits.iter().skip(first).map(|&digit| char::from(digit)));
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::{UIDS_IN_A_ROW, base36, next_uid};

    #[test]
    fn uids_are_never_equal_and_grow_on_each_thread() {
        let some = || {
            let uids: Vec<_> = (0..10 * UIDS_IN_A_ROW).map(|_| next_uid()).collect();
            assert!(uids.is_sorted_by(|one, next| one < next));
            uids
        };
        let mut all = thread::scope(|scope| {
            let threads: Vec<_> = (0..4).map(|_| scope.spawn(some)).collect();
            let of_all = threads
                .into_iter()
                .flat_map(|thread| thread.join().unwrap());
            of_all.chain(some()).collect::<Vec<_>>()
        });
        let count = all.len();
        all.sort_unstable();
        all.dedup();
        assert_eq!(all.len(), count);
        assert_ne!(all.first(), Some(&0));
    }

    #[test]
    fn base36_reads_as_expected() {
        assert_eq!(base36(0), "0");
        assert_eq!(base36(35), "z");
        assert_eq!(base36(36), "10");
        assert_eq!(base36(u64::MAX), "3w5e11264sgsf");
    }
}

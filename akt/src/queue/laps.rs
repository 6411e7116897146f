//! Length tracking for very long mailbox queues.
//!
//! The state word numbers blocks modulo 2^16, which gives the queue length unless millions of
//! messages are queued. Producers record every 2^15th linked block here, and the consumer removes
//! the record when it reaches that block. The number of records resolves the wraparound. A shorter
//! queue updates this table about once per million messages.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;

use crate::queue::state::NUMBER_MAX;

/// The number of blocks between records: half the range of block numbers.
pub(super) const LAP: usize = NUMBER_MAX.div_ceil(2);

/// The number of recorded blocks ahead of the consumer, by queue address. Such queues do not move.
static AHEAD: Mutex<BTreeMap<usize, usize>> = Mutex::new(BTreeMap::new());
/// The number of queues in `AHEAD`.
static LONG: AtomicUsize = AtomicUsize::new(0);

/// Records a block that a producer is about to link.
#[cold]
pub(super) fn begin(lane: usize) {
    let mut ahead = AHEAD.lock();
    *ahead.entry(lane).or_default() += 1;
    LONG.store(ahead.len(), Ordering::Relaxed);
}

/// Removes a record when the consumer reaches its block.
#[cold]
pub(super) fn end(lane: usize) {
    let mut ahead = AHEAD.lock();
    if let Some(laps) = ahead.get_mut(&lane) {
        *laps -= 1;
        if *laps == 0 {
            ahead.remove(&lane);
        }
    }
    LONG.store(ahead.len(), Ordering::Relaxed);
}

/// Returns the number of blocks from the consumer to the tail, given that number modulo 2^16.
pub(super) fn distance(lane: usize, apparent: usize) -> usize {
    let laps = match LONG.load(Ordering::Relaxed) {
        0 => 0,
        _ => AHEAD.lock().get(&lane).copied().unwrap_or_default(),
    };
    match laps.checked_sub(1) {
        // The distance is between `passed` and `passed + 2` laps.
        Some(passed) => {
            let least = passed * LAP;
            least + (apparent.wrapping_sub(least) & NUMBER_MAX)
        }
        None if apparent < LAP => apparent,
        // The two positions are read separately, so the consumer can appear to be ahead.
        None => 0,
    }
}

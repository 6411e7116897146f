//! How far ahead the end of a very long lane is.
//!
//! A lane counts its blocks modulo 2^16, since its word has no room for more. That is enough to tell how many messages wait,
//! unless there are millions. So every 2^15th block that a producer links is noted here, and forgotten when the consumer comes to
//! it: with how many of these lie between the two, their distance is known again. Lanes that are not that long come here once in
//! a million messages, and nobody else does.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;

use crate::queue::state::NUMBER_MAX;

/// Blocks from one that is noted to the next: half of what can be counted.
pub(super) const LAP: usize = NUMBER_MAX.div_ceil(2);

/// By the address of a lane, how many of the noted blocks its consumer has before it. Lanes that have some do not move.
static AHEAD: Mutex<BTreeMap<usize, usize>> = Mutex::new(BTreeMap::new());
/// How many lanes are in there.
static LONG: AtomicUsize = AtomicUsize::new(0);

/// A producer is about to link such a block to a lane.
#[cold]
pub(super) fn begin(lane: usize) {
    let mut ahead = AHEAD.lock();
    *ahead.entry(lane).or_default() += 1;
    LONG.store(ahead.len(), Ordering::Relaxed);
}

/// The consumer of a lane comes to such a block.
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

/// How many blocks the end of a lane is ahead of its consumer, if `apparent` is that modulo 2^16.
pub(super) fn distance(lane: usize, apparent: usize) -> usize {
    let laps = match LONG.load(Ordering::Relaxed) {
        0 => 0,
        _ => AHEAD.lock().get(&lane).copied().unwrap_or_default(),
    };
    match laps.checked_sub(1) {
        // It is more than that many laps, and less than two more.
        Some(passed) => {
            let least = passed * LAP;
            least + (apparent.wrapping_sub(least) & NUMBER_MAX)
        }
        None if apparent < LAP => apparent,
        // Whoever reads the two one after the other may find the consumer ahead.
        None => 0,
    }
}

//! The free objects of one size class that all threads share.
//!
//! A depot keeps recently freed objects in batches. [`Depot::trim`] gives up the batches that stayed
//! unused since the previous call. On Linux, their addresses are merged into *runs*, whose pages go
//! back to the operating system and which serve later growth. Releasing pages, and not whole
//! allocations, means that an object in use holds only its own page. Elsewhere, each object is an
//! allocation of its own and is freed.
//!
//! # Soundness
//!
//! The objects in batches and runs are free, and belong to the thread that removes them under the
//! lock. A released page reads as zeros or keeps its contents. Both are valid for a free object,
//! including a queue block, whose flags are all zero. A run can span adjacent allocations, so it
//! stores addresses, and each allocation's provenance is exposed.

use std::alloc::{Layout, dealloc};
use std::ops::Range;
use std::ptr::{NonNull, with_exposed_provenance_mut};

use parking_lot::Mutex;

use super::region::{REGION, region, release};
use crate::base::limits::POOL_RETAINED_BYTES;

/// The number of objects in a transfer.
pub(super) const BATCH: usize = 64;

pub(super) type Batch = [NonNull<u8>; BATCH];

/// A class of at least this size grows by whole regions.
const LARGE: usize = 4 * REGION;

pub(super) struct Depot(Mutex<Stock>);

// SAFETY: see the module docs.
#[allow(unsafe_code)]
unsafe impl Sync for Depot {}

struct Stock {
    /// A stack, so the least recently used are at the start.
    batches: Vec<Batch>,
    /// The smallest number of batches since the last trim.
    unused: usize,
    /// Free objects that are probably not resident.
    runs: Vec<Range<usize>>,
    /// The number of objects in `runs`.
    in_runs: usize,
    /// The bytes allocated so far.
    bytes: usize,
    /// The layout of an object, once the depot has grown.
    layout: Layout,
    releases_pages: bool,
}

impl Depot {
    pub(super) const fn new() -> Self {
        Self::with(cfg!(target_os = "linux"))
    }

    const fn with(releases_pages: bool) -> Self {
        Self(Mutex::new(Stock {
            batches: Vec::new(),
            unused: 0,
            runs: Vec::new(),
            in_runs: 0,
            bytes: 0,
            layout: Layout::new::<u8>(),
            releases_pages,
        }))
    }

    pub(super) fn put(&self, batch: Batch) {
        self.0.lock().batches.push(batch);
    }

    /// Takes recently used objects.
    pub(super) fn take(&self) -> Option<Batch> {
        let mut stock = self.0.lock();
        let batch = stock.batches.pop();
        stock.unused = stock.unused.min(stock.batches.len());
        batch
    }

    /// Returns released or new objects. `layout` is the same for every call.
    pub(super) fn grow(&self, layout: Layout, alloc: fn(Layout) -> NonNull<u8>) -> Batch {
        let mut stock = self.0.lock();
        stock.layout = layout;
        if !stock.releases_pages {
            drop(stock);
            return std::array::from_fn(|_| alloc(layout));
        }
        if stock.in_runs < BATCH {
            let (start, bytes) = match (stock.bytes >= LARGE).then(region).flatten() {
                Some(region) => (region, REGION),
                None => {
                    let Ok(chunk) = Layout::from_size_align(layout.size() * BATCH, layout.align())
                    else {
                        unreachable!("invariant: pooled objects are small")
                    };
                    (alloc(chunk), chunk.size())
                }
            };
            let start = start.as_ptr().expose_provenance();
            let count = bytes / layout.size();
            stock.runs.push(start..start + count * layout.size());
            stock.in_runs += count;
            stock.bytes += bytes;
        }
        stock.cut()
    }

    /// Releases the objects that were not needed since the last call.
    #[allow(unsafe_code)]
    pub(super) fn trim(&self) {
        let mut stock = self.0.lock();
        let layout = stock.layout;
        let size = stock.layout.size();
        let kept = POOL_RETAINED_BYTES / (size * BATCH);
        let surplus = stock.unused.min(stock.batches.len().saturating_sub(kept));
        let batches: Vec<Batch> = stock.batches.drain(..surplus).collect();
        stock.unused = stock.batches.len();
        if batches.is_empty() {
            return;
        }
        stock.batches.shrink_to_fit();
        let objects = batches.into_flattened().into_iter();
        if !stock.releases_pages {
            drop(stock);
            // SAFETY: `grow` allocated each of these free objects with this layout.
            return objects.for_each(|object| unsafe { dealloc(object.as_ptr(), layout) });
        }
        // Earlier runs may complete pages.
        let earlier = std::mem::take(&mut stock.runs);
        stock.in_runs = 0;
        drop(stock);
        let mut runs = Vec::new();
        let mut addresses: Vec<usize> = objects.map(|object| object.addr().get()).collect();
        addresses.sort_unstable();
        merge(
            &mut runs,
            addresses.into_iter().map(|start| start..start + size),
        );
        let mut all = [earlier, std::mem::take(&mut runs)].concat();
        all.sort_unstable_by_key(|run| run.start);
        merge(&mut runs, all.into_iter());
        for run in &runs {
            // SAFETY: the objects are free, and no other thread can take them now.
            unsafe { release(run.clone()) };
        }
        let mut stock = self.0.lock();
        stock.in_runs += runs.iter().map(|run| run.len() / size).sum::<usize>();
        stock.runs.append(&mut runs);
    }
}

impl Stock {
    /// Takes a batch from the runs, which must have enough objects.
    fn cut(&mut self) -> Batch {
        let size = self.layout.size();
        let mut run = 0..0;
        let batch = std::array::from_fn(|_| {
            if run.is_empty() {
                run = self.runs.pop().unwrap_or_default();
            }
            let object = NonNull::new(with_exposed_provenance_mut(run.start));
            run.start += size;
            object.unwrap_or_else(|| unreachable!("invariant: `in_runs` counts the objects"))
        });
        if !run.is_empty() {
            self.runs.push(run);
        }
        self.in_runs -= BATCH;
        batch
    }
}

/// Appends sorted ranges to `runs`, and joins adjacent ones.
fn merge(runs: &mut Vec<Range<usize>>, sorted: impl Iterator<Item = Range<usize>>) {
    for next in sorted {
        match runs.last_mut() {
            Some(last) if last.end == next.start => last.end = next.end,
            _ => runs.push(next),
        }
    }
}

#[cfg(all(test, not(any(akt_loom, akt_shuttle, akt_sanitize))))]
#[allow(unsafe_code)]
mod tests {
    use std::alloc::Layout;
    use std::collections::BTreeSet;

    use super::{BATCH, Batch, Depot, POOL_RETAINED_BYTES};
    use crate::queue::pool::alloc_zeroed;

    #[test]
    fn trimming_spares_objects_in_use_and_hands_out_none_twice() {
        // Objects straddle page boundaries.
        let layout = Layout::from_size_align(1536, 512).unwrap();
        let kept = POOL_RETAINED_BYTES / (layout.size() * BATCH);
        for depot in [Depot::new(), Depot::with(false)] {
            let next = || {
                depot
                    .take()
                    .unwrap_or_else(|| depot.grow(layout, alloc_zeroed))
            };
            let objects: Vec<_> = (0..200).flat_map(|_| next()).collect();
            // SAFETY: the test owns the objects.
            objects
                .iter()
                .for_each(|object| unsafe { object.write_bytes(7, layout.size()) });
            let (used, free): (Vec<_>, Vec<_>) = objects
                .iter()
                .enumerate()
                .partition(|(index, _)| index % 10 == 0);
            for batch in free.as_chunks::<BATCH>().0 {
                depot.put(std::array::from_fn(|index| *batch[index].1));
            }

            depot.trim();
            assert_eq!(depot.0.lock().batches.len(), 180, "they were used recently");
            depot.trim();
            assert_eq!(depot.0.lock().batches.len(), kept);

            let mut seen = BTreeSet::new();
            for (_, object) in used {
                // SAFETY: the test owns the object, and has initialized it.
                let bytes = unsafe { std::slice::from_raw_parts(object.as_ptr(), layout.size()) };
                assert!(bytes.iter().all(|byte| *byte == 7));
                seen.insert(*object);
            }
            let again: Vec<Batch> = (0..200).map(|_| next()).collect();
            assert!(
                again
                    .into_flattened()
                    .into_iter()
                    .all(|object| seen.insert(object))
            );
        }
    }
}

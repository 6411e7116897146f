//! Tracks the buffer being deserialized, so that values can share it instead of copying.

use core::cell::RefCell;

use bytes::Bytes;
use rkyv::util::AlignedVec;

use crate::wire::WIRE_ALIGN;

thread_local! {
    static BODY: RefCell<Option<Bytes>> = const { RefCell::new(None) };
}

/// Restores the previous buffer on drop.
struct Back(Option<Bytes>);

impl Drop for Back {
    fn drop(&mut self) {
        BODY.set(self.0.take());
    }
}

/// Runs `read` with `body` as the buffer that can be [shared](share).
pub(super) fn within<R>(body: &Bytes, read: impl FnOnce() -> R) -> R {
    let _back = Back(BODY.replace(Some(body.clone())));
    read()
}

/// Returns `part` as a slice of the current buffer if possible, or as a copy. Preserves alignment.
pub(super) fn share(part: &[u8]) -> Bytes {
    let shared = BODY.with_borrow(|body| {
        let body = body.as_ref()?;
        let whole = body.as_ptr_range();
        let range = part.as_ptr_range();
        let is_inside = whole.start <= range.start && range.end <= whole.end;
        is_inside.then(|| body.slice_ref(part))
    });
    shared.unwrap_or_else(|| copy(part))
}

/// Copies `part` into a new buffer aligned to [`WIRE_ALIGN`].
pub(super) fn copy(part: &[u8]) -> Bytes {
    let mut copy = AlignedVec::<WIRE_ALIGN>::with_capacity(part.len());
    copy.extend_from_slice(part);
    Bytes::from_owner(copy)
}

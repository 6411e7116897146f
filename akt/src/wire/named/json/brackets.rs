//! Finds where the large arrays and objects of a JSON text end, so that no level scans them again.

use crate::wire::nested_json::outside_strings;

/// A shorter text is scanned instead. It is too short for `serde_json` to refuse its nesting.
const INDEXED_TEXT_BYTES: usize = 256;
/// A shorter array or object is scanned instead, which bounds the size of the index.
const INDEXED_VALUE_BYTES: usize = 64;

#[derive(Default)]
pub(super) struct Brackets {
    /// The address of the text.
    base: usize,
    /// In the order of their offsets.
    spans: Vec<Span>,
    /// The deepest nesting, or 0 for a short text.
    pub(super) depth: usize,
}

struct Span {
    offset: u32,
    length: u32,
}

impl Brackets {
    /// `text` must be valid JSON.
    pub(super) fn of(text: &str) -> Self {
        let mut brackets = Self::default();
        if text.len() < INDEXED_TEXT_BYTES {
            return brackets;
        }
        brackets.base = text.as_ptr().addr();
        let mut open = Vec::new();
        for (offset, byte) in outside_strings(text.as_bytes()) {
            if matches!(byte, b'[' | b'{') {
                open.push(offset);
                brackets.depth = brackets.depth.max(open.len());
            } else if matches!(byte, b']' | b'}')
                && let Some(start) = open.pop()
                && offset - start >= INDEXED_VALUE_BYTES
                && let Ok(length) = u32::try_from(offset + 1 - start)
                && let Ok(offset) = u32::try_from(start)
            {
                brackets.spans.push(Span { offset, length });
            }
        }
        brackets.spans.sort_unstable_by_key(|span| span.offset);
        brackets
    }

    /// Returns the length of the large array or object with which `rest`, a part of the text, begins.
    pub(super) fn length_at(&self, rest: &str) -> Option<usize> {
        if !rest.starts_with(['[', '{']) {
            return None;
        }
        let offset = u32::try_from(rest.as_ptr().addr().checked_sub(self.base)?).ok()?;
        let index = self.spans.binary_search_by_key(&offset, |span| span.offset);
        usize::try_from(self.spans.get(index.ok()?)?.length).ok()
    }
}

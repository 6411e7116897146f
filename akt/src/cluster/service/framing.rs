//! Little-endian integers and length-prefixed fields, for the record streams of cluster services.

use bytes::{Buf, BufMut};

/// Appends a length or count as a `u32`. The services' size limits keep it in range.
pub(crate) fn put_len(out: &mut Vec<u8>, len: usize) {
    out.put_u32_le(u32::try_from(len).unwrap_or(u32::MAX));
}

pub(crate) fn put_bytes(out: &mut Vec<u8>, bytes: impl AsRef<[u8]>) {
    put_len(out, bytes.as_ref().len());
    out.extend_from_slice(bytes.as_ref());
}

/// Reads fields from untrusted input. Each method returns `None` if the input is malformed.
pub(crate) struct Reader<'a>(pub(crate) &'a [u8]);

impl<'a> Reader<'a> {
    pub(crate) fn u8(&mut self) -> Option<u8> {
        self.0.try_get_u8().ok()
    }

    pub(crate) fn u64(&mut self) -> Option<u64> {
        self.0.try_get_u64_le().ok()
    }

    pub(crate) fn u128(&mut self) -> Option<u128> {
        self.0.try_get_u128_le().ok()
    }

    pub(crate) fn len(&mut self) -> Option<usize> {
        self.0.try_get_u32_le().ok()?.try_into().ok()
    }

    pub(crate) fn bytes(&mut self) -> Option<&'a [u8]> {
        let len = self.len()?;
        self.0.split_off(..len)
    }

    pub(crate) fn str(&mut self) -> Option<&'a str> {
        str::from_utf8(self.bytes()?).ok()
    }

    /// Reads a count and that many items. Allocates only for items that are present.
    pub(crate) fn list<T>(&mut self, item: impl Fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        (0..self.len()?).map(|_| item(self)).collect()
    }
}

//! Copies a small state without encoding it, which is the cheapest way to find that a handler has not changed it.
//!
//! Two states with the same copy are equal. The copy is never stored.

/// A larger state is compared by its encoding.
const CAPACITY: usize = 128;

/// The bytes of an actor's stored fields, in the order of their declaration.
#[derive(Debug)]
pub struct PlainFields {
    bytes: [u8; CAPACITY],
    len: usize,
}

impl PlainFields {
    pub(crate) fn new() -> Self {
        Self {
            bytes: [0; CAPACITY],
            len: 0,
        }
    }

    pub(crate) fn as_slice(&self) -> &[u8] {
        self.bytes.get(..self.len).unwrap_or_default()
    }

    /// Returns `false` if the bytes do not fit.
    #[inline]
    fn push(&mut self, bytes: &[u8]) -> bool {
        let Some(place) = self.bytes.get_mut(self.len..self.len + bytes.len()) else {
            return false;
        };
        place.copy_from_slice(bytes);
        self.len += bytes.len();
        true
    }

    #[inline]
    fn push_length(&mut self, length: usize) -> bool {
        u8::try_from(length).is_ok_and(|length| self.push(&[length]))
    }
}

/// A type whose whole value can be copied as bytes. No copy may be a prefix of another value's.
pub(crate) trait Plain {
    /// Returns `false` if the value does not fit.
    fn copy_to(&self, out: &mut PlainFields) -> bool;
}

macro_rules! plain_numbers {
    ($($number:ty),*) => {$(
        impl Plain for $number {
            #[inline]
            fn copy_to(&self, out: &mut PlainFields) -> bool {
                out.push(&self.to_ne_bytes())
            }
        }
    )*};
}

plain_numbers!(
    u8, u16, u32, u64, u128, usize, i8, i16, i32, i64, i128, isize, f32, f64
);

impl Plain for bool {
    #[inline]
    fn copy_to(&self, out: &mut PlainFields) -> bool {
        out.push(&[u8::from(*self)])
    }
}

impl Plain for String {
    #[inline]
    fn copy_to(&self, out: &mut PlainFields) -> bool {
        out.push_length(self.len()) && out.push(self.as_bytes())
    }
}

impl<T: Plain> Plain for Option<T> {
    #[inline]
    fn copy_to(&self, out: &mut PlainFields) -> bool {
        self.is_some().copy_to(out) && self.as_ref().is_none_or(|value| value.copy_to(out))
    }
}

impl<T: Plain> Plain for Vec<T> {
    #[inline]
    fn copy_to(&self, out: &mut PlainFields) -> bool {
        out.push_length(self.len()) && self.iter().all(|item| item.copy_to(out))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn different_values_of_adjacent_fields_have_different_copies() {
        let texts = ["", "\0", "\u{1}", "a", "\u{1}a"].map(String::from);
        let mut lists = vec![None, Some(Vec::new())];
        for first in &texts {
            lists.push(Some(vec![first.clone()]));
            lists.extend(texts.iter().map(|it| Some(vec![first.clone(), it.clone()])));
        }

        let mut copies = BTreeSet::new();
        for first in &lists {
            for second in &lists {
                let mut copy = PlainFields::new();
                assert!(first.copy_to(&mut copy) && second.copy_to(&mut copy));
                assert!(
                    copies.insert(copy.as_slice().to_vec()),
                    "{first:?}, {second:?}"
                );
            }
        }
    }

    #[test]
    fn value_that_does_not_fit_has_no_copy() {
        let fits = |length: usize| "x".repeat(length).copy_to(&mut PlainFields::new());
        assert!(fits(CAPACITY - 1));
        assert!(!fits(CAPACITY));
        assert!(!fits(256));
    }
}

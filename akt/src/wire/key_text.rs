//! The text of a compound key: its fields, joined with `/`.
//!
//! Inside a field, `/` is written as `%2F` and `%` as `%25`, so no two keys have the same text. The fields of a nested
//! key are listed in its place, and so are escaped only once.

use core::fmt::{self, Write};
use core::str::Split;

use super::GrainKey;

/// Writes the fields of a compound key.
#[doc(hidden)]
pub struct KeyFieldsWriter<'a, 'f> {
    out: &'a mut fmt::Formatter<'f>,
    separator: &'static str,
}

impl<'a, 'f> KeyFieldsWriter<'a, 'f> {
    #[must_use]
    pub fn new(out: &'a mut fmt::Formatter<'f>) -> Self {
        Self { out, separator: "" }
    }

    /// # Errors
    /// Fails only if the formatter does.
    pub fn field(&mut self, field: &dyn fmt::Display) -> fmt::Result {
        self.out.write_str(self.separator)?;
        self.separator = "/";
        write!(Escaping(self.out), "{field}")
    }
}

impl fmt::Debug for KeyFieldsWriter<'_, '_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KeyFieldsWriter").finish_non_exhaustive()
    }
}

struct Escaping<'a, 'f>(&'a mut fmt::Formatter<'f>);

impl Write for Escaping<'_, '_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        text.chars().try_for_each(|character| match character {
            '/' => self.0.write_str("%2F"),
            '%' => self.0.write_str("%25"),
            other => self.0.write_char(other),
        })
    }
}

/// Returns the text of the compound key with these fields.
#[cfg(feature = "http")]
pub(crate) fn join_key_fields(fields: &[impl fmt::Display]) -> String {
    let text = fmt::from_fn(|f| {
        let mut out = KeyFieldsWriter::new(f);
        fields.iter().try_for_each(|field| out.field(field))
    });
    text.to_string()
}

/// Reads the fields of a compound key.
#[doc(hidden)]
#[derive(Debug)]
pub struct KeyFields<'a>(Split<'a, char>);

impl KeyFields<'_> {
    /// Returns `None` unless `text` has exactly the fields of a `K`.
    #[must_use]
    pub fn parse<K: GrainKey>(text: &str) -> Option<K> {
        let mut fields = KeyFields(text.split('/'));
        let key = K::parse_fields(&mut fields)?;
        fields.0.next().is_none().then_some(key)
    }

    /// Returns the next field. A `%` that starts neither escape stands for itself.
    pub fn field(&mut self) -> Option<String> {
        let field = self.0.next()?.replace("%2F", "/").replace("%2f", "/");
        // Last, so that a `%` which this yields starts no escape.
        Some(field.replace("%25", "%"))
    }
}

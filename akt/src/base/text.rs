//! Formats users' values for logs and spans.

use std::cell::Cell;
use std::fmt::{self, Debug, Display, Write};

use super::exposure::{self, Exposure};

const PIECE_BYTES: usize = 256;

thread_local! {
    /// This thread is formatting a [`Sanitized`] value.
    static IS_REDACTING: Cell<bool> = const { Cell::new(false) };
}

/// Displays a value with its control characters escaped, and without its redacted fields.
///
/// A subscriber writes a `%` field as it is, so a key or an error could otherwise forge a log line
/// or control a terminal.
pub(crate) struct Sanitized<'a, T: ?Sized>(pub(crate) &'a T);

impl<T: Display + ?Sized> Display for Sanitized<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let _scope = RedactionScope {
            was_redacting: IS_REDACTING.with(|flag| flag.replace(true)),
        };
        write!(Escaper(f), "{}", self.0)
    }
}

/// Restores the flag even if the user's formatting panics.
struct RedactionScope {
    was_redacting: bool,
}

impl Drop for RedactionScope {
    fn drop(&mut self) {
        IS_REDACTING.with(|flag| flag.set(self.was_redacting));
    }
}

struct Escaper<'a>(&'a mut dyn Write);

impl Write for Escaper<'_> {
    /// Writes in pieces, so that a writer with a limit ends the scan of a long text.
    fn write_str(&mut self, mut text: &str) -> fmt::Result {
        while !text.is_empty() {
            let (piece, rest) = text.split_at(text.floor_char_boundary(PIECE_BYTES));
            self.write_piece(piece)?;
            text = rest;
        }
        Ok(())
    }
}

impl Escaper<'_> {
    fn write_piece(&mut self, mut text: &str) -> fmt::Result {
        while let Some((index, found)) = text.match_indices(needs_escape).next() {
            write!(self.0, "{}{}", &text[..index], found.escape_default())?;
            text = &text[index + found.len()..];
        }
        self.0.write_str(text)
    }
}

/// The ranges hold Unicode's line separators and the controls that reorder text.
fn needs_escape(char: char) -> bool {
    char.is_control() || matches!(char, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// A `#[redact]` field in a generated `Debug` impl. It is hidden only while akt formats the value.
pub struct RedactedField<'a>(pub &'a dyn Debug);

impl Debug for RedactedField<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if IS_REDACTING.with(Cell::get) {
            f.write_str("…")
        } else {
            // The protobuf codec formats each value that it writes.
            exposure::note(Exposure::Plain);
            Debug::fmt(self.0, f)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Sanitized;

    #[test]
    fn control_characters_are_escaped_once() {
        let text = Sanitized("é\r\n\u{1b}[2J\u{9b}\u{202e}\"").to_string();
        assert_eq!(text, r#"é\r\n\u{1b}[2J\u{9b}\u{202e}""#);
        assert_eq!(Sanitized(&text).to_string(), text);
    }
}

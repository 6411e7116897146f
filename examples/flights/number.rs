//! Whole numbers as spreadsheets and data frames write them.

use std::ops::RangeInclusive;

/// Thousands separators that are never decimal marks: spaces, no-break spaces and apostrophes.
const SEPARATORS: [char; 6] = [' ', '\u{a0}', '\u{2009}', '\u{202f}', '\'', '’'];

/// What a comma in `1,576` can mean in a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Comma {
    /// It separates thousands.
    Thousands,
    /// It may be a decimal mark. Locales that use one separate fields with semicolons.
    Ambiguous,
}

/// Parses an unsigned integer within `range`.
///
/// Accepts a zero fraction, as in `12.0`, and thousands separators. `1.576` is refused because the
/// point may be a decimal mark, but `1.576,00` is not.
pub(crate) fn parse<T: TryFrom<u32> + PartialOrd>(
    text: &[u8],
    comma: Comma,
    range: RangeInclusive<T>,
) -> Option<T> {
    let value = digits(text).or_else(|| formatted(str::from_utf8(text).ok()?, comma))?;
    T::try_from(value)
        .ok()
        .filter(|value| range.contains(value))
}

/// Parses one to nine digits, which cannot overflow.
pub(crate) fn digits(text: &[u8]) -> Option<u32> {
    if text.is_empty() || text.len() > 9 {
        return None;
    }
    text.iter().try_fold(0, |value, byte| {
        byte.is_ascii_digit()
            .then(|| value * 10 + u32::from(byte - b'0'))
    })
}

fn formatted(text: &str, comma: Comma) -> Option<u32> {
    let without_fraction = |fractions: [&str; 2]| {
        fractions
            .into_iter()
            .find_map(|fraction| text.strip_suffix(fraction))
    };
    // A decimal mark shows that the other of point and comma separates thousands.
    let (whole, mark) = if let Some(whole) = without_fraction([".0", ".00"]) {
        (whole, Some(','))
    } else if let Some(whole) = without_fraction([",0", ",00"]) {
        (whole, Some('.'))
    } else {
        (text, (comma == Comma::Thousands).then_some(','))
    };
    let mut separators = SEPARATORS.into_iter().chain(mark);
    let Some((thousands, rest)) = separators.find_map(|separator| whole.split_once(separator))
    else {
        return digits(whole.as_bytes());
    };
    // No column reaches a million, so there is at most one separator.
    if thousands.len() > 3 || thousands.starts_with('0') || rest.len() != 3 {
        return None;
    }
    Some(digits(thousands.as_bytes())? * 1000 + digits(rest.as_bytes())?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str, comma: Comma) -> Option<u32> {
        parse(text.as_bytes(), comma, 0..=u32::MAX)
    }

    #[test]
    fn unambiguous_forms_are_read_in_any_file() {
        for text in [
            "1576",
            "1576.0",
            "1576,00",
            "1 576",
            "1\u{a0}576",
            "1\u{202f}576,0",
            "1'576",
            "1’576",
            "1,576.00",
            "1.576,0",
        ] {
            assert_eq!(read(text, Comma::Ambiguous), Some(1576), "{text}");
            assert_eq!(read(text, Comma::Thousands), Some(1576), "{text}");
        }
    }

    #[test]
    fn comma_depends_on_the_file() {
        assert_eq!(read("1,576", Comma::Thousands), Some(1576));
        assert_eq!(read("1,576", Comma::Ambiguous), None);
    }

    #[test]
    fn fractions_and_irregular_groups_are_refused() {
        for text in [
            "1.576", "1.000", "1,5", "15,76", "1,5760", "0,576", ",576", "1,", "1576,000",
            "1,576,0", "1.576.0", "1,576.5", "1, 576", ".0",
        ] {
            assert_eq!(read(text, Comma::Thousands), None, "{text}");
        }
    }
}

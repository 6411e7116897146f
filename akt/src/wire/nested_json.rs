//! Reads the JSON of any value that is within the depth limit. `serde_json` alone stops at 127 levels.

use serde::de::{DeserializeOwned, Error};
use serde_json::Deserializer;

use crate::base::limits::JSON_TEXT_DEPTH;

/// Like `serde_json::from_slice`, with the nesting that akt's limits allow.
///
/// # Errors
///
/// Fails if `text` is nested more deeply than that, or is not the JSON of a `T`.
pub fn read_json<T: DeserializeOwned>(text: &[u8]) -> serde_json::Result<T> {
    // Excessive nesting counts as a syntax error, so ordinary input is read only once.
    match serde_json::from_slice(text) {
        Err(error) if error.is_syntax() => {}
        outcome => return outcome,
    }
    if is_deeper_than(JSON_TEXT_DEPTH, text) {
        let reason = format_args!("the JSON is nested too deeply (limit {JSON_TEXT_DEPTH} levels)");
        return Err(Error::custom(reason));
    }
    let mut input = Deserializer::from_slice(text);
    input.disable_recursion_limit();
    let value = T::deserialize(&mut input)?;
    input.end().map(|()| value)
}

/// Returns `true` if arrays and objects are nested more than `limit` levels deep.
pub(crate) fn is_deeper_than(limit: usize, json: &[u8]) -> bool {
    let mut depth = 0_usize;
    json.len() > limit
        && outside_strings(json).any(|(_, byte)| {
            match byte {
                b'[' | b'{' => depth += 1,
                b']' | b'}' => depth = depth.saturating_sub(1),
                _ => {}
            }
            depth > limit
        })
}

/// Returns the bytes of `json` that are not part of a string, with their offsets.
pub(crate) fn outside_strings(json: &[u8]) -> impl Iterator<Item = (usize, u8)> {
    let mut is_in_string = false;
    let mut is_escaped = false;
    json.iter().copied().enumerate().filter(move |&(_, byte)| {
        if is_in_string {
            is_in_string = is_escaped || byte != b'"';
            is_escaped = !is_escaped && byte == b'\\';
            return false;
        }
        is_in_string = byte == b'"';
        !is_in_string
    })
}

//! The JSON of a value, parts of which may already be text.
//!
//! A `Value` would round an integer beyond 64 bits and sort the keys of an object. So the output of a
//! type's own serde code stays text, and so does every array or object around it.

use std::fmt;

use serde_json::Value;

/// No integer with fewer digits exceeds 64 bits.
const LONG_NUMBER_DIGITS: usize = 19;

#[derive(Debug, Clone)]
pub(crate) enum Rendered {
    Value(Value),
    /// Valid JSON on one line.
    Text(String),
}

impl Rendered {
    /// `json` must be valid.
    pub(super) fn text(json: String) -> Self {
        // A line break would end a server-sent event's data. In JSON, it can only be white space.
        if json.contains(['\n', '\r']) {
            return Self::Text(json.replace(['\n', '\r'], " "));
        }
        Self::Text(json)
    }

    pub(super) fn array(items: Vec<Self>) -> Self {
        if items.iter().all(Self::is_value) {
            return Self::Value(items.into_iter().map(Self::into_value).collect());
        }
        let items = Vec::from_iter(items.iter().map(Self::to_string));
        Self::Text(format!("[{}]", items.join(",")))
    }

    pub(crate) fn object<K: Into<String>>(entries: Vec<(K, Self)>) -> Self {
        let is_value = entries.iter().all(|(_, item)| item.is_value());
        let entries = entries.into_iter();
        if is_value {
            let entries = entries.map(|(key, item)| (key, item.into_value()));
            return Self::Value(entries.collect());
        }
        let entries = entries.map(|(key, item)| format!("{}:{item}", Value::String(key.into())));
        Self::Text(format!("{{{}}}", Vec::from_iter(entries).join(",")))
    }

    fn is_value(&self) -> bool {
        matches!(self, Self::Value(_))
    }

    /// Returns the content of a string.
    pub(crate) fn string(&self) -> Option<String> {
        match self {
            Self::Value(value) => value.as_str().map(str::to_owned),
            Self::Text(json) => serde_json::from_str(json).ok(),
        }
    }

    /// This is exact for the operators' form, which has no text.
    pub(super) fn into_value(self) -> Value {
        match self {
            Self::Value(value) => value,
            Self::Text(json) => serde_json::from_str(&json).unwrap_or_default(),
        }
    }
}

impl From<Value> for Rendered {
    fn from(value: Value) -> Self {
        Self::Value(value)
    }
}

impl fmt::Display for Rendered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Value(value) => value.fmt(f),
            Self::Text(json) => f.write_str(json),
        }
    }
}

/// Returns `true` if `json` has an integer that a `Value` would round.
pub(crate) fn has_inexact_integer(json: &[u8]) -> bool {
    let is_inexact = |word: &[u8]| {
        let digits = word.strip_prefix(b"-").unwrap_or(word);
        let is_integer =
            digits.len() >= LONG_NUMBER_DIGITS && digits.iter().all(u8::is_ascii_digit);
        is_integer && serde_json::from_slice::<Value>(word).is_ok_and(|number| number.is_f64())
    };
    json.split(|byte| b"[]{},: \t\r\n".contains(byte))
        .any(is_inexact)
}

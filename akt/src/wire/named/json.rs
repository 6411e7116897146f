//! Converts between the named encoding and JSON, for operators.
//!
//! Rendering needs no types, because the encoding describes itself. Parsing follows the type's
//! description, because JSON does not tell a struct from a map, or a string from a duration. It only
//! chooses the encoding; the type's own reader then checks the value. `docs/operations.md` has the
//! mapping.

use core::fmt::Write;
use core::time::Duration;
use std::time::UNIX_EPOCH;

use serde_json::{Map, Value, json};

use super::inspect::{Composite, Field};
use super::names::{REDACTED, present};
use super::value::{Cursor, write_count};
use super::{DEPTH, METADATA_PREFIX, Tag};
use crate::wire::schema::{Member, Outline, WireType};
use crate::wire::schema_std::{RESULT, RESULTS};

/// The largest magnitude that every JSON reader holds exactly.
const SAFE_INTEGER: u128 = (1 << 53) - 1;

/// RFC 3339 ends with the year 9999.
const LAST_TIMESTAMP: Duration = Duration::from_secs(253_402_300_799);

/// The key that marks a `Some` whose content could be taken for `None`.
const SOME: &str = "Some";

/// Stands for the value of a field that is marked `#[redact]`.
pub(crate) const HIDDEN: &str = "<redacted>";

/// Where a value is rendered.
#[derive(Clone, Copy)]
struct Place {
    depth: usize,
    hides_redacted: bool,
}

/// Renders all fields. Returns `None` if `value` is malformed.
pub(crate) fn render(value: &[u8]) -> Option<Value> {
    let place = Place {
        depth: 0,
        hides_redacted: false,
    };
    render_all(value, place)
}

/// Like [`render`], with [`HIDDEN`] for the redacted fields.
pub(crate) fn render_redacted(value: &[u8]) -> Option<Value> {
    let place = Place {
        depth: 0,
        hides_redacted: true,
    };
    render_all(value, place)
}

fn render_all(value: &[u8], place: Place) -> Option<Value> {
    let mut cursor = Cursor(value);
    render_next(&mut cursor, place).filter(|_| cursor.0.is_empty())
}

fn render_next(input: &mut Cursor<'_>, mut place: Place) -> Option<Value> {
    place.depth = (place.depth <= DEPTH).then_some(place.depth + 1)?;
    let start = input.0;
    Some(match input.tag()? {
        Tag::Nothing | Tag::None => Value::Null,
        Tag::False => false.into(),
        Tag::True => true.into(),
        Tag::Unsigned => match input.unsigned()? {
            number @ ..=SAFE_INTEGER => u64::try_from(number).ok()?.into(),
            number => number.to_string().into(),
        },
        Tag::Signed => match input.signed()? {
            number if number.unsigned_abs() > SAFE_INTEGER => number.to_string().into(),
            number => i64::try_from(number).ok()?.into(),
        },
        Tag::Float => match f64::from_le_bytes(input.array()?) {
            number if number.is_finite() => number.into(),
            number => number.to_string().into(),
        },
        Tag::Text => input.text()?.into(),
        Tag::Character => {
            let number = u32::try_from(input.unsigned()?).ok()?;
            char::from_u32(number)?.to_string().into()
        }
        Tag::Bytes => {
            let bytes = input.sized()?;
            match str::from_utf8(bytes) {
                Ok(text) if !text.contains('\0') => json!({ "utf8": text }),
                _ => json!({ "hex": hex(bytes) }),
            }
        }
        Tag::Duration => humantime::format_duration(input.duration()?)
            .to_string()
            .into(),
        Tag::Moment => match input.duration()? {
            since if since > LAST_TIMESTAMP => since.as_nanos().to_string().into(),
            since => humantime::format_rfc3339(UNIX_EPOCH + since)
                .to_string()
                .into(),
        },
        Tag::Some => match render_next(input, place)? {
            inner if inner.is_null() || only(&inner, SOME).is_some() => json!({ SOME: inner }),
            inner => inner,
        },
        Tag::List => {
            let items = (0..input.count()?).map(|_| render_next(input, place));
            Value::Array(items.collect::<Option<_>>()?)
        }
        Tag::Map => render_map(input, place)?,
        Tag::Structure | Tag::Variant => {
            input.0 = start;
            render_composite(Composite::parse(input.value()?)?, place)?
        }
    })
}

fn render_map(input: &mut Cursor<'_>, place: Place) -> Option<Value> {
    let mut entries = Vec::new();
    for _ in 0..input.count()? {
        entries.push([render_next(input, place)?, render_next(input, place)?]);
    }
    let is_scalar = |[key, _]: &[Value; 2]| key.is_string() || key.is_number();
    if !entries.iter().all(is_scalar) {
        return Some(entries.into_iter().map(Vec::from).collect());
    }
    let entries = entries.into_iter().map(|[key, value]| match key {
        Value::String(key) => (key, value),
        key => (key.to_string(), value),
    });
    Some(entries.collect())
}

fn render_composite(mut composite: Composite<'_>, place: Place) -> Option<Value> {
    let fields = &mut composite.fields;
    fields.retain(|field| !field.names.starts_with(METADATA_PREFIX));
    let names = || fields.iter().map(|field| present(field.names));
    let values = fields.iter().map(|field| {
        if place.hides_redacted && field.names.contains(REDACTED) {
            return Some(HIDDEN.into());
        }
        render_all(field.value, place)
    });
    let mut values: Vec<_> = values.collect::<Option<_>>()?;
    let content = if !is_tuple(names()) {
        names().zip(values).collect()
    } else if values.len() == 1 {
        values.pop()?
    } else {
        Value::Array(values)
    };
    Some(match composite.variant.map(present) {
        None => content,
        Some(variant) if fields.is_empty() => variant.into(),
        Some(variant) => json!({ variant: content }),
    })
}

/// The fields of a tuple struct are named by their positions.
fn is_tuple<'a>(names: impl ExactSizeIterator<Item = &'a str>) -> bool {
    let mut names = names.enumerate();
    names.len() > 0 && names.all(|(index, name)| name.parse() == Ok(index))
}

/// Returns the value of an object that has only this key.
fn only<'a>(value: &'a Value, key: &str) -> Option<&'a Value> {
    let object = value.as_object().filter(|object| object.len() == 1)?;
    object.get(key)
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    bytes.iter().fold(String::new(), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    })
}

pub(crate) fn unhex(text: &str) -> Option<Vec<u8>> {
    let (pairs, []) = text.as_bytes().as_chunks::<2>() else {
        return None;
    };
    let digit = |byte: u8| char::from(byte).to_digit(16);
    let byte = |&[high, low]: &[u8; 2]| u8::try_from(digit(high)? * 16 + digit(low)?).ok();
    pairs.iter().map(byte).collect()
}

/// Encodes a struct that has these fields.
pub(crate) fn parse_struct(
    version: u32,
    fields: &[(&str, WireType)],
    value: &Value,
) -> Result<Vec<u8>, String> {
    let mut out = vec![Tag::Structure as u8];
    out.extend(version.to_le_bytes());
    parse_fields(fields, value, &mut out, 0)?;
    Ok(out)
}

/// Encodes a value of this type.
#[cfg(all(feature = "saga", feature = "admin"))]
pub(crate) fn parse_as(ty: WireType, value: &Value) -> Result<Vec<u8>, String> {
    let mut out = Vec::new();
    parse(ty, value, &mut out, 0)?;
    Ok(out)
}

type Parsed = Result<(), String>;

fn expected(what: &str) -> String {
    format!("expected {what}")
}

fn parse(ty: WireType, value: &Value, out: &mut Vec<u8>, depth: usize) -> Parsed {
    // A recursive newtype, such as `struct List(Option<Box<List>>)`, consumes no JSON.
    if depth > 4 * DEPTH {
        return Err("the value is nested too deeply".to_owned());
    }
    let depth = depth + 1;
    let outline = ty.outline();
    if outline.is_coded {
        return parse_bytes(value, out);
    }
    if outline.is_message {
        return parse_message(&outline, value, out, depth);
    }
    match (outline.name.as_str(), outline.parts.as_slice()) {
        (name, []) => parse_scalar(name, value, out),
        ("" | "box" | "view", [inner]) => parse(*inner, value, out, depth),
        ("option", _) if value.is_null() => {
            out.push(Tag::None as u8);
            Ok(())
        }
        ("option", [inner]) => {
            out.push(Tag::Some as u8);
            parse(*inner, only(value, SOME).unwrap_or(value), out, depth)
        }
        ("result", [ok, error]) => {
            let variants = RESULTS.into_iter().zip([ok, error]);
            let variants = variants.map(|(name, ty)| (name, vec![("0", *ty)]));
            parse_variant(RESULT, &variants.collect::<Vec<_>>(), value, out, depth)
        }
        ("map" | "ordered map", [key, item]) => parse_map([*key, *item], value, out, depth),
        ("tuple", types) => {
            let items = value.as_array().filter(|items| items.len() == types.len());
            let items = items.ok_or_else(|| format!("expected an array of {}", types.len()))?;
            parse_list(types.iter().copied(), items, out, depth)
        }
        (_, [item]) => match value {
            Value::Array(items) => parse_list(core::iter::repeat(*item), items, out, depth),
            _ => parse_bytes(value, out).map_err(|_| expected("an array")),
        },
        (name, _) => Err(format!("a {name} cannot be written as JSON")),
    }
}

fn parse_list(
    types: impl Iterator<Item = WireType>,
    items: &[Value],
    out: &mut Vec<u8>,
    depth: usize,
) -> Parsed {
    out.push(Tag::List as u8);
    write_count(items.len(), out);
    for (index, (item, ty)) in items.iter().zip(types).enumerate() {
        parse(ty, item, out, depth).map_err(|error| format!("[{index}]: {error}"))?;
    }
    Ok(())
}

fn parse_map(types: [WireType; 2], value: &Value, out: &mut Vec<u8>, depth: usize) -> Parsed {
    let [key_type, item_type] = types;
    let entries: Option<Vec<_>> = match value {
        Value::Object(entries) => {
            let entries = entries.iter();
            Some(entries.map(|(key, item)| (json!(key), item)).collect())
        }
        Value::Array(pairs) => pairs
            .iter()
            .map(|pair| match pair.as_array()?.as_slice() {
                [key, item] => Some((key.clone(), item)),
                _ => None,
            })
            .collect(),
        _ => None,
    };
    let entries = entries.ok_or_else(|| expected("an object or an array of pairs"))?;
    out.push(Tag::Map as u8);
    write_count(entries.len(), out);
    for (key, item) in entries {
        parse(key_type, &key, out, depth)
            .and_then(|()| parse(item_type, item, out, depth))
            .map_err(|error| format!("{key}: {error}"))?;
    }
    Ok(())
}

type Fields<'a> = Vec<(&'a str, WireType)>;

fn parse_message(outline: &Outline, value: &Value, out: &mut Vec<u8>, depth: usize) -> Parsed {
    let mut fields = Fields::new();
    let mut variants = Vec::<(&str, Fields<'_>)>::new();
    for member in &outline.members {
        match (member, variants.last_mut()) {
            (Member::Variant(name), _) => variants.push((name, Fields::new())),
            (Member::Field(name, ty), Some((_, fields))) => fields.push((name, *ty)),
            (Member::Field(name, ty), None) => fields.push((name, *ty)),
        }
    }
    let version = outline.version.unwrap_or(1);
    if !variants.is_empty() {
        return parse_variant(version, &variants, value, out, depth);
    }
    out.push(Tag::Structure as u8);
    out.extend(version.to_le_bytes());
    parse_fields(&fields, value, out, depth)
}

fn parse_variant(
    version: u32,
    variants: &[(&str, Fields<'_>)],
    value: &Value,
    out: &mut Vec<u8>,
    depth: usize,
) -> Parsed {
    let no_fields = Value::Object(Map::new());
    let found = variants.iter().find_map(|(name, fields)| {
        let content = only(value, name).or((value == name).then_some(&no_fields))?;
        Some((name, fields, content))
    });
    let Some((name, fields, content)) = found else {
        let names: Vec<_> = variants.iter().map(|(name, _)| *name).collect();
        return Err(format!("expected one of the variants {}", names.join(", ")));
    };
    out.push(Tag::Variant as u8);
    out.extend(version.to_le_bytes());
    out.extend(u16::try_from(name.len()).unwrap_or(u16::MAX).to_le_bytes());
    out.extend(name.as_bytes());
    parse_fields(fields, content, out, depth).map_err(|error| format!("`{name}`: {error}"))
}

fn parse_fields(
    fields: &[(&str, WireType)],
    value: &Value,
    out: &mut Vec<u8>,
    depth: usize,
) -> Parsed {
    let names = || fields.iter().map(|(name, _)| *name);
    let given: Vec<(&str, &Value)> = match value {
        _ if is_tuple(names()) && fields.len() == 1 => names().zip([value]).collect(),
        Value::Array(items) if is_tuple(names()) && items.len() == fields.len() => {
            names().zip(items).collect()
        }
        _ if is_tuple(names()) => return Err(format!("expected an array of {}", fields.len())),
        Value::Object(given) => given.iter().map(|(name, item)| (&**name, item)).collect(),
        _ => return Err(expected("an object")),
    };
    write_count(given.len(), out);
    for (name, item) in given {
        // The reader would skip it, but here it is most likely a typo.
        let Some((_, ty)) = fields.iter().find(|(known, _)| *known == name) else {
            let known = names().collect::<Vec<_>>().join(", ");
            return Err(format!("unknown field `{name}`; the fields are {known}"));
        };
        let mut value = Vec::new();
        parse(*ty, item, &mut value, depth).map_err(|error| format!("`{name}`: {error}"))?;
        let value = &value;
        Field { names: name, value }.write(out);
    }
    Ok(())
}

fn parse_bytes(value: &Value, out: &mut Vec<u8>) -> Parsed {
    let text = |key| only(value, key)?.as_str();
    let bytes = text("utf8").map(Vec::from).or_else(|| unhex(text("hex")?));
    let bytes = bytes.ok_or_else(|| expected(r#"{"utf8": "…"} or {"hex": "…"}"#))?;
    write_sized(Tag::Bytes, &bytes, out);
    Ok(())
}

fn write_sized(tag: Tag, bytes: &[u8], out: &mut Vec<u8>) {
    out.push(tag as u8);
    write_count(bytes.len(), out);
    out.extend(bytes);
}

fn write_digits(tag: Tag, digits: [u8; 16], out: &mut Vec<u8>) {
    out.extend([tag as u8, 16]);
    out.extend(digits);
}

/// Parses a number, which may be quoted because it is large or the key of an object.
fn number<T: core::str::FromStr>(value: &Value, what: &str) -> Result<T, String> {
    let parsed = match value {
        Value::String(text) => text.parse().ok(),
        Value::Number(number) => number.to_string().parse().ok(),
        _ => None,
    };
    parsed.ok_or_else(|| expected(what))
}

fn parse_scalar(name: &str, value: &Value, out: &mut Vec<u8>) -> Parsed {
    let text = value.as_str();
    match name.strip_prefix("nonzero ").unwrap_or(name) {
        "()" | "phantom" if value.is_null() => out.push(Tag::Nothing as u8),
        "()" | "phantom" => return Err(expected("null")),
        "bool" => {
            let is_true = value.as_bool().ok_or_else(|| expected("true or false"))?;
            out.push(if is_true { Tag::True } else { Tag::False } as u8);
        }
        "u8" | "u16" | "u32" | "u64" | "u128" => {
            let number: u128 = number(value, "an integer that is not negative, such as 12")?;
            write_digits(Tag::Unsigned, number.to_le_bytes(), out);
        }
        "i8" | "i16" | "i32" | "i64" | "i128" => {
            let number: i128 = number(value, "an integer, such as -12")?;
            write_digits(Tag::Signed, number.to_le_bytes(), out);
        }
        "f32" | "f64" => {
            let number: f64 = match name {
                "f32" => number::<f32>(value, "a number")?.into(),
                _ => number(value, "a number")?,
            };
            out.push(Tag::Float as u8);
            out.extend(number.to_le_bytes());
        }
        "char" => {
            let char = text.and_then(|text| text.parse::<char>().ok());
            let char = char.ok_or_else(|| expected("a string of one character"))?;
            write_digits(Tag::Character, u128::from(char).to_le_bytes(), out);
        }
        "duration" => {
            let duration = text.and_then(|text| humantime::parse_duration(text).ok());
            let duration = duration.ok_or_else(|| expected(r#"a duration such as "1m 30s""#))?;
            write_digits(Tag::Duration, duration.as_nanos().to_le_bytes(), out);
        }
        "time" => {
            let time = text.and_then(|text| humantime::parse_rfc3339(text).ok());
            let nanos = match time.and_then(|time| time.duration_since(UNIX_EPOCH).ok()) {
                Some(since) => since.as_nanos(),
                None => text
                    .and_then(|text| text.parse().ok())
                    .ok_or_else(|| expected(r#"a time such as "2030-01-31T12:00:00Z""#))?,
            };
            write_digits(Tag::Moment, nanos.to_le_bytes(), out);
        }
        "uuid" => return parse_bytes(value, out),
        // Strings and network addresses.
        _ => {
            let text = text.ok_or_else(|| expected("a string"))?;
            write_sized(Tag::Text, text.as_bytes(), out);
        }
    }
    Ok(())
}

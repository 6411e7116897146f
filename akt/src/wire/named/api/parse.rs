//! Converts the JSON of a request to the named encoding, and names the field that is wrong.

use std::time::{Duration, UNIX_EPOCH};

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value;

use super::render::END_OF_TIME;
use super::shape::{Body, Field, Fields, Integer, Shape, Shapes, Variant};
use super::text::{Entry, Items, Json, Object};
use crate::wire::named::json::unhex;
use crate::wire::named::value::write_count;
use crate::wire::named::{DEPTH, Tag};

/// The largest magnitude that a JavaScript number holds exactly.
pub(crate) const SAFE_INTEGER: u64 = (1 << 53) - 1;
/// The version of a list of arguments.
const ARGUMENTS: u32 = 1;
/// The most characters of a request that an error repeats.
const QUOTED_CHARS: usize = 64;

/// A value that does not fit its type.
#[derive(Debug)]
pub(crate) struct InputError {
    /// The path to the value, such as `order.items[0].count`. It is empty for the whole input.
    pub(crate) field: String,
    pub(crate) reason: String,
}

impl InputError {
    fn new(reason: impl Into<String>) -> Self {
        Self {
            field: String::new(),
            reason: reason.into(),
        }
    }

    fn expected(what: &str) -> Self {
        Self::new(format!("expected {what}"))
    }

    fn in_field(mut self, name: &str) -> Self {
        let name: String = name.chars().take(QUOTED_CHARS).collect();
        let needs_dot = !self.field.is_empty() && !self.field.starts_with('[');
        self.field = format!("{name}{}{}", if needs_dot { "." } else { "" }, self.field);
        self
    }

    fn at_index(self, index: usize) -> Self {
        self.in_field(&format!("[{index}]"))
    }
}

type Parsed = Result<(), InputError>;

impl Shapes {
    /// Encodes a value.
    #[cfg(feature = "saga")]
    pub(crate) fn parse(&self, shape: &Shape, value: Json<'_>) -> Result<Vec<u8>, InputError> {
        let mut parser = Parser::new(self);
        parser.value(shape, value).map(|()| parser.out)
    }

    /// Encodes the arguments of a handler.
    pub(crate) fn parse_arguments(
        &self,
        arguments: &Fields,
        value: Json<'_>,
    ) -> Result<Vec<u8>, InputError> {
        let mut parser = Parser::new(self);
        parser.head(Tag::Structure, ARGUMENTS);
        parser.fields(arguments, value).map(|()| parser.out)
    }
}

struct Parser<'a> {
    shapes: &'a Shapes,
    out: Vec<u8>,
    depth: usize,
}

impl<'a> Parser<'a> {
    fn new(shapes: &'a Shapes) -> Self {
        Self {
            shapes,
            out: Vec::with_capacity(128),
            depth: 0,
        }
    }

    fn value(&mut self, shape: &Shape, value: Json<'_>) -> Parsed {
        // A newtype consumes no JSON, so the limit on the JSON's nesting does not bound this.
        if self.depth > DEPTH {
            return Err(InputError::new("the value is nested too deeply"));
        }
        self.depth += 1;
        match shape {
            Shape::Option(_) if value.is_null() => self.tag(Tag::None),
            Shape::Option(inner) => self.some(inner, value)?,
            Shape::List(item, length) => {
                let items = array(value, *length)?;
                self.list(std::iter::repeat(&**item), items)?;
            }
            Shape::Tuple(parts) => self.list(parts.iter(), array(value, Some(parts.len()))?)?,
            Shape::Map(key, item) => self.map(key, item, value)?,
            Shape::Message(index) => {
                let message = self.shapes.message(*index);
                match &message.body {
                    Body::Struct(fields) => {
                        self.head(Tag::Structure, message.version);
                        self.fields(fields, value)?;
                    }
                    Body::Enum(variants) => self.variant(message.version, variants, value)?,
                }
            }
            Shape::Json => self.sized(Tag::Bytes, value.to_string().as_bytes()),
            scalar => self.scalar(scalar, &value.shallow())?,
        }
        self.depth -= 1;
        Ok(())
    }

    fn scalar(&mut self, shape: &Shape, value: &Value) -> Parsed {
        let text = value.as_str();
        let expected = |what| move || InputError::expected(what);
        match shape {
            Shape::Bool => {
                let is_true = value.as_bool().ok_or_else(expected("true or false"))?;
                self.tag(if is_true { Tag::True } else { Tag::False });
            }
            Shape::Integer(integer) => self.integer(*integer, value)?,
            Shape::F32 | Shape::F64 => {
                let mut number = value.as_f64().ok_or_else(expected("a number"))?;
                #[allow(clippy::cast_possible_truncation, reason = "it rounds to the type")]
                if matches!(shape, Shape::F32) {
                    number = f64::from(number as f32);
                }
                if !number.is_finite() {
                    return Err(InputError::expected("a number that fits 32 bits"));
                }
                self.tag(Tag::Float);
                self.out.extend(number.to_le_bytes());
            }
            Shape::Char => {
                let char = text.and_then(|text| text.parse::<char>().ok());
                let char = char.ok_or_else(expected("a string of one character"))?;
                self.digits(Tag::Character, char.into());
            }
            Shape::Text(_) => {
                self.sized(Tag::Text, text.ok_or_else(expected("a string"))?.as_bytes())
            }
            Shape::Uuid => self.sized(
                Tag::Bytes,
                &text.and_then(uuid).ok_or_else(expected("a UUID"))?,
            ),
            Shape::Duration => {
                let duration = text.and_then(duration);
                let duration = duration.ok_or_else(expected(r#"a duration such as "1.5s""#))?;
                self.digits(Tag::Duration, duration.as_nanos());
            }
            Shape::Time => {
                let example = r#"a time from 1970 to 9999, such as "2030-01-31T12:00:00Z""#;
                let since = text.and_then(time).filter(|since| *since < END_OF_TIME);
                let since = since.ok_or_else(expected(example))?;
                self.digits(Tag::Moment, since.as_nanos());
            }
            Shape::Bytes => {
                let bytes = text.and_then(|text| BASE64_STANDARD.decode(text).ok());
                self.sized(Tag::Bytes, &bytes.ok_or_else(expected("a base64 string"))?);
            }
            _ if value.is_null() => self.tag(Tag::Nothing),
            _ => return Err(InputError::expected("null")),
        }
        Ok(())
    }

    fn integer(&mut self, integer: Integer, value: &Value) -> Parsed {
        let number = match value {
            Value::String(text) if integer.is_wide() => Whole::parse(text),
            Value::Number(number) => Whole::exact(number),
            _ => None,
        };
        self.whole(integer, number)
    }

    fn whole(&mut self, integer: Integer, number: Option<Whole>) -> Parsed {
        match number.filter(|number| number.fits(integer)) {
            Some(number) if number.is_negative => {
                self.digits(Tag::Signed, number.magnitude.wrapping_neg());
            }
            Some(number) => self.digits(Tag::Unsigned, number.magnitude),
            None => {
                let sign = if integer.below > 0 { "-" } else { "" };
                let mut what =
                    format!("an integer from {sign}{} to {}", integer.below, integer.max);
                if integer.is_nonzero {
                    what.push_str(" other than 0");
                }
                if integer.is_wide() {
                    what.push_str(", as a string if it exceeds 53 bits");
                }
                return Err(InputError::expected(&what));
            }
        }
        Ok(())
    }

    fn some(&mut self, inner: &Shape, value: Json<'_>) -> Parsed {
        self.tag(Tag::Some);
        if !self.shapes.is_nullable(inner) {
            return self.value(inner, value);
        }
        match only_entry(value) {
            Some(Entry { name, value }) if name == "Some" => self
                .value(inner, value)
                .map_err(|error| error.in_field("Some")),
            _ => Err(InputError::expected(r#"null or {"Some": …}"#)),
        }
    }

    fn list<'s>(&mut self, shapes: impl Iterator<Item = &'s Shape>, items: Items<'_>) -> Parsed {
        self.tag(Tag::List);
        write_count(items.clone().count(), &mut self.out);
        for (index, (item, shape)) in items.zip(shapes).enumerate() {
            self.value(shape, item)
                .map_err(|error| error.at_index(index))?;
        }
        Ok(())
    }

    fn map(&mut self, key: &Shape, item: &Shape, value: Json<'_>) -> Parsed {
        self.tag(Tag::Map);
        if !self.shapes.is_object_key(key) {
            let pairs = array(value, None)?;
            write_count(pairs.clone().count(), &mut self.out);
            for (index, pair) in pairs.enumerate() {
                let mut entry = || {
                    let mut parts = [key, item].into_iter().zip(array(pair, Some(2))?);
                    parts.try_for_each(|(shape, part)| self.value(shape, part))
                };
                entry().map_err(|error| error.at_index(index))?;
            }
            return Ok(());
        }
        let entries = object(value)?.entries;
        write_count(entries.len(), &mut self.out);
        for Entry { name, value } in entries {
            // A narrow integer is quoted only because it is a key.
            let number = Whole::parse(&name).filter(|_| !self.shapes.is_string(key));
            let number = number.and_then(|_| name.parse::<i64>().ok());
            let given = number.map_or_else(|| Value::from(&*name), Value::from);
            let entry = self
                .value(key, Json::new(&given.to_string()))
                .and_then(|()| self.value(item, value));
            entry.map_err(|error| error.in_field(&name))?;
        }
        Ok(())
    }

    fn variant(&mut self, version: u32, variants: &[Variant], value: Json<'_>) -> Parsed {
        let text = value.string();
        let entry = only_entry(value);
        let found = variants.iter().find_map(|variant| {
            let content = if variant.fields.0.is_empty() {
                (text.as_deref()? == variant.name).then_some(None)?
            } else {
                Some(
                    entry
                        .as_ref()
                        .filter(|entry| entry.name == variant.name)?
                        .value,
                )
            };
            Some((variant, content))
        });
        let Some((variant, content)) = found else {
            let form = |variant: &Variant| match variant.fields.0.len() {
                0 => format!(r#""{}""#, variant.name),
                _ => format!(r#"{{"{}": …}}"#, variant.name),
            };
            let forms: Vec<_> = variants.iter().map(form).collect();
            return Err(InputError::expected(&format!(
                "one of {}",
                forms.join(", ")
            )));
        };
        self.head(Tag::Variant, version);
        self.name(&variant.name);
        let Some(content) = content else {
            write_count(0, &mut self.out);
            return Ok(());
        };
        self.fields(&variant.fields, content)
            .map_err(|error| error.in_field(&variant.name))
    }

    fn fields(&mut self, fields: &Fields, value: Json<'_>) -> Parsed {
        if let Some(only) = fields.newtype() {
            write_count(1, &mut self.out);
            return self.field(only, value);
        }
        if fields.is_tuple() {
            let items = array(value, Some(fields.0.len()))?;
            write_count(fields.0.len(), &mut self.out);
            for (index, (field, item)) in fields.0.iter().zip(items).enumerate() {
                self.field(field, item)
                    .map_err(|error| error.at_index(index))?;
            }
            return Ok(());
        }
        let given = object(value)?;
        let is_known = |name: &str| fields.0.iter().any(|field| field.name == name);
        if let Some(unknown) = given.entries.iter().find(|entry| !is_known(&entry.name)) {
            return Err(InputError::new("unknown field").in_field(&unknown.name));
        }
        // The type's own reader supplies the defaults.
        let is_written = |field: &&Field| !field.has_default || given.get(&field.name).is_some();
        write_count(fields.0.iter().filter(is_written).count(), &mut self.out);
        for field in fields.0.iter().filter(is_written) {
            let written = match given.get(&field.name) {
                Some(value) => self.field(field, value),
                None if field.is_optional() => self.field(field, Json::NULL),
                None => Err(InputError::new("the field is missing")),
            };
            written.map_err(|error| error.in_field(&field.name))?;
        }
        Ok(())
    }

    fn field(&mut self, field: &Field, value: Json<'_>) -> Parsed {
        self.name(&field.name);
        let place = self.out.len();
        write_count(0, &mut self.out);
        let start = self.out.len();
        self.value(&field.shape, value)?;
        let length = u32::try_from(self.out.len() - start).unwrap_or(u32::MAX);
        if let Some(place) = self.out.get_mut(place..start) {
            place.copy_from_slice(&length.to_le_bytes());
        }
        Ok(())
    }

    fn tag(&mut self, tag: Tag) {
        self.out.push(tag as u8);
    }

    fn head(&mut self, tag: Tag, version: u32) {
        self.tag(tag);
        self.out.extend(version.to_le_bytes());
    }

    fn name(&mut self, name: &str) {
        let length = u16::try_from(name.len()).unwrap_or(u16::MAX);
        self.out.extend(length.to_le_bytes());
        self.out.extend(name.as_bytes());
    }

    fn sized(&mut self, tag: Tag, bytes: &[u8]) {
        self.tag(tag);
        write_count(bytes.len(), &mut self.out);
        self.out.extend(bytes);
    }

    /// Writes as few bytes as the number needs. A negative one is in two's complement.
    fn digits(&mut self, tag: Tag, number: u128) {
        let bits = match tag {
            Tag::Signed => u128::BITS - number.leading_ones() + 1,
            _ => u128::BITS - number.leading_zeros(),
        };
        let length = u8::try_from(bits.div_ceil(8).min(16)).unwrap_or(16);
        self.out.extend([tag as u8, length]);
        self.out
            .extend(number.to_le_bytes().into_iter().take(length.into()));
    }
}

/// An integer of any type.
#[derive(Clone, Copy)]
struct Whole {
    is_negative: bool,
    magnitude: u128,
}

impl Whole {
    /// Accepts only the canonical form, without `+` or leading zeros.
    fn parse(text: &str) -> Option<Self> {
        let digits = text.strip_prefix('-');
        let is_negative = digits.is_some();
        let digits = digits.unwrap_or(text);
        let is_canonical = text == "0" || digits.starts_with(|first| matches!(first, '1'..='9'));
        let magnitude = digits.parse().ok().filter(|_| is_canonical)?;
        Some(Self {
            is_negative,
            magnitude,
        })
    }

    /// Refuses a number beyond 53 bits, which its sender or a proxy may already have rounded.
    #[allow(
        clippy::cast_possible_truncation,
        reason = "the range is checked first"
    )]
    fn exact(number: &serde_json::Number) -> Option<Self> {
        let number = number.as_f64()?;
        let is_exact = number.fract() == 0.0 && number.abs() <= SAFE_INTEGER as f64;
        is_exact.then(|| Self {
            is_negative: number < 0.0,
            magnitude: number.abs() as u128,
        })
    }

    fn fits(self, integer: Integer) -> bool {
        let limit = if self.is_negative {
            integer.below
        } else {
            integer.max
        };
        self.magnitude <= limit && (self.magnitude > 0 || !integer.is_nonzero)
    }
}

fn array(value: Json<'_>, length: Option<usize>) -> Result<Items<'_>, InputError> {
    match (value.array(), length) {
        (Some(items), _) if length.is_none_or(|length| items.clone().count() == length) => {
            Ok(items)
        }
        (_, Some(length)) => Err(InputError::expected(&format!("an array of {length}"))),
        (_, None) => Err(InputError::expected("an array")),
    }
}

fn object(value: Json<'_>) -> Result<Object<'_>, InputError> {
    value
        .object()
        .ok_or_else(|| InputError::expected("an object"))
}

fn only_entry(value: Json<'_>) -> Option<Entry<'_>> {
    let mut entries = value.object()?.entries;
    entries.pop().filter(|_| entries.is_empty())
}

fn uuid(text: &str) -> Option<Vec<u8>> {
    let is_hyphenated = text.split('-').map(str::len).eq([8, 4, 4, 4, 12]);
    unhex(&text.replace('-', "")).filter(|_| is_hyphenated)
}

fn decimal(text: &str, max_digits: usize) -> Option<u64> {
    let is_plain = text.len() <= max_digits && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|_| is_plain)
}

/// Parses seconds with up to nine decimals, such as `1.5s`.
fn duration(text: &str) -> Option<Duration> {
    let text = text.strip_suffix('s')?;
    let (seconds, fraction) = text.split_once('.').unwrap_or((text, "0"));
    decimal(fraction, 9)?;
    let nanos = format!("{fraction:0<9}").parse().ok()?;
    Some(Duration::new(decimal(seconds, 20)?, nanos))
}

/// Parses an RFC 3339 time with any offset, as the time since the Unix epoch.
fn time(text: &str) -> Option<Duration> {
    let text = text.to_ascii_uppercase();
    let since_epoch = |utc: &str| {
        humantime::parse_rfc3339(utc)
            .ok()?
            .duration_since(UNIX_EPOCH)
            .ok()
    };
    if text.ends_with('Z') {
        return since_epoch(&text);
    }
    let (local, offset) = text.split_at_checked(text.len().checked_sub("+00:00".len())?)?;
    let (sign, offset) = offset.split_at_checked(1)?;
    let (hours, minutes) = offset.split_once(':')?;
    let hours = decimal(hours, 2).filter(|hours| *hours < 24)?;
    let minutes = decimal(minutes, 2).filter(|minutes| *minutes < 60)?;
    let offset = Duration::from_secs((hours * 60 + minutes) * 60);
    let local = since_epoch(&format!("{local}Z"))?;
    match sign {
        "+" => local.checked_sub(offset),
        "-" => local.checked_add(offset),
        _ => None,
    }
}

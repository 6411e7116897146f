//! Converts JSON to the named encoding, and names the field that is wrong.

use std::fmt::Display;
use std::str::FromStr;
use std::time::{Duration, UNIX_EPOCH};
use std::{panic, thread};

#[cfg(feature = "http")]
use base64::prelude::{BASE64_STANDARD, Engine};
use serde::de::IgnoredAny;
use serde_json::Value;

use super::brackets::Brackets;
use super::shape::{Body, Field, Fields, Integer, Names, Shape, Shapes, Variant};
use super::text::{Entry, Items, Json, Object};
use super::{Direction, END_OF_TIME, Form, HEX, SAFE_INTEGER, SOME, UTF8};
use crate::base::limits::{JSON_CODEC_DEPTH, WIRE_DEPTH};
use crate::wire::SerdeError;
use crate::wire::named::Tag;
use crate::wire::named::value::write_count;
use crate::wire::nested_json::is_deeper_than;

/// The version of a list of arguments.
const ARGUMENTS: u32 = 1;
/// The most characters of a request that an error repeats.
const QUOTED_CHARS: usize = 64;
/// The most characters of a `Deserialize` impl's error that a client gets.
const SERDE_ERROR_CHARS: usize = 512;
/// The stack for JSON that is deeper than `serde_json` would read. The frames of a derived `Deserialize`
/// impl grow with its type.
const DEEP_STACK_BYTES: usize = 64 << 20;

/// A value that does not fit its type.
#[derive(Debug)]
pub(crate) struct InputError {
    /// The path to the value, such as `order.items[0].count`. It is empty for the whole input,
    /// and in the operators' form, whose reason starts with the path.
    pub(crate) field: String,
    pub(crate) reason: String,
    pub(crate) is_too_deep: bool,
}

impl InputError {
    fn new(reason: impl Into<String>) -> Self {
        Self {
            field: String::new(),
            reason: reason.into(),
            is_too_deep: false,
        }
    }

    fn too_deep(limit: usize) -> Self {
        let reason = format!("the value is nested too deeply (limit {limit} levels)");
        Self {
            is_too_deep: true,
            ..Self::new(reason)
        }
    }

    fn expected(what: &str) -> Self {
        Self::new(format!("expected {what}"))
    }

    fn after(self, place: impl Display) -> Self {
        Self::new(format!("{place}: {}", self.reason))
    }

    fn in_field(mut self, form: Form, name: &str) -> Self {
        if form == Form::Operator {
            return self.after(format_args!("`{name}`"));
        }
        let name: String = name.chars().take(QUOTED_CHARS).collect();
        let needs_dot = !self.field.is_empty() && !self.field.starts_with('[');
        self.field = format!("{name}{}{}", if needs_dot { "." } else { "" }, self.field);
        self
    }

    fn at_index(self, form: Form, index: usize) -> Self {
        let place = format!("[{index}]");
        match form {
            Form::Http => self.in_field(form, &place),
            Form::Operator => self.after(place),
        }
    }
}

impl From<SerdeError> for InputError {
    fn from(error: SerdeError) -> Self {
        // Both can quote the request.
        let shorten = |text: String| text.chars().take(SERDE_ERROR_CHARS).collect();
        Self {
            field: shorten(error.path),
            reason: shorten(error.message),
            is_too_deep: error.is_too_deep,
        }
    }
}

type Parsed = Result<(), InputError>;

impl Shapes {
    /// Encodes a value.
    pub(crate) fn parse(&self, shape: &Shape, value: Json<'_>) -> Result<Vec<u8>, InputError> {
        self.encode(value, &|parser, value| parser.value(shape, value))
    }

    /// Encodes the arguments of a handler.
    pub(crate) fn parse_arguments(
        &self,
        arguments: &Fields,
        value: Json<'_>,
    ) -> Result<Vec<u8>, InputError> {
        self.encode(value, &|parser, value| {
            parser.head(Tag::Structure, ARGUMENTS);
            parser.fields(arguments, value)
        })
    }

    fn encode(
        &self,
        value: Json<'_>,
        write: &(dyn Fn(&mut Parser<'_>, Json<'_>) -> Parsed + Sync),
    ) -> Result<Vec<u8>, InputError> {
        let brackets = Brackets::of(value.text());
        let encode = || {
            let mut parser = Parser::new(self);
            write(&mut parser, value.with_brackets(&brackets)).map(|()| parser.out)
        };
        if brackets.depth <= JSON_CODEC_DEPTH {
            return encode();
        }
        thread::scope(|scope| {
            let builder = thread::Builder::new().stack_size(DEEP_STACK_BYTES);
            let Ok(thread) = builder.spawn_scoped(scope, encode) else {
                return Err(InputError::too_deep(JSON_CODEC_DEPTH));
            };
            let joined = thread.join();
            joined.unwrap_or_else(|payload| panic::resume_unwind(payload))
        })
    }
}

struct Parser<'a> {
    shapes: &'a Shapes,
    form: Form,
    out: Vec<u8>,
    depth: usize,
}

impl<'a> Parser<'a> {
    fn new(shapes: &'a Shapes) -> Self {
        Self {
            shapes,
            form: shapes.form,
            out: Vec::with_capacity(128),
            depth: 0,
        }
    }

    fn value(&mut self, shape: &Shape, value: Json<'_>) -> Parsed {
        // A newtype consumes no JSON, so the limit on the JSON's nesting does not bound this.
        // Operators write whole states, whose own level does not count.
        let is_http = self.form == Form::Http;
        if self.depth > WIRE_DEPTH + usize::from(!is_http) {
            return Err(InputError::too_deep(WIRE_DEPTH));
        }
        self.depth += 1;
        match shape {
            Shape::Option(_) if value.is_null() => self.tag(Tag::None),
            Shape::Option(inner) => self.some(inner, value)?,
            Shape::List(..) if !is_http && let Ok(bytes) = marked_bytes(value) => {
                self.sized(Tag::Bytes, &bytes);
            }
            Shape::List(item, length) => {
                let items = array(value, length.filter(|_| is_http))?;
                self.list(std::iter::repeat(&**item), items)?;
            }
            Shape::Tuple(parts) => self.list(parts.iter(), array(value, Some(parts.len()))?)?,
            Shape::Map(key, item) => self.map(key, item, value)?,
            Shape::Message(_) if let Some(read) = self.shapes.serde_code(shape).read => {
                self.out.extend(read(value.text())?.as_slice());
            }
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
            Shape::Bytes if !is_http => self.sized(Tag::Bytes, &marked_bytes(value)?),
            Shape::Uuid | Shape::Json if !is_http && looks_like_bytes(value) => {
                self.sized(Tag::Bytes, &marked_bytes(value)?);
            }
            Shape::Json if is_deeper_than(JSON_CODEC_DEPTH, value.text().as_bytes()) => {
                return Err(InputError::too_deep(JSON_CODEC_DEPTH));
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
                let number = float(self.form, shape, value)?;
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
            Shape::Duration if self.form == Form::Operator => {
                let duration = text.and_then(|text| humantime::parse_duration(text).ok());
                let duration = duration.ok_or_else(expected(r#"a duration such as "1m 30s""#))?;
                self.digits(Tag::Duration, duration.as_nanos());
            }
            Shape::Duration => {
                let duration = text.and_then(duration);
                let duration = duration.ok_or_else(expected(r#"a duration such as "1.5s""#))?;
                self.digits(Tag::Duration, duration.as_nanos());
            }
            Shape::Time if self.form == Form::Operator => {
                let example = r#"a time such as "2030-01-31T12:00:00Z""#;
                let since = text.and_then(|text| utc_time(text).or_else(|| time(text)));
                let nanos = since.map(|since| since.as_nanos());
                let nanos = nanos.or_else(|| text?.parse().ok());
                self.digits(Tag::Moment, nanos.ok_or_else(expected(example))?);
            }
            Shape::Time => {
                let example = r#"a time from 1970 to 9999, such as "2030-01-31T12:00:00Z""#;
                let since = text.and_then(time).filter(|since| *since < END_OF_TIME);
                let since = since.ok_or_else(expected(example))?;
                self.digits(Tag::Moment, since.as_nanos());
            }
            #[cfg(feature = "http")]
            Shape::Bytes => {
                let bytes = text.and_then(|text| BASE64_STANDARD.decode(text).ok());
                self.sized(Tag::Bytes, &bytes.ok_or_else(expected("a base64 string"))?);
            }
            Shape::Opaque => return Err(InputError::new("this type cannot be written as JSON")),
            _ if value.is_null() => self.tag(Tag::Nothing),
            _ => return Err(InputError::expected("null")),
        }
        Ok(())
    }

    fn integer(&mut self, integer: Integer, value: &Value) -> Parsed {
        let number = match self.form {
            Form::Http => Whole::in_range(integer, value)?,
            Form::Operator => Whole::of_any_width(integer, value)?,
        };
        if number.is_negative {
            self.digits(Tag::Signed, number.magnitude.wrapping_neg());
        } else {
            self.digits(Tag::Unsigned, number.magnitude);
        }
        Ok(())
    }

    fn some(&mut self, inner: &Shape, value: Json<'_>) -> Parsed {
        self.tag(Tag::Some);
        if self.form == Form::Operator {
            return self.value(inner, only(value, SOME).unwrap_or(value));
        }
        if !self.shapes.is_nullable(inner) {
            return self.value(inner, value);
        }
        let Some(value) = only(value, SOME) else {
            if matches!(self.shapes.resolve(inner), Shape::Json) {
                return self.value(inner, value);
            }
            return Err(InputError::expected(r#"null or {"Some": …}"#));
        };
        self.value(inner, value)
            .map_err(|error| error.in_field(self.form, SOME))
    }

    fn list<'s>(&mut self, shapes: impl Iterator<Item = &'s Shape>, items: Items<'_>) -> Parsed {
        self.tag(Tag::List);
        write_count(items.clone().count(), &mut self.out);
        for (index, (item, shape)) in items.zip(shapes).enumerate() {
            self.value(shape, item)
                .map_err(|error| error.at_index(self.form, index))?;
        }
        Ok(())
    }

    fn map(&mut self, key: &Shape, item: &Shape, value: Json<'_>) -> Parsed {
        self.tag(Tag::Map);
        let is_pair = |pair: Json<'_>| array(pair, Some(2)).is_ok();
        match self.form {
            Form::Http if self.shapes.is_object_key(key) => self.entries(key, item, object(value)?),
            Form::Http => self.pairs(key, item, array(value, None)?),
            Form::Operator => match (value.object(), value.array()) {
                (Some(given), _) => self.entries(key, item, given),
                (_, Some(pairs)) if pairs.clone().all(is_pair) => self.pairs(key, item, pairs),
                _ => Err(InputError::expected("an object or an array of pairs")),
            },
        }
    }

    fn pairs(&mut self, key: &Shape, item: &Shape, pairs: Items<'_>) -> Parsed {
        write_count(pairs.clone().count(), &mut self.out);
        for (index, pair) in pairs.enumerate() {
            let mut given =
                array(pair, Some(2)).map_err(|error| error.at_index(self.form, index))?;
            let mut parts = [key, item].into_iter().zip(given.clone());
            let entry = parts.try_for_each(|(shape, part)| self.value(shape, part));
            entry.map_err(|error| match self.form {
                Form::Http => error.at_index(self.form, index),
                Form::Operator => error.after(given.next().unwrap_or(pair)),
            })?;
        }
        Ok(())
    }

    fn entries(&mut self, key: &Shape, item: &Shape, object: Object<'_>) -> Parsed {
        // A narrow integer is quoted only because it is a key. Operators may quote any number.
        let is_number = self.form == Form::Http && !self.shapes.is_string(key);
        write_count(object.entries.len(), &mut self.out);
        for Entry { name, value } in object.entries {
            let number = Whole::parse(&name).filter(|_| is_number);
            let number = number.and_then(|_| name.parse::<i64>().ok());
            let given = number.map_or_else(|| Value::from(&*name), Value::from);
            let json = if self.shapes.follows_serde(key, Direction::Input) {
                self.serde_key(key, &name)
            } else {
                given.to_string()
            };
            let entry = self
                .value(key, Json::new(&json))
                .and_then(|()| self.value(item, value));
            entry.map_err(|error| match self.form {
                Form::Http => error.in_field(self.form, &name),
                Form::Operator => error.after(given),
            })?;
        }
        Ok(())
    }

    /// Returns the JSON of a key that serde reads. An object quotes it, even if serde expects a number.
    fn serde_key(&self, key: &Shape, name: &str) -> String {
        let quoted = Value::from(name).to_string();
        // A key is a string in the request, so nothing else has bounded its nesting.
        let is_json = serde_json::from_str::<IgnoredAny>(name).is_ok()
            && !is_deeper_than(JSON_CODEC_DEPTH, name.as_bytes());
        if is_json && self.shapes.parse(key, Json::new(&quoted)).is_err() {
            return name.to_owned();
        }
        quoted
    }

    fn variant(&mut self, version: u32, variants: &[Variant], value: Json<'_>) -> Parsed {
        let form = self.form;
        let bare = value.string().map(|name| Entry {
            name,
            value: Json::new("{}"),
        });
        let is_bare = bare.is_some();
        let unknown = || unknown_variant(form, variants);
        let given = bare.or_else(|| only_entry(value)).ok_or_else(unknown)?;
        let variant = variants
            .iter()
            .find(|variant| variant.names.contains(&given.name))
            .filter(|variant| form == Form::Operator || variant.fields.0.is_empty() == is_bare)
            .ok_or_else(unknown)?;
        self.head(Tag::Variant, version);
        self.name(&variant.names);
        self.fields(&variant.fields, given.value)
            .map_err(|error| error.in_field(form, &variant.name))
    }

    fn fields(&mut self, fields: &Fields, value: Json<'_>) -> Parsed {
        if let Some(only) = fields.newtype() {
            write_count(1, &mut self.out);
            return self.field(only, value).map_err(|error| match self.form {
                Form::Http => error,
                Form::Operator => error.in_field(self.form, &only.name),
            });
        }
        if !fields.is_tuple() {
            return self.named_fields(fields, &object(value)?);
        }
        let items = array(value, Some(fields.0.len()))?;
        write_count(fields.0.len(), &mut self.out);
        for (index, (field, item)) in fields.0.iter().zip(items).enumerate() {
            self.field(field, item).map_err(|error| match self.form {
                Form::Http => error.at_index(self.form, index),
                Form::Operator => error.in_field(self.form, &field.name),
            })?;
        }
        Ok(())
    }

    fn named_fields(&mut self, fields: &Fields, given: &Object<'_>) -> Parsed {
        let form = self.form;
        // The reader would skip an unknown field, but here it is most likely a typo.
        let is_known = |name: &str| fields.0.iter().any(|field| field.names.contains(name));
        if let Some(unknown) = given.entries.iter().find(|entry| !is_known(&entry.name)) {
            return Err(unknown_field(form, &unknown.name, fields));
        }
        // The type's own reader supplies the defaults.
        let is_written = |field: &&Field| {
            (form == Form::Http && !field.has_default) || given.values_of(field).next().is_some()
        };
        write_count(fields.0.iter().filter(is_written).count(), &mut self.out);
        for field in fields.0.iter().filter(is_written) {
            let mut values = given.values_of(field);
            let written = match values.next() {
                Some(_) if values.next().is_some() => {
                    Err(InputError::new("the field is given under two of its names"))
                }
                Some(value) => self.field(field, value),
                None if field.is_optional() => self.field(field, Json::NULL),
                None => Err(InputError::new("the field is missing")),
            };
            written.map_err(|error| error.in_field(form, &field.name))?;
        }
        Ok(())
    }

    fn field(&mut self, field: &Field, value: Json<'_>) -> Parsed {
        self.name(&field.names);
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

    /// Includes the former names, because a node that runs an earlier version of the type may read these bytes.
    fn name(&mut self, Names(names): &Names) {
        let length = u16::try_from(names.len()).unwrap_or(u16::MAX);
        self.out.extend(length.to_le_bytes());
        self.out.extend(names.as_bytes());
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
    fn in_range(integer: Integer, value: &Value) -> Result<Self, InputError> {
        let number = match value {
            Value::String(text) if integer.is_wide() => Self::parse(text),
            Value::Number(number) => Self::exact(number),
            _ => None,
        };
        number.filter(|number| number.fits(integer)).ok_or_else(|| {
            let sign = if integer.below > 0 { "-" } else { "" };
            let mut what = format!("an integer from {sign}{} to {}", integer.below, integer.max);
            if integer.is_nonzero {
                what.push_str(" other than 0");
            }
            if integer.is_wide() {
                what.push_str(", as a string if it exceeds 53 bits");
            }
            InputError::expected(&what)
        })
    }

    /// Checks only the sign.
    fn of_any_width(integer: Integer, value: &Value) -> Result<Self, InputError> {
        if integer.below == 0 {
            return Ok(Self {
                is_negative: false,
                magnitude: number(value, "an integer that is not negative, such as 12")?,
            });
        }
        let signed: i128 = number(value, "an integer, such as -12")?;
        Ok(Self {
            is_negative: signed < 0,
            magnitude: signed.unsigned_abs(),
        })
    }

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

fn unknown_variant(form: Form, variants: &[Variant]) -> InputError {
    let spell = |variant: &Variant| match form {
        Form::Http if variant.fields.0.is_empty() => format!(r#""{}""#, variant.name),
        Form::Http => format!(r#"{{"{}": …}}"#, variant.name),
        Form::Operator => variant.name.clone(),
    };
    let known = Vec::from_iter(variants.iter().map(spell)).join(", ");
    InputError::new(match form {
        Form::Http => format!("expected one of {known}"),
        Form::Operator => format!("expected one of the variants {known}"),
    })
}

fn unknown_field(form: Form, name: &str, fields: &Fields) -> InputError {
    if form == Form::Http {
        return InputError::new("unknown field").in_field(form, name);
    }
    let known = Vec::from_iter(fields.0.iter().map(|field| field.name.as_str())).join(", ");
    InputError::new(format!("unknown field `{name}`; the fields are {known}"))
}

/// Parses a number, which may be quoted because it is large or the key of an object.
fn number<T: FromStr>(value: &Value, what: &str) -> Result<T, InputError> {
    let parsed = match value {
        Value::String(text) => text.parse().ok(),
        Value::Number(number) => number.to_string().parse().ok(),
        _ => None,
    };
    parsed.ok_or_else(|| InputError::expected(what))
}

#[allow(clippy::cast_possible_truncation, reason = "it rounds to the type")]
fn float(form: Form, shape: &Shape, value: &Value) -> Result<f64, InputError> {
    let rounded = match (form, shape, value.as_f64()) {
        (Form::Operator, Shape::F32, _) => return number::<f32>(value, "a number").map(f64::from),
        (Form::Operator, ..) => return number(value, "a number"),
        (Form::Http, _, None) => return Err(InputError::expected("a number")),
        (Form::Http, Shape::F32, Some(given)) => f64::from(given as f32),
        (Form::Http, _, Some(given)) => given,
    };
    if !rounded.is_finite() {
        return Err(InputError::expected("a number that fits 32 bits"));
    }
    Ok(rounded)
}

fn looks_like_bytes(value: Json<'_>) -> bool {
    only_entry(value).is_some_and(|entry| matches!(&*entry.name, UTF8 | HEX))
}

/// Parses `{"utf8": "…"}` or `{"hex": "…"}`.
fn marked_bytes(value: Json<'_>) -> Result<Vec<u8>, InputError> {
    let bytes = only_entry(value).and_then(|entry| match &*entry.name {
        UTF8 => Some(entry.value.string()?.into_owned().into_bytes()),
        HEX => hex::decode(entry.value.string()?.as_bytes()).ok(),
        _ => None,
    });
    bytes.ok_or_else(|| InputError::expected(r#"{"utf8": "…"} or {"hex": "…"}"#))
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

/// Returns the value of an object that has only this key.
fn only<'a>(value: Json<'a>, key: &str) -> Option<Json<'a>> {
    let entry = only_entry(value)?;
    (entry.name == key).then_some(entry.value)
}

fn uuid(text: &str) -> Option<Vec<u8>> {
    let is_hyphenated = text.split('-').map(str::len).eq([8, 4, 4, 4, 12]);
    if !is_hyphenated {
        return None;
    }
    hex::decode(text.replace('-', "")).ok()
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

fn utc_time(text: &str) -> Option<Duration> {
    let time = humantime::parse_rfc3339(text).ok()?;
    time.duration_since(UNIX_EPOCH).ok()
}

/// Parses an RFC 3339 time with any offset, as the time since the Unix epoch.
fn time(text: &str) -> Option<Duration> {
    let text = text.to_ascii_uppercase();
    if text.ends_with('Z') {
        return utc_time(&text);
    }
    let (local, offset) = text.split_at_checked(text.len().checked_sub("+00:00".len())?)?;
    let (sign, offset) = offset.split_at_checked(1)?;
    let (hours, minutes) = offset.split_once(':')?;
    let hours = decimal(hours, 2).filter(|hours| *hours < 24)?;
    let minutes = decimal(minutes, 2).filter(|minutes| *minutes < 60)?;
    let offset = Duration::from_secs((hours * 60 + minutes) * 60);
    let local = utc_time(&format!("{local}Z"))?;
    match sign {
        "+" => local.checked_sub(offset),
        "-" => local.checked_add(offset),
        _ => None,
    }
}

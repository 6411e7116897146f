//! Converts the named encoding to the JSON of a response.

use std::time::{Duration, UNIX_EPOCH};

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};

use super::shape::{Body, Field, Fields, Integer, Shape, Shapes};
use crate::wire::named::Tag;
use crate::wire::named::json::hex;
use crate::wire::named::names::present;
use crate::wire::named::value::{Cursor, Record};

/// The start of the year 10000, which RFC 3339 cannot express.
pub(super) const END_OF_TIME: Duration = Duration::from_secs(253_402_300_800);

impl Shapes {
    /// Renders a value that this process has encoded, which also bounds its depth. Returns `None` if
    /// it has no JSON form.
    pub(crate) fn render(&self, shape: &Shape, encoded: &[u8]) -> Option<Value> {
        self.next(shape, &mut Cursor(encoded))
    }

    fn next(&self, shape: &Shape, input: &mut Cursor<'_>) -> Option<Value> {
        if let Shape::Message(index) = shape {
            return self.record(&self.message(*index).body, &Record::parse(input.value()?)?);
        }
        Some(match (shape, input.tag()?) {
            (Shape::Option(_), Tag::None) => Value::Null,
            (Shape::Option(inner), Tag::Some) if self.is_nullable(inner) => {
                json!({ "Some": self.next(inner, input)? })
            }
            (Shape::Option(inner), Tag::Some) => self.next(inner, input)?,
            (Shape::List(..), Tag::Bytes) => input.sized()?.into(),
            (Shape::List(item, _), Tag::List) => {
                let items = (0..input.count()?).map(|_| self.next(item, input));
                Value::Array(items.collect::<Option<_>>()?)
            }
            (Shape::Tuple(parts), Tag::List) => {
                input.count()?;
                let items = parts.iter().map(|part| self.next(part, input));
                Value::Array(items.collect::<Option<_>>()?)
            }
            (Shape::Map(key, item), Tag::Map) => self.entries(key, item, input)?,
            (shape, tag) => scalar(shape, tag, input)?,
        })
    }

    fn entries(&self, key: &Shape, item: &Shape, input: &mut Cursor<'_>) -> Option<Value> {
        let mut entries = Vec::new();
        for _ in 0..input.count()? {
            entries.push([self.next(key, input)?, self.next(item, input)?]);
        }
        if !self.is_object_key(key) {
            return Some(entries.into_iter().map(Vec::from).collect());
        }
        let entries = entries.into_iter().map(|[key, value]| match key {
            Value::String(key) => (key, value),
            key => (key.to_string(), value),
        });
        Some(entries.collect())
    }

    fn record(&self, body: &Body, record: &Record<'_>) -> Option<Value> {
        let variants = match body {
            Body::Struct(fields) => return self.content(fields, record),
            Body::Enum(variants) => variants,
        };
        let name = present(record.variant?);
        let variant = variants.iter().find(|variant| variant.name == name)?;
        Some(if variant.fields.0.is_empty() {
            name.into()
        } else {
            json!({ name: self.content(&variant.fields, record)? })
        })
    }

    fn content(&self, fields: &Fields, record: &Record<'_>) -> Option<Value> {
        let render = |field: &Field| {
            let mut found = record.fields.iter();
            let found = found.find(|found| present(found.names) == field.name)?;
            self.render(&field.shape, found.value)
        };
        if let Some(only) = fields.newtype() {
            return render(only);
        }
        let all = fields.0.iter();
        if fields.is_tuple() {
            return all.map(render).collect::<Option<_>>().map(Value::Array);
        }
        let entries = all.map(|field| Some((field.name.clone(), render(field)?)));
        entries.collect::<Option<_>>().map(Value::Object)
    }
}

fn scalar(shape: &Shape, tag: Tag, input: &mut Cursor<'_>) -> Option<Value> {
    Some(match (shape, tag) {
        (Shape::Unit, Tag::Nothing) => Value::Null,
        (Shape::Bool, Tag::False | Tag::True) => (tag == Tag::True).into(),
        (Shape::Integer(integer), Tag::Unsigned) => whole(*integer, input.unsigned()?)?,
        (Shape::Integer(integer), Tag::Signed) => whole(*integer, input.signed()?)?,
        (Shape::F32 | Shape::F64, Tag::Float) => float(shape, f64::from_le_bytes(input.array()?))?,
        (Shape::Char, Tag::Character) => {
            let number = u32::try_from(input.unsigned()?).ok()?;
            char::from_u32(number)?.to_string().into()
        }
        (Shape::Text(_), Tag::Text) => input.text()?.into(),
        (Shape::Uuid, Tag::Bytes) => {
            let bytes = input.sized()?;
            let groups = [0..4, 4..6, 6..8, 8..10, 10..16].map(|group| bytes.get(group).map(hex));
            groups
                .into_iter()
                .collect::<Option<Vec<_>>>()?
                .join("-")
                .into()
        }
        (Shape::Duration, Tag::Duration) => {
            let duration = input.duration()?;
            let seconds = format!("{}.{:09}", duration.as_secs(), duration.subsec_nanos());
            format!("{}s", seconds.trim_end_matches('0').trim_end_matches('.')).into()
        }
        (Shape::Time, Tag::Moment) => {
            let since = input.duration().filter(|since| *since < END_OF_TIME)?;
            humantime::format_rfc3339(UNIX_EPOCH + since)
                .to_string()
                .into()
        }
        (Shape::Bytes, Tag::Bytes) => BASE64_STANDARD.encode(input.sized()?).into(),
        // A `VecDeque<u8>` is written as a list.
        (Shape::Bytes, Tag::List) => {
            let bytes = (0..input.count()?).map(|_| {
                input.tag()?;
                u8::try_from(input.unsigned()?).ok()
            });
            BASE64_STANDARD
                .encode(bytes.collect::<Option<Vec<_>>>()?)
                .into()
        }
        (Shape::Json, Tag::Bytes) => serde_json::from_slice(input.sized()?).ok()?,
        _ => return None,
    })
}

fn whole(integer: Integer, number: impl ToString + TryInto<i64>) -> Option<Value> {
    Some(if integer.is_wide() {
        number.to_string().into()
    } else {
        number.try_into().ok()?.into()
    })
}

#[allow(clippy::cast_possible_truncation, reason = "the value was an `f32`")]
fn float(shape: &Shape, number: f64) -> Option<Value> {
    Some(match number {
        f64::INFINITY => "Infinity".into(),
        f64::NEG_INFINITY => "-Infinity".into(),
        _ if number.is_nan() => "NaN".into(),
        // Its shortest form is 0.1, where that of the wider type is 0.10000000149011612.
        _ if matches!(shape, Shape::F32) => (number as f32).to_string().parse::<f64>().ok()?.into(),
        _ => number.into(),
    })
}

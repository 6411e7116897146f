//! Converts the named encoding to JSON.

use std::time::{Duration, UNIX_EPOCH};

#[cfg(feature = "http")]
use base64::prelude::{BASE64_STANDARD, Engine};
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::codecs::Codecs;
use super::rendered::{Rendered, has_inexact_integer};
use super::shape::{Body, Field, Names, Shape, Shapes, Variant, is_tuple};
use super::{END_OF_TIME, Form, HEX, HIDDEN, SAFE_INTEGER, SOME, UTF8};
use crate::base::text::Sanitized;
use crate::wire::named::names::{REDACTED, agree, meet, present};
use crate::wire::named::value::{Cursor, Record};
use crate::wire::named::{DEPTH, METADATA_PREFIX, Tag};

/// The shape of a stored part that the current type lacks.
const OPAQUE: &Shape = &Shape::Opaque;

/// The deepest JSON value that operators see inline. Their tools may read only 127 levels, including
/// those around the value.
const INLINE_DEPTH: usize = 32;

impl Shapes {
    /// Returns `None` if the value is malformed or has no JSON form.
    #[cfg(feature = "http")]
    pub(crate) fn render(&self, shape: &Shape, encoded: &[u8]) -> Option<Rendered> {
        Renderer::new(self).all(shape, encoded)
    }

    /// Returns the variant of an enum's value, also inside newtypes. Its JSON may not name it.
    pub(crate) fn variant_of(&self, shape: &Shape, encoded: &[u8]) -> Option<&Variant> {
        let mut record = Record::parse(encoded)?;
        while record.variant.is_none() {
            record = Record::parse(record.fields.first()?.value)?;
        }
        let name = record.variant.map(present)?;
        self.variants(shape).iter().find(|own| own.name == name)
    }
}

/// Renders at one position within a value.
#[derive(Clone, Copy)]
pub(super) struct Renderer<'a> {
    shapes: &'a Shapes,
    depth: usize,
    hides_redacted: bool,
    /// The codecs at this position of the innermost field, if the type declares it.
    codecs: Option<&'a Codecs>,
    /// Without it, a `Uuid` and JSON are rendered as the bytes that they are encoded as.
    is_typed: bool,
    is_in_key: bool,
}

impl<'a> Renderer<'a> {
    pub(super) fn new(shapes: &'a Shapes) -> Self {
        Self {
            shapes,
            depth: 0,
            hides_redacted: false,
            codecs: None,
            is_typed: true,
            is_in_key: false,
        }
    }

    /// `codecs` are those of the whole value.
    pub(super) fn redacting(mut self, codecs: &'a Codecs) -> Self {
        self.hides_redacted = true;
        self.codecs = Some(codecs);
        self
    }

    pub(super) fn typed(mut self, is_typed: bool) -> Self {
        self.is_typed = is_typed;
        self
    }

    pub(super) fn all(self, shape: &Shape, encoded: &[u8]) -> Option<Rendered> {
        let mut input = Cursor(encoded);
        self.next(shape, &mut input).filter(|_| input.0.is_empty())
    }

    fn next(mut self, shape: &Shape, input: &mut Cursor<'_>) -> Option<Rendered> {
        self.depth = (self.depth <= DEPTH).then_some(self.depth + 1)?;
        let start = input.0;
        let tag = input.tag()?;
        if self.shapes.form == Form::Http && !fits(shape, tag) {
            return None;
        }
        match (tag, shape) {
            (Tag::Some, Shape::Option(inner)) => self.some(inner, input),
            (Tag::Some, _) => self.some(OPAQUE, input),
            // The value was stored before its type became an option.
            (_, Shape::Option(inner)) if tag != Tag::None => {
                input.0 = start;
                self.next(inner, input)
            }
            (Tag::List, _) => self.list(shape, input),
            (Tag::Map, Shape::Map(key, item)) => self.map(key, item, input),
            (Tag::Map, _) => self.map(OPAQUE, OPAQUE, input),
            (Tag::Structure | Tag::Variant, _) => {
                input.0 = start;
                let encoded = input.value()?;
                match self.shapes.serde_code(shape).write {
                    Some(write) => written_by_serde(write(encoded)),
                    None => self.record(shape, Record::parse(encoded)?),
                }
            }
            (Tag::Bytes, _) => {
                let bytes = input.sized()?;
                if self.hides_redacted && self.may_be_secret(shape, bytes) {
                    return Some(Value::from(HIDDEN).into());
                }
                self.bytes(if self.is_typed { shape } else { OPAQUE }, bytes)
            }
            _ => scalar(self.shapes.form, shape, tag, input).map(Rendered::Value),
        }
    }

    /// Moves to an element of a tuple, or to the keys (0) or the values (1) of a map.
    fn part(mut self, index: usize) -> Self {
        self.codecs = self.codecs.and_then(|codecs| codecs.part(index));
        self
    }

    fn may_be_secret(self, shape: &Shape, bytes: &[u8]) -> bool {
        match shape {
            Shape::Bytes | Shape::Json => self.codecs.is_none_or(|it| it.may_be_secret(bytes)),
            // A `Vec<u8>` has the shape of a list.
            Shape::List(item, _) => !matches!(**item, Shape::Integer(_)),
            Shape::Uuid => false,
            // The type has no byte string here, so a codec of another release may have written it.
            _ => true,
        }
    }

    fn some(self, shape: &Shape, input: &mut Cursor<'_>) -> Option<Rendered> {
        let inner = self.next(shape, input)?;
        let is_marked = match self.shapes.form {
            Form::Http => self.shapes.is_nullable(shape),
            Form::Operator
                if self.is_typed && matches!(self.shapes.resolve(shape), Shape::Json) =>
            {
                true
            }
            Form::Operator => {
                matches!(&inner, Rendered::Value(inner) if inner.is_null() || has_only(inner, SOME))
            }
        };
        Some(if is_marked {
            Rendered::object(vec![(SOME, inner)])
        } else {
            inner
        })
    }

    fn list(self, shape: &Shape, input: &mut Cursor<'_>) -> Option<Rendered> {
        let indices = 0..input.count()?;
        // A `VecDeque<u8>` is written as a list.
        if self.shapes.form == Form::Http && matches!(shape, Shape::Bytes) {
            let bytes = indices.map(|_| {
                input.tag()?;
                u8::try_from(input.unsigned()?).ok()
            });
            return self.bytes(shape, &bytes.collect::<Option<Vec<_>>>()?);
        }
        let items = indices.map(|index| match shape {
            Shape::List(item, _) => self.next(item, input),
            Shape::Tuple(parts) => self
                .part(index)
                .next(parts.get(index).unwrap_or(OPAQUE), input),
            _ => self.next(OPAQUE, input),
        });
        items.collect::<Option<_>>().map(Rendered::array)
    }

    fn map(self, key: &Shape, item: &Shape, input: &mut Cursor<'_>) -> Option<Rendered> {
        let keys = Self {
            is_in_key: true,
            ..self.part(0)
        };
        let mut entries = Vec::new();
        for _ in 0..input.count()? {
            entries.push([keys.next(key, input)?, self.part(1).next(item, input)?]);
        }
        let is_scalar = |[key, _]: &[Rendered; 2]| {
            matches!(key, Rendered::Value(Value::String(_) | Value::Number(_)))
        };
        let is_hidden = |[key, _]: &[Rendered; 2]| {
            self.hides_redacted && matches!(key, Rendered::Value(key) if key == HIDDEN)
        };
        let is_object = match self.shapes.form {
            Form::Http => self.shapes.is_object_key(key),
            // Hidden keys would replace each other.
            Form::Operator => entries
                .iter()
                .all(|entry| is_scalar(entry) && !is_hidden(entry)),
        };
        if !is_object {
            let pairs = entries.into_iter().map(Vec::from).map(Rendered::array);
            return Some(Rendered::array(pairs.collect()));
        }
        let entries = entries
            .into_iter()
            .map(|[key, value]| (key.string().unwrap_or_else(|| key.to_string()), value));
        Some(Rendered::object(entries.collect()))
    }

    /// Returns the fields that the type declares for the version and the variant of this record.
    fn declared(self, shape: &Shape, record: &Record<'_>) -> Option<&'a [Field]> {
        let Shape::Message(index) = shape else {
            return None;
        };
        let message = self.shapes.message(*index);
        if let Some(previous) = &message.previous
            && record.version < message.version
        {
            return self.declared(previous, record);
        }

        let fields = match &message.body {
            Body::Struct(fields) => fields,
            Body::Enum(variants) => {
                let own = find_named(variants.as_slice(), record.variant?, |own| &own.names)?;
                &own.fields
            }
        };
        Some(fields.0.as_slice())
    }

    fn record(self, shape: &Shape, record: Record<'_>) -> Option<Rendered> {
        let variant = record.variant.map(present);
        let declared = self.declared(shape, &record);
        let mut fields = record.fields;
        match self.shapes.form {
            Form::Http => {
                let found = declared?.iter().map(|own| {
                    let mut stored = fields.iter().copied();
                    stored.find(|field| present(field.names) == own.name)
                });
                fields = found.collect::<Option<_>>()?;
            }
            Form::Operator => fields.retain(|field| !field.names.starts_with(METADATA_PREFIX)),
        }
        let values = fields.iter().map(|field| {
            if self.hides_redacted && field.names.contains(REDACTED) {
                return Some(Value::from(HIDDEN).into());
            }
            let own = declared.and_then(|all| find_named(all, field.names, |own| &own.names));
            let inside = Self {
                codecs: own.map(|own| &own.codecs),
                ..self
            };
            inside.all(own.map_or(OPAQUE, |own| &own.shape), field.value)
        });
        let mut values: Vec<_> = values.collect::<Option<_>>()?;
        let names = || fields.iter().map(|field| present(field.names));
        let content = if !is_tuple(names()) {
            Rendered::object(names().zip(values).collect())
        } else if values.len() == 1 {
            values.pop()?
        } else {
            Rendered::array(values)
        };
        Some(match variant {
            None => content,
            Some(variant) if fields.is_empty() => Value::from(variant).into(),
            Some(variant) => Rendered::object(vec![(variant, content)]),
        })
    }

    fn bytes(self, shape: &Shape, bytes: &[u8]) -> Option<Rendered> {
        let value = match (self.shapes.form, shape) {
            (_, Shape::Uuid) if bytes.len() == 16 => uuid(bytes),
            (Form::Http, Shape::Json) if has_inexact_integer(bytes) => {
                serde_json::from_slice::<IgnoredAny>(bytes).ok()?;
                return String::from_utf8(bytes.to_vec()).ok().map(Rendered::text);
            }
            (Form::Http, Shape::Json) => serde_json::from_slice(bytes).ok(),
            #[cfg(feature = "http")]
            (Form::Http, Shape::Bytes) => Some(BASE64_STANDARD.encode(bytes).into()),
            (Form::Http, _) => Some(bytes.into()),
            // As an object's key, the number 1 would read back as the string "1".
            (Form::Operator, Shape::Json)
                if !self.is_in_key
                    && let Some(value) = inline(bytes) =>
            {
                Some(value)
            }
            (Form::Operator, _) => Some(match str::from_utf8(bytes) {
                Ok(text) if !text.contains('\0') => json!({ UTF8: text }),
                _ => json!({ HEX: hex::encode(bytes) }),
            }),
        };
        value.map(Rendered::Value)
    }
}

/// Returns the field or variant that reads the one with the `stored` names, even if it was renamed.
fn find_named<'t, T>(all: &'t [T], stored: &str, names: fn(&T) -> &Names) -> Option<&'t T> {
    let current = all.iter().find(|own| agree(&names(own).0, stored));
    current.or_else(|| all.iter().find(|own| meet(&names(own).0, stored)))
}

fn written_by_serde(json: Result<String, String>) -> Option<Rendered> {
    let json = json.inspect_err(|error| {
        tracing::warn!(error = %Sanitized(error), "a `Serialize` impl has failed");
    });
    json.ok().map(Rendered::text)
}

/// Returns `true` if a value of this shape can start with this tag.
fn fits(shape: &Shape, tag: Tag) -> bool {
    matches!(
        (shape, tag),
        (Shape::Unit, Tag::Nothing)
            | (Shape::Bool, Tag::False | Tag::True)
            | (Shape::Integer(_), Tag::Unsigned | Tag::Signed)
            | (Shape::F32 | Shape::F64, Tag::Float)
            | (Shape::Char, Tag::Character)
            | (Shape::Text(_), Tag::Text)
            | (Shape::Duration, Tag::Duration)
            | (Shape::Time, Tag::Moment)
            | (Shape::Uuid | Shape::Json, Tag::Bytes)
            | (Shape::Bytes | Shape::List(..), Tag::Bytes | Tag::List)
            | (Shape::Option(_), Tag::None | Tag::Some)
            | (Shape::Tuple(_), Tag::List)
            | (Shape::Map(..), Tag::Map)
            | (Shape::Message(_), Tag::Structure | Tag::Variant)
    )
}

/// Parses stored JSON, unless a repair of another field would then change it. A `Value` can reorder
/// keys and round numbers.
fn inline(bytes: &[u8]) -> Option<Value> {
    let value: Value = serde_json::from_slice(bytes).ok()?;
    let looks_like_bytes = has_only(&value, UTF8) || has_only(&value, HEX);
    let is_exact = value.to_string().as_bytes() == bytes;
    (is_exact && !looks_like_bytes && is_portable(&value, 0)).then_some(value)
}

/// Returns `false` if a client could round a number or refuse the nesting.
fn is_portable(value: &Value, depth: usize) -> bool {
    let is_part_portable = |part: &Value| depth < INLINE_DEPTH && is_portable(part, depth + 1);
    match value {
        Value::Array(items) => items.iter().all(is_part_portable),
        Value::Object(fields) => fields.values().all(is_part_portable),
        Value::Number(number) if !number.is_f64() => number
            .as_i64()
            .is_some_and(|number| number.unsigned_abs() <= SAFE_INTEGER),
        _ => true,
    }
}

/// Returns `true` for an object that has only this key.
fn has_only(value: &Value, key: &str) -> bool {
    let object = value.as_object();
    object.is_some_and(|object| object.len() == 1 && object.contains_key(key))
}

fn scalar(form: Form, shape: &Shape, tag: Tag, input: &mut Cursor<'_>) -> Option<Value> {
    Some(match tag {
        Tag::Nothing | Tag::None => Value::Null,
        Tag::False | Tag::True => (tag == Tag::True).into(),
        Tag::Unsigned => whole(form, shape, input.unsigned()?),
        Tag::Signed => whole(form, shape, input.signed()?),
        Tag::Float => float(form, shape, f64::from_le_bytes(input.array()?))?,
        Tag::Character => {
            let number = u32::try_from(input.unsigned()?).ok()?;
            char::from_u32(number)?.to_string().into()
        }
        Tag::Text => input.text()?.into(),
        Tag::Duration => duration(form, input.duration()?).into(),
        Tag::Moment => time(form, input.duration()?)?.into(),
        _ => return None,
    })
}

fn whole(form: Form, shape: &Shape, number: impl Copy + ToString + TryInto<i64>) -> Value {
    let is_wide = matches!(shape, Shape::Integer(integer) if integer.is_wide());
    let is_quoted = is_wide && form == Form::Http;
    let narrow: Option<i64> = number.try_into().ok();
    match narrow {
        Some(narrow) if !is_quoted && narrow.unsigned_abs() <= SAFE_INTEGER => narrow.into(),
        _ => number.to_string().into(),
    }
}

#[allow(clippy::cast_possible_truncation, reason = "the value was an `f32`")]
fn float(form: Form, shape: &Shape, number: f64) -> Option<Value> {
    Some(match (form, number) {
        (Form::Http, f64::INFINITY) => "Infinity".into(),
        (Form::Http, f64::NEG_INFINITY) => "-Infinity".into(),
        _ if !number.is_finite() => number.to_string().into(),
        // Its shortest form is 0.1, where that of the wider type is 0.10000000149011612.
        (Form::Http, _) if matches!(shape, Shape::F32) => {
            (number as f32).to_string().parse::<f64>().ok()?.into()
        }
        _ => number.into(),
    })
}

fn duration(form: Form, duration: Duration) -> String {
    if form == Form::Operator {
        return humantime::format_duration(duration).to_string();
    }
    let seconds = format!("{}.{:09}", duration.as_secs(), duration.subsec_nanos());
    format!("{}s", seconds.trim_end_matches('0').trim_end_matches('.'))
}

fn time(form: Form, since: Duration) -> Option<String> {
    match form {
        Form::Http if since >= END_OF_TIME => None,
        Form::Operator if since > END_OF_TIME - Duration::from_secs(1) => {
            Some(since.as_nanos().to_string())
        }
        _ => Some(humantime::format_rfc3339(UNIX_EPOCH + since).to_string()),
    }
}

fn uuid(bytes: &[u8]) -> Option<Value> {
    let groups = [0..4, 4..6, 6..8, 8..10, 10..16].map(|group| bytes.get(group).map(hex::encode));
    let groups: Vec<_> = groups.into_iter().collect::<Option<_>>()?;
    Some(groups.join("-").into())
}

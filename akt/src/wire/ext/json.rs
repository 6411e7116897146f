//! The JSON codec for serde types, `#[message(codec = json)]`, and support for `serde_json::Value`.
//!
//! JSON has one `null` for `None` and `Some(None)`. If that is the whole value, the codec writes a tab
//! before it for each `Some`. Every other reader of the bytes sees what `serde_json` has written.

use core::any::type_name;

use rkyv::with::With;
use serde::Serialize;
use serde::de::{DeserializeOwned, Deserializer, MapAccess, Visitor};
use serde_json::Value;
use serde_json::value::RawValue;

use super::nulls::{Floats, check_somes, hidden_somes, visit_parts};
use super::sorted::Sorted;
use crate::base::limits::JSON_CODEC_DEPTH;
use crate::wire::adapter::via::ViaSerde;
use crate::wire::adapter::{Adapter, ByRef, Condition, Leaf};
use crate::wire::check::without_checks;
use crate::wire::coded::{
    CodecKind, FieldType, MadeUp, Unwritten, UnwrittenField, WrittenField, put_by,
};
use crate::wire::document::{Document, Member, Structure};
use crate::wire::probed::{ComparedBy, Compares, Probed, Visits};
use crate::wire::{CodecError, CodedField, Json, MessageCodec, NamedWriter};

const NULL: &[u8] = b"null";
const SOME: u8 = b'\t';

impl<T: Serialize + DeserializeOwned> MessageCodec<T> for Json {
    const NAME: &'static str = "json";
    const STRUCTURE: Option<Structure> = Some(Structure {
        parse: |bytes| parse(serde_json::from_slice(bytes).ok()?, JSON_CODEC_DEPTH),
        write,
        blanks: &[NULL, b"false", b"0", b"0.0", b"\"\""],
    });
    const KIND: CodecKind = CodecKind::Serde;

    fn encode(value: &T, out: &mut Vec<u8>) -> Result<(), CodecError> {
        let hidden = hidden_somes(value, Floats::Finite, JSON_CODEC_DEPTH)?;
        let start = out.len();
        serde_json::to_writer(&mut *out, &Sorted(value))?;

        // A `Value` has neither options nor NaN, and is too common to be read back for nothing.
        let encoded = out.get(start..).unwrap_or_default();
        if type_name::<T>() == type_name::<Value>() || !encoded.windows(4).any(|it| it == NULL) {
            return Ok(());
        }
        if encoded == NULL {
            out.truncate(start);
            out.resize(start + hidden, SOME);
            out.extend_from_slice(NULL);
        }
        let encoded = out.get(start..).unwrap_or_default();
        check_somes::<T>(hidden, <Self as MessageCodec<T>>::decode(encoded))
    }

    fn decode(bytes: &[u8]) -> Result<T, CodecError> {
        if let Some(marks @ [_, ..]) = bytes.strip_suffix(NULL)
            && marks.iter().all(|mark| *mark == SOME)
        {
            let somes = u8::try_from(marks.len())?;
            return Ok(without_checks(|| T::deserialize(NestedNull { somes }))?);
        }
        Ok(without_checks(|| serde_json::from_slice(bytes))?)
    }

    fn may_skip_data() -> bool {
        type_name::<T>() != type_name::<Value>()
    }

    fn check_written_fields(value: &T, encoded: &[u8], made_up: MadeUp) -> Result<(), CodecError> {
        if type_name::<T>() == type_name::<Value>() {
            return Ok(());
        }
        super::compare::check_written_fields::<Self, T>(value, encoded, made_up)
    }

    fn unwritten_fields(value: &T) -> Unwritten {
        if type_name::<T>() == type_name::<Value>() {
            return Unwritten::default();
        }
        super::unwritten::unwritten_fields(value)
    }

    fn is_covered(value: &T, field: UnwrittenField, same: &dyn Fn(&T, &T) -> bool) -> bool {
        super::unwritten::is_covered(value, field, same)
    }

    fn written_fields(value: &T) -> Vec<WrittenField> {
        super::compare::written_fields(value)
    }

    fn field_type(value: &T, field: UnwrittenField) -> FieldType {
        super::unwritten::field_type(value, field)
    }

    fn run_checks(value: &T, out: &mut NamedWriter<'_>) {
        out.check_visited(|| drop(visit_parts(value)));
    }

    fn put_comparable(value: &T, out: &mut NamedWriter<'_>) -> Result<(), CodecError> {
        super::compare::put_comparable(value, out)
    }
}

/// Keeps the order of an object's members and the text of numbers, which `Value` would not. The parts below
/// `levels` are not divided.
fn parse(json: &RawValue, levels: usize) -> Option<Document> {
    let text = json.get();
    let inside = levels.saturating_sub(1);
    if levels > 0 && text.starts_with('[') {
        let elements: Vec<&RawValue> = serde_json::from_str(text).ok()?;
        let elements = elements.into_iter().map(|it| parse(it, inside));
        return elements.collect::<Option<_>>().map(Document::List);
    }
    if levels > 0 && text.starts_with('{') {
        let mut input = serde_json::Deserializer::from_str(text);
        let member = |(name, value): (String, &RawValue)| {
            let key = serde_json::to_vec(&name).ok()?;
            let value = parse(value, inside)?;
            Some(Member { name, key, value })
        };
        let members = input.deserialize_map(Members).ok()?.into_iter().map(member);
        return members.collect::<Option<_>>().map(Document::Fields);
    }
    Some(Document::Leaf(text.into()))
}

struct Members;

impl<'de> Visitor<'de> for Members {
    type Value = Vec<(String, &'de RawValue)>;

    fn expecting(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        core::iter::from_fn(|| map.next_entry().transpose()).collect()
    }
}

fn write(document: &Document, out: &mut Vec<u8>) {
    let written = |key: &[u8], value: &Document| {
        let mut part = key.to_vec();
        write(value, &mut part);
        part
    };
    let (open, parts, close): (u8, Vec<_>, u8) = match document {
        Document::Leaf(text) => return out.extend_from_slice(text),
        Document::List(elements) => {
            let parts = elements.iter().map(|it| written(&[], it));
            (b'[', parts.collect(), b']')
        }
        Document::Fields(members) => {
            let part = |it: &Member| written(&[&*it.key, b":"].concat(), &it.value);
            (b'{', members.iter().map(part).collect(), b'}')
        }
    };
    out.push(open);
    out.extend(parts.join(&b','));
    out.push(close);
}

/// Reads `null` inside a number of `Some`s.
struct NestedNull {
    somes: u8,
}

impl<'de> Deserializer<'de> for NestedNull {
    type Error = serde_json::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> serde_json::Result<V::Value> {
        visitor.visit_unit()
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> serde_json::Result<V::Value> {
        match self.somes.checked_sub(1) {
            Some(somes) => visitor.visit_some(Self { somes }),
            None => visitor.visit_none(),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> serde_json::Result<V::Value> {
        visitor.visit_newtype_struct(self)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit
        unit_struct seq tuple tuple_struct map struct enum identifier ignored_any
    }
}

/// Implements the items of an adapter that serializes a type like a field with this codec.
macro_rules! as_coded {
    ($type:ty, $codec:ty) => {
        type Owned = CodedField<$codec, $type>;
        type Borrowed<'a> = ByRef<'a, With<$type, Self::Owned>>;

        fn borrowed(value: &$type) -> Self::Borrowed<'_> {
            ByRef(With::cast(value))
        }

        fn from_owned(owned: Self::Owned) -> $type {
            owned.0
        }

        fn put_named(value: &$type, out: &mut NamedWriter<'_>) {
            put_by::<$codec, $type>(value, out);
        }
    };
}

impl Adapter<Value> for Leaf<true> {
    as_coded!(Value, Json);
}

impl<T, const BY: u8, const HAS_SCHEMA: bool> Adapter<T> for ViaSerde<BY, HAS_SCHEMA>
where
    T: Serialize + DeserializeOwned + Send + 'static,
    ComparedBy<BY>: Compares<T>,
    Condition<HAS_SCHEMA>: Visits<T>,
{
    as_coded!(T, Probed<Json, BY, HAS_SCHEMA>);
}

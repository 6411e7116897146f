//! The Protocol Buffers codec.
//!
//! prost measures and writes a message recursively, without a limit and without a way to interrupt it. So the
//! nesting is first measured with `Debug`, which prost also derives, and which stops at its writer's error.

use core::fmt::{self, Debug, Write};

use prost::encoding::{WireType, decode_key, decode_varint, encode_varint};

use crate::wire::document::{Document, Member, Structure};
use crate::wire::{
    CodecError, CodedOrder, EncodeError, MessageCodec, NamedWriter, Protobuf, Purpose,
};

/// The nesting up to which prost decodes messages.
const DEPTH: usize = 100;

/// No readable message has more nested brackets. A level has up to three, as in `{ kind: Some(List(`.
const MAX_BRACKETS: usize = 4 * DEPTH;

impl<T: prost::Message + Default + Debug> MessageCodec<T> for Protobuf {
    const NAME: &'static str = "protobuf";
    const STRUCTURE: Option<Structure> = Some(Structure {
        parse: |message| parse(message, 0),
        write,
        blanks: &[],
    });

    fn encode(value: &T, out: &mut Vec<u8>) -> Result<(), CodecError> {
        let too_deep = || CodecError::from(EncodeError::TooDeep { limit: DEPTH });
        let mut brackets = Brackets::default();
        // This is also how a message with a hidden field is noticed, at any depth.
        if write!(brackets, "{value:?}").is_err() && brackets.deepest > MAX_BRACKETS {
            return Err(too_deep());
        }
        let start = out.len();
        value.encode(out)?;

        // Each level has a bracket, but only prost's decoder counts the levels exactly.
        let encoded = out.get(start..).unwrap_or_default();
        if brackets.deepest >= DEPTH && T::decode(encoded).is_err() {
            return Err(too_deep());
        }
        Ok(())
    }

    fn decode(bytes: &[u8]) -> Result<T, CodecError> {
        Ok(T::decode(bytes)?)
    }

    fn put_comparable(value: &T, out: &mut NamedWriter<'_>) -> Result<(), CodecError> {
        let mut encoded = Vec::new();
        <Self as MessageCodec<T>>::encode(value, &mut encoded)?;
        if out.purpose() == Purpose::Comparison(CodedOrder::Ignored) {
            sort_maps(&mut encoded, 0);
        }
        out.bytes(&encoded);
        Ok(())
    }
}

/// Measures the nesting of a `Debug` text, and fails beyond [`MAX_BRACKETS`].
#[derive(Default)]
struct Brackets {
    open: usize,
    deepest: usize,
    is_in_string: bool,
    is_escaped: bool,
}

impl Write for Brackets {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for byte in text.bytes() {
            if self.is_in_string {
                self.is_in_string = self.is_escaped || byte != b'"';
                self.is_escaped = !self.is_escaped && byte == b'\\';
                continue;
            }
            match byte {
                b'"' => self.is_in_string = true,
                b'{' | b'[' | b'(' => {
                    self.open += 1;
                    self.deepest = self.deepest.max(self.open);
                }
                b'}' | b']' | b')' => self.open = self.open.saturating_sub(1),
                _ => {}
            }
        }
        if self.deepest > MAX_BRACKETS {
            return Err(fmt::Error);
        }
        Ok(())
    }
}

/// The place of one field in an encoded message.
struct Field {
    tag: u32,
    start: usize,
    /// Where a length-delimited value starts. It equals `end` for any other.
    content: usize,
    end: usize,
}

/// Returns `None` if `message` is not one. Groups are not supported.
fn fields(message: &[u8]) -> Option<Vec<Field>> {
    let mut rest = message;
    let mut fields = Vec::new();
    while !rest.is_empty() {
        let start = message.len() - rest.len();
        let (tag, wire_type) = decode_key(&mut rest).ok()?;
        let length = match wire_type {
            WireType::Varint => decode_varint(&mut rest).map(|_| 0).ok()?,
            WireType::SixtyFourBit => 8,
            WireType::ThirtyTwoBit => 4,
            WireType::LengthDelimited => decode_varint(&mut rest).ok()?.try_into().ok()?,
            WireType::StartGroup | WireType::EndGroup => return None,
        };
        rest = rest.get(length..)?;
        let end = message.len() - rest.len();
        let is_delimited = wire_type == WireType::LengthDelimited;
        let content = if is_delimited { end - length } else { end };
        fields.push(Field {
            tag,
            start,
            content,
            end,
        });
    }
    Some(fields)
}

/// Returns each field as a list, because the format does not say which ones are repeated. Neither does it
/// say which are messages, so any bytes that are written back unchanged count as one.
fn parse(message: &[u8], depth: usize) -> Option<Document> {
    if depth >= DEPTH {
        return None;
    }
    let mut members = Vec::new();
    for repeated in fields(message)?.chunk_by(|one, other| one.tag == other.tag) {
        let mut key: &[u8] = &[];
        let mut elements = Vec::new();
        for field in repeated {
            let whole = message.get(field.start..field.end)?;
            let mut value = whole;
            let (_, wire_type) = decode_key(&mut value).ok()?;
            key = whole.get(..whole.len() - value.len())?;
            let nested = match wire_type {
                WireType::LengthDelimited => {
                    parse(message.get(field.content..field.end)?, depth + 1)
                }
                _ => None,
            };
            elements.push(nested.unwrap_or_else(|| Document::Leaf(value.to_vec())));
        }
        members.push(Member {
            name: repeated.first()?.tag.to_string(),
            key: key.to_vec(),
            value: Document::List(elements),
        });
    }

    let document = Document::Fields(members);
    let mut written = Vec::with_capacity(message.len());
    write(&document, &mut written);
    (written == message).then_some(document)
}

fn write(message: &Document, out: &mut Vec<u8>) {
    let Document::Fields(members) = message else {
        unreachable!("invariant: `parse` returns the fields of a message");
    };
    for member in members {
        let Document::List(elements) = &member.value else {
            unreachable!("invariant: `parse` returns each field as a list");
        };
        for element in elements {
            out.extend_from_slice(&member.key);
            if let Document::Leaf(value) = element {
                out.extend_from_slice(value);
                continue;
            }
            let mut nested = Vec::new();
            write(element, &mut nested);
            encode_varint(nested.len() as u64, out);
            out.extend(nested);
        }
    }
}

/// Sorts every repeated field that could be a map, whose entries have only fields 1 and 2. The
/// format does not say which are, so a list of such pairs is sorted too.
fn sort_maps(message: &mut [u8], depth: usize) -> Option<()> {
    let all = fields(message).filter(|_| depth < DEPTH)?;
    for field in &all {
        sort_maps(message.get_mut(field.content..field.end)?, depth + 1);
    }
    for repeated in all.chunk_by(|one, other| one.tag == other.tag) {
        let is_entry = |field: &Field| {
            let entry = message.get(field.content..field.end).and_then(fields);
            let is_pair = |entry: Vec<Field>| entry.iter().all(|field| field.tag <= 2);
            entry.is_some_and(is_pair)
        };
        if !repeated.iter().all(is_entry) {
            continue;
        }
        let entries = repeated.iter();
        let entries = entries.map(|field| message.get(field.start..field.end));
        let mut entries: Vec<_> = entries.collect::<Option<_>>()?;
        entries.sort_unstable();
        let sorted = entries.concat();
        let range = repeated.first()?.start..repeated.last()?.end;
        message.get_mut(range)?.copy_from_slice(&sorted);
    }
    Some(())
}

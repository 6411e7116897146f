//! Parses and edits values in the named encoding without knowing their types.

use super::marks::{MARK, split_length};
use super::{METADATA_PREFIX, Tag};

/// The outermost level of an encoded value.
pub(super) enum Value<'a> {
    Record(Record<'a>),
    List(Vec<&'a [u8]>),
    /// The keys and values, alternating.
    Map(Vec<&'a [u8]>),
    Bytes(&'a [u8]),
    Other,
}

/// A struct or an enum variant.
pub(crate) struct Record<'a> {
    /// The bytes before the field count.
    pub(super) head: &'a [u8],
    pub(crate) version: u32,
    pub(crate) variant: Option<&'a str>,
    pub(crate) fields: Vec<Field<'a>>,
}

#[derive(Clone, Copy)]
pub(crate) struct Field<'a> {
    pub(crate) names: &'a str,
    pub(crate) value: &'a [u8],
    /// The writer has [marked](super::marks) it.
    pub(super) is_set: bool,
}

impl<'a> Value<'a> {
    /// Returns [`Other`](Self::Other) for a scalar, an option or malformed input.
    pub(super) fn parse(bytes: &'a [u8]) -> Self {
        Self::try_parse(bytes).unwrap_or(Self::Other)
    }

    fn try_parse(bytes: &'a [u8]) -> Option<Self> {
        let mut input = Cursor(bytes);
        Some(match input.tag()? {
            Tag::Structure | Tag::Variant => Self::Record(Record::parse(bytes)?),
            Tag::List => {
                let count = input.count()?;
                Self::List(input.values(count)?)
            }
            Tag::Map => {
                let count = input.count()?.checked_mul(2)?;
                Self::Map(input.values(count)?)
            }
            Tag::Bytes => Self::Bytes(input.sized()?),
            _ => Self::Other,
        })
    }
}

impl<'a> Record<'a> {
    pub(crate) fn parse(bytes: &'a [u8]) -> Option<Self> {
        let mut input = Cursor(bytes);
        let tag = input.tag()?;
        let version = u32::from_le_bytes(input.array()?);
        let variant = match tag {
            Tag::Structure => None,
            Tag::Variant => Some(input.name()?),
            _ => return None,
        };
        let head = input.consumed(bytes)?;
        let fields = (0..input.count()?).map(|_| input.field());
        Some(Self {
            head,
            version,
            variant,
            fields: fields.collect::<Option<_>>()?,
        })
    }
}

impl<'a> Field<'a> {
    pub(crate) fn new(names: &'a str, value: &'a [u8]) -> Self {
        Self {
            names,
            value,
            is_set: false,
        }
    }

    pub(super) fn write(self, out: &mut Vec<u8>) {
        let length = u16::try_from(self.names.len()).unwrap_or(u16::MAX);
        out.extend_from_slice(&length.to_le_bytes());
        out.extend_from_slice(self.names.as_bytes());
        write_count(self.value.len(), out);
        if self.is_set
            && let Some(last) = out.last_mut()
        {
            *last |= MARK;
        }
        out.extend_from_slice(self.value);
    }
}

/// Returns `true` if `bytes` are exactly one value, and so is each of its fields.
#[cfg(feature = "persistence")]
pub(crate) fn is_well_formed(bytes: &[u8]) -> bool {
    fn check(bytes: &[u8], depth: usize) -> bool {
        let inner = |value| check(value, depth + 1);
        depth <= super::DEPTH
            && Cursor(bytes).value() == Some(bytes)
            && match Value::parse(super::split_options(bytes).1) {
                Value::Record(record) => record.fields.iter().map(|field| field.value).all(inner),
                Value::List(values) | Value::Map(values) => values.into_iter().all(inner),
                Value::Bytes(_) | Value::Other => true,
            }
    }
    check(bytes, 0)
}

/// Writes a count or a length. Stored values are far smaller than its maximum.
pub(super) fn write_count(count: usize, out: &mut Vec<u8>) {
    out.extend_from_slice(&u32::try_from(count).unwrap_or(u32::MAX).to_le_bytes());
}

/// Appends `structure` to `out`, with an additional integer field for each of `metadata`.
pub(crate) fn write_with_metadata(structure: &[u8], metadata: &[(&str, u64)], out: &mut Vec<u8>) {
    let Some(record) = Record::parse(structure) else {
        return out.extend_from_slice(structure);
    };
    out.extend_from_slice(record.head);
    write_count(record.fields.len() + metadata.len(), out);
    record.fields.iter().for_each(|field| field.write(out));
    for &(names, number) in metadata {
        debug_assert!(names.starts_with(METADATA_PREFIX));
        let value = &[&METADATA_HEAD[..], &number.to_le_bytes()].concat();
        Field::new(names, value).write(out);
    }
}

/// The tag and the length of a metadata field's value.
const METADATA_HEAD: [u8; 2] = [Tag::Unsigned as u8, 8];

/// Returns a field that [`write_with_metadata`] added.
pub(crate) fn read_metadata(structure: &[u8], name: &str) -> Option<u64> {
    let record = Record::parse(structure)?;
    let field = record.fields.iter().find(|field| field.names == name)?;
    let digits = field.value.strip_prefix(&METADATA_HEAD)?;
    Some(u64::from_le_bytes(digits.try_into().ok()?))
}

/// The input that has not been parsed yet.
pub(super) struct Cursor<'a>(pub(super) &'a [u8]);

impl<'a> Cursor<'a> {
    pub(super) fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        self.0.split_off(..length)
    }

    pub(super) fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.take(N)?.try_into().ok()
    }

    pub(super) fn tag(&mut self) -> Option<Tag> {
        Tag::from_byte(u8::from_le_bytes(self.array()?))
    }

    pub(super) fn count(&mut self) -> Option<usize> {
        usize::try_from(u32::from_le_bytes(self.array()?)).ok()
    }

    pub(super) fn sized(&mut self) -> Option<&'a [u8]> {
        let length = self.count()?;
        self.take(length)
    }

    fn name(&mut self) -> Option<&'a str> {
        let length = u16::from_le_bytes(self.array()?);
        str::from_utf8(self.take(length.into())?).ok()
    }

    fn field(&mut self) -> Option<Field<'a>> {
        let names = self.name()?;
        let (length, is_set) = split_length(self.array()?);
        Some(Field {
            names,
            value: self.take(length)?,
            is_set,
        })
    }

    /// Returns what has been parsed since the input was `start`.
    fn consumed(&self, start: &'a [u8]) -> Option<&'a [u8]> {
        start.get(..start.len() - self.0.len())
    }

    fn values(&mut self, count: usize) -> Option<Vec<&'a [u8]>> {
        (0..count).map(|_| self.value()).collect()
    }

    /// Takes one whole value. It does not recurse, so any nesting is safe.
    pub(super) fn value(&mut self) -> Option<&'a [u8]> {
        let start = self.0;
        let mut pending = 1_usize;
        while pending > 0 {
            pending = (pending - 1).checked_add(self.skip_head()?)?;
        }
        self.consumed(start)
    }

    /// Skips a value up to its elements, and returns their number.
    fn skip_head(&mut self) -> Option<usize> {
        match self.tag()? {
            Tag::Some => return Some(1),
            Tag::List => return self.count(),
            Tag::Map => return self.count()?.checked_mul(2),
            Tag::Nothing | Tag::False | Tag::True | Tag::None => {}
            Tag::Unsigned | Tag::Signed | Tag::Duration | Tag::Moment | Tag::Character => {
                let [length] = self.array()?;
                self.take(length.into())?;
            }
            Tag::Float => {
                self.take(size_of::<f64>())?;
            }
            Tag::Text | Tag::Bytes => {
                self.sized()?;
            }
            tag @ (Tag::Structure | Tag::Variant) => {
                self.take(size_of::<u32>())?;
                if tag == Tag::Variant {
                    self.name()?;
                }
                for _ in 0..self.count()? {
                    self.field()?;
                }
            }
        }
        Some(0)
    }
}

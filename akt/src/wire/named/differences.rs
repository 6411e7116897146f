//! Reports how the values that any code decodes differ from their types.
//!
//! The report is collected in a thread-local, so [`observe`] can wrap the code that normally reads a
//! value, such as a handler's decoder or a saga's replay, and no check needs a reader of its own.

use core::cell::RefCell;
use core::num::NonZeroUsize;

use smallvec::SmallVec;

use super::METADATA_PREFIX;
use super::audit::Position;
use super::names::{present, shown};
use crate::wire::schema::WireType;

thread_local! {
    static CURRENT: RefCell<Option<Differences>> = const { RefCell::new(None) };
}

/// The fields that were skipped, and those that took a default. After a failure to decode, the
/// skipped ones include those that were not reached.
#[derive(Default)]
pub(crate) struct Differences {
    records: usize,
    /// Only the skipped fields that are [set](super::marks) are recorded.
    is_only_set: bool,
    unknown: Vec<Field>,
    missing: Vec<Field>,
    /// The set fields that a codec has ignored, if they are searched for.
    ignored: Option<Vec<String>>,
    /// A reference failed to decode. Some resolve only on a running node.
    pub(crate) has_unresolved_reference: bool,
}

struct Field {
    record: Record,
    /// `None` for a missing field.
    value: Option<Position>,
    /// Inline, since every field counts as unknown until it is read.
    name: SmallVec<u8, 24>,
}

impl Field {
    fn name(&self) -> &str {
        str::from_utf8(&self.name).unwrap_or_default()
    }
}

/// A struct, variant or argument list has a field that its type lacks, and lacks one that it has.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{old}` is stored, but the code has `{new}` instead; put `#[rename_from = \"{old}\"]` on \
     `{new}`, or give the value up with `drop_fields(\"{old}\")` if it is a field"
)]
pub(crate) struct Replaced {
    pub(crate) old: String,
    pub(crate) new: String,
}

/// Runs `decode`, and returns how the values that it has read differ from their types.
pub(crate) fn observe<T>(decode: impl FnOnce() -> T) -> (T, Differences) {
    let mut differences = Differences::default();
    let value = differences.observe(decode);
    (value, differences)
}

/// Looks for a field that this thread skips although its writer has [set](super::marks) it.
///
/// Unlike [`observe`], it takes no closure, so the generic code that opens a call has one path.
pub(crate) struct SkippedSetField {
    enclosing: Option<Box<Differences>>,
    /// The type that is decoded, if the search covers its codecs.
    coded: Option<WireType>,
}

impl SkippedSetField {
    pub(crate) fn search() -> Self {
        let own = Differences {
            is_only_set: true,
            ..Differences::default()
        };
        let enclosing = CURRENT.replace(Some(own)).map(Box::new);
        Self {
            enclosing,
            coded: None,
        }
    }

    /// Also searches the values with a codec, of which `ty` is the root.
    pub(crate) fn search_with_codecs(ty: WireType) -> Self {
        let mut search = Self::search();
        search.coded = Some(ty);
        update(|report| report.ignored = Some(Vec::new()));
        search
    }

    /// Returns the name of the first such field.
    pub(crate) fn finish(self) -> Option<String> {
        let first = |report: &mut Differences| {
            let field = report.unknown.first()?;
            Some(shown(field.name()).to_owned())
        };
        update(first).flatten().or_else(|| self.first_ignored())
    }

    fn first_ignored(&self) -> Option<String> {
        let ignored = update(|report| report.ignored.take())??;
        if ignored.is_empty() {
            return None;
        }
        let messages = self.coded?.messages();
        let is_dropped = |name: &str| messages.iter().any(|it| it.dropped.contains(&name));
        ignored.into_iter().find(|name| !is_dropped(name))
    }
}

pub(in crate::wire) fn is_searching_codecs() -> bool {
    update(|report| report.ignored.is_some()) == Some(true)
}

pub(in crate::wire) fn note_ignored(names: Vec<String>) {
    update(|report| report.ignored.as_mut().map(|all| all.extend(names)));
}

impl Drop for SkippedSetField {
    fn drop(&mut self) {
        CURRENT.set(self.enclosing.take().map(|enclosing| *enclosing));
    }
}

/// Decodes the arguments of a spawn. Fails if they set a field that `T` lacks.
pub(crate) fn decode_input<T: crate::wire::Wire>(bytes: &[u8]) -> Result<T, String> {
    let search = SkippedSetField::search_with_codecs(WireType::of::<T>());
    let value = T::decode_named(bytes, None).map_err(|error| error.to_string())?;
    match search.finish() {
        Some(field) => Err(format!(
            "they set the field `{field}`, which the host does not know"
        )),
        None => Ok(value),
    }
}

/// Holds the enclosing report while another is current, and restores it even after a panic.
struct Scope<'a> {
    own: &'a mut Differences,
    enclosing: Option<Differences>,
}

impl Drop for Scope<'_> {
    fn drop(&mut self) {
        *self.own = CURRENT.replace(self.enclosing.take()).unwrap_or_default();
        if self.own.has_unresolved_reference {
            note_unresolved_reference();
        }
    }
}

impl Differences {
    /// Like [`observe`], but adds to this report.
    pub(crate) fn observe<T>(&mut self, decode: impl FnOnce() -> T) -> T {
        let _scope = self.enter();
        decode()
    }

    fn enter(&mut self) -> Scope<'_> {
        let enclosing = CURRENT.replace(Some(core::mem::take(self)));
        Scope {
            own: self,
            enclosing,
        }
    }

    /// Returns `true` if a field with this name took its default.
    pub(crate) fn is_missing(&self, name: &str) -> bool {
        self.missing.iter().any(|field| field.name() == name)
    }

    /// Returns `true` if a field with this name was skipped.
    pub(crate) fn is_unknown(&self, name: &str) -> bool {
        self.unknown.iter().any(|field| field.name() == name)
    }

    /// Returns each distinct pair of an unknown and a missing field of one record.
    pub(crate) fn replaced(&self) -> Vec<Replaced> {
        debug_assert!(
            self.unknown.is_sorted_by_key(|field| field.record),
            "a record lists all of its fields before the next one begins"
        );
        let mut pairs: Vec<Replaced> = Vec::new();
        for missing in &self.missing {
            let first = self
                .unknown
                .partition_point(|it| it.record < missing.record);
            let rest = self.unknown.iter().skip(first);
            for unknown in rest.take_while(|it| it.record == missing.record) {
                let pair = Replaced {
                    old: unknown.name().to_owned(),
                    new: missing.name().to_owned(),
                };
                if !pairs.contains(&pair) {
                    pairs.push(pair);
                }
            }
        }
        pairs
    }
}

/// A destructor of another thread-local may still decode, so this must not panic.
fn update<T>(change: impl FnOnce(&mut Differences) -> T) -> Option<T> {
    let changed = CURRENT.try_with(|current| current.borrow_mut().as_mut().map(change));
    changed.ok().flatten()
}

pub(crate) fn note_unresolved_reference() {
    update(|report| report.has_unresolved_reference = true);
}

/// A second reader of a struct takes a field that the first has skipped.
pub(super) fn note_read_later(value: &[u8]) {
    let position = Some(Position::of(value));
    update(|report| report.unknown.retain(|field| field.value != position));
}

/// Numbers the structs, variants and argument lists of one report.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Record(NonZeroUsize);

impl Record {
    /// Returns `None` unless the thread is observed.
    pub(super) fn begin() -> Option<Self> {
        let number = update(|report| {
            report.records += 1;
            report.records
        });
        NonZeroUsize::new(number?).map(Self)
    }

    fn field(self, names: &str, value: Option<Position>) -> Field {
        Field {
            record: self,
            value,
            name: SmallVec::from(present(names).as_bytes()),
        }
    }

    pub(super) fn field_seen(self, names: &str, value: &[u8], is_set: bool) {
        update(|report| {
            if (is_set || !report.is_only_set) && !names.starts_with(METADATA_PREFIX) {
                let field = self.field(names, Some(Position::of(value)));
                report.unknown.push(field);
            }
        });
    }

    /// The type reads the field, or drops it on purpose.
    pub(super) fn field_known(self, value: &[u8]) {
        let position = Some(Position::of(value));
        update(|report| {
            // The fields of earlier records are not searched, since the sender controls their number.
            let is_it = |field: &Field| field.record == self && field.value == position;
            let mut fields = report.unknown.iter();
            let index = fields.rposition(|field| field.record < self || is_it(field));
            if let Some(index) = index.filter(|index| report.unknown.get(*index).is_some_and(is_it))
            {
                report.unknown.remove(index);
            }
        });
    }

    pub(super) fn field_missing(self, names: &str) {
        update(|report| {
            if !report.is_only_set {
                report.missing.push(self.field(names, None));
            }
        });
    }
}

//! Uses the traits that a type happens to have, where akt writes it with foreign code.
//!
//! A macro cannot see a type's impls, so it passes the results of [probes](super::ForeignProbe) as
//! constants.

use core::fmt::Debug;
use core::marker::PhantomData;
use std::collections::{BTreeMap, BTreeSet};

use crate::wire::adapter::Condition;
use crate::wire::check::without_checks;
use crate::wire::coded::{
    CodecKind, FieldType, MadeUp, UnwrittenField, WrittenField, changed, incomparable,
    partly_shown, unwritten,
};
use crate::wire::contents::secret_fields;
use crate::wire::document::Structure;
use crate::wire::{CodecError, MessageCodec, NamedWriter, Schema, SchemaWriter};

/// The type has neither `PartialEq` nor `Debug`.
pub const BY_NOTHING: u8 = 0;
/// The type has only `Debug`.
pub const BY_DEBUG: u8 = 1;
/// The type has only `PartialEq`.
pub const BY_EQ: u8 = 2;
/// The type has `PartialEq` and `Debug`.
pub const BY_BOTH: u8 = 3;
/// The type has `Debug`, but also a field that is declared to be skipped, so two values are not compared as a whole.
pub const BY_BLANKS: u8 = 4;

/// What `Debug` shows for the usual defaults. A number counts only as a field, because a random ID may be an
/// array of numbers. It must count alike at the end of a map, because a hash table's order differs between copies.
const BLANKS: [&str; 11] = [
    "\"\"", "None", "[]", "{}", ": false", ": 0,", ": 0 }", ": 0}", ": 0.0,", ": 0.0 }", ": 0.0}",
];

/// How the usual placeholders for a secret begin.
const PLACEHOLDERS: [&str; 5] = ["<redacted", "<REDACTED", "[redacted", "[REDACTED", "***"];

/// Returns `true` if two values are equal by one trait.
type Same<T> = fn(&T, &T) -> bool;

/// The trait with which a type is compared, as a type.
#[derive(Debug)]
pub struct ComparedBy<const BY: u8>;

/// Compares a value with what was read back.
pub trait Compares<T> {
    /// Compares with `PartialEq`.
    const EQUAL: Option<Same<T>> = None;
    /// Compares with `Debug`.
    const SHOWN_ALIKE: Option<Same<T>> = None;
    /// Counts the parts that `Debug` shows with a usual default.
    const COUNT_BLANKS: Option<fn(&T) -> usize> = None;
    /// Formats with `Debug`, with one field on each line.
    const SHOW: Option<fn(&T) -> String> = None;

    /// Returns `true` if `read_back` gives a value that is known to differ.
    fn differs(value: &T, read_back: impl Fn() -> Option<T>) -> bool {
        let same = Self::EQUAL.or(Self::SHOWN_ALIKE);
        same.is_some_and(|same| differs_by(same, value, read_back))
    }

    /// Returns `true` if `Debug` shows that a part is read back as a default. Unlike a whole comparison, this
    /// ignores the differences that `PartialEq` is meant to ignore, such as the scale of a decimal.
    fn is_blanked(value: &T, read_back: impl Fn() -> Option<T>) -> bool {
        Self::COUNT_BLANKS
            .is_some_and(|count| read_back().is_some_and(|copy| count(&copy) > count(value)))
    }
}

impl<T> Compares<T> for ComparedBy<BY_NOTHING> {}

impl<T: Debug> Compares<T> for ComparedBy<BY_BLANKS> {
    const COUNT_BLANKS: Option<fn(&T) -> usize> = Some(count_blanks::<T>);
    const SHOW: Option<fn(&T) -> String> = Some(show::<T>);
}

impl<T: Debug> Compares<T> for ComparedBy<BY_DEBUG> {
    const SHOWN_ALIKE: Option<Same<T>> = Some(is_shown_alike::<T>);
    const COUNT_BLANKS: Option<fn(&T) -> usize> = Some(count_blanks::<T>);
    const SHOW: Option<fn(&T) -> String> = Some(show::<T>);
}

impl<T: PartialEq> Compares<T> for ComparedBy<BY_EQ> {
    const EQUAL: Option<Same<T>> = Some(T::eq);
}

impl<T: PartialEq + Debug> Compares<T> for ComparedBy<BY_BOTH> {
    const EQUAL: Option<Same<T>> = Some(T::eq);
    const SHOWN_ALIKE: Option<Same<T>> = Some(is_shown_alike::<T>);
    const COUNT_BLANKS: Option<fn(&T) -> usize> = Some(count_blanks::<T>);
    const SHOW: Option<fn(&T) -> String> = Some(show::<T>);
}

fn show<T: Debug>(value: &T) -> String {
    format!("{value:#?}")
}

/// Two copies of a hash table show their entries in different orders.
fn sorted_lines(shown: &str) -> Vec<&str> {
    let mut lines: Vec<_> = shown.lines().collect();
    lines.sort_unstable();
    lines
}

fn is_shown_alike<T: Debug>(one: &T, other: &T) -> bool {
    sorted_lines(&show(one)) == sorted_lines(&show(other))
}

fn count_blanks<T: Debug>(value: &T) -> usize {
    let shown = format!("{value:?}");
    BLANKS
        .iter()
        .map(|blank| shown.matches(blank).count())
        .sum()
}

/// Returns a field's name without its case and separators, which serde may change.
fn letters(name: &str) -> String {
    let mut letters = name.to_lowercase();
    letters.retain(char::is_alphanumeric);
    letters
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

/// Returns each occurrence of a field in the output of `{:#?}`, without its name.
fn shown_field(shown: &str, name: &str) -> Vec<String> {
    let name = letters(name);
    let mut found = Vec::new();
    let mut lines = shown.lines().peekable();
    while let Some(line) = lines.next() {
        if let Some((label, start)) = line.trim_start().split_once(": ")
            && !label.starts_with('"')
            && letters(label) == name
        {
            let rest = core::iter::from_fn(|| lines.next_if(|next| indent(next) > indent(line)));
            // Two copies of a hash table show their entries in different orders.
            let mut rest: Vec<_> = rest.map(str::trim_start).collect();
            rest.sort_unstable();
            found.push(format!(": {start}{}", rest.concat()));
        }
    }
    found.sort_unstable();
    found
}

/// Returns `true` if a field is shown as nothing but a usual default, or as a newtype of one. Anything else may be
/// a redaction, even a word that looks like an enum's variant.
fn is_unredacted(shown: &str) -> bool {
    let value = shown.trim_start_matches(": ").trim_end_matches(',');
    let value = value.split_once('(').map_or(value, |(_, inner)| inner);
    ["\"\"", "None", "[]", "{}", "false", "0", "0.0"].contains(&value)
}

/// Returns `true` if a line in the output of `{:#?}` says that fields are left out.
fn is_omission(line: &str) -> bool {
    let line = line.trim_start().trim_end_matches(',');
    line == ".." || line.ends_with("{ .. }") || line.ends_with("(..)")
}

/// Returns the [`letters`] of the field or map key on a line in the output of `{:#?}`, and the start of its value.
fn split_label(line: &str) -> Option<(String, &str)> {
    let (label, start) = line.split_once(": ")?;
    let is_outside_text = label.matches('"').count().is_multiple_of(2);
    is_outside_text.then(|| (letters(label), start))
}

/// How serde treats the field to which a line in the output of `{:#?}` belongs.
#[derive(Clone, Copy, PartialEq)]
enum Place {
    /// The field, or one around it, is written and has no `flatten` part, so serde names the fields inside.
    Unflattened,
    /// The field is written, and has a `flatten` part. The value as a whole is in this place too.
    AroundFlattened,
    /// No field of this name is known to be written.
    Unwritten,
}

/// Returns the place of each name that is written wherever `shown` has it.
fn written_names(shown: &str, fields: &[WrittenField]) -> BTreeMap<String, Place> {
    let mut names = BTreeMap::new();
    let mut texts = BTreeSet::new();
    for field in fields {
        let name = letters(&field.name);
        if let Some(text) = &field.text {
            texts.insert((name.clone(), letters(text)));
        }
        let (place, count) = names.entry(name).or_insert((Place::Unflattened, 0_usize));
        *count += 1;
        if field.has_flattened {
            *place = Place::AroundFlattened;
        }
    }

    // An unwritten field can share its name with a written one, and a flattened enum often shares that of its tag.
    // A default is not counted, because `skip_serializing_if` may have left it out.
    let labels = shown.lines().filter_map(split_label);
    for (name, start) in labels.filter(|(_, start)| !is_unredacted(start)) {
        let is_tag = start.starts_with(char::is_alphabetic)
            && start.ends_with(['{', '('])
            && texts.contains(&(name.clone(), letters(start)));
        match names.get_mut(&name) {
            Some((_, count)) if *count > 0 && !is_tag => *count -= 1,
            _ => {
                names.remove(&name);
            }
        }
    }
    let names = names.into_iter();
    names.map(|(name, (place, _))| (name, place)).collect()
}

/// Returns each line in the output of `{:#?}` with its place.
fn placed_lines<'a>(shown: &'a str, written: &BTreeMap<String, Place>) -> Vec<(&'a str, Place)> {
    // Holds the indentation and the place of each enclosing field.
    let mut enclosing: Vec<(usize, Place)> = Vec::new();
    let mut lines = Vec::new();
    for line in shown.lines() {
        enclosing.retain(|(outer, _)| *outer < indent(line));
        let mut place = enclosing.last().map_or(Place::AroundFlattened, |it| it.1);
        if place != Place::Unflattened
            && let Some((name, _)) = split_label(line)
        {
            place = written.get(&name).copied().unwrap_or(Place::Unwritten);
            enclosing.push((indent(line), place));
        }
        lines.push((line, place));
    }
    lines
}

/// Fails if `Debug` admits that it hides a field which `flatten` also hides. No sample can then show that
/// `PartialEq` covers the field.
fn check_fully_shown<T, C: MessageCodec<T>, By: Compares<T>>(
    value: &T,
    encoded: &[u8],
    shown: &str,
) -> Result<(), CodecError> {
    // A derived `PartialEq` compares a redacted field, and a text that is written is no placeholder.
    let is_placeholder = |line: &str| {
        let mut found = PLACEHOLDERS.iter().filter(|it| line.contains(**it));
        By::EQUAL.is_none() && found.any(|it| !String::from_utf8_lossy(encoded).contains(*it))
    };
    if !is_placeholder(shown) && !shown.lines().any(is_omission) {
        return Ok(());
    }

    let written = written_names(shown, &C::written_fields(value));
    let mut previous = "";
    for (line, place) in placed_lines(shown, &written) {
        // A lock says that it omits fields, but shows its data.
        let is_lock = previous.trim_start().starts_with("poisoned: ");
        previous = line;
        let omits_fields = place != Place::Unflattened && is_omission(line) && !is_lock;
        if omits_fields || (place == Place::Unwritten && is_placeholder(line)) {
            return Err(partly_shown::<T>(C::NAME));
        }
    }
    Ok(())
}

/// Returns `true` if `Debug` shows that a value with a `flatten` part loses a field. The written fields are left out,
/// because `Debug` may show what is no part of a value, such as a decimal's scale.
fn loses_flattened<T, C: MessageCodec<T>>(
    value: &T,
    show: fn(&T) -> String,
    read_back: impl Fn() -> Option<T>,
) -> bool {
    let written = written_names(&show(value), &C::written_fields(value));
    let unwritten_lines = |value: &T| {
        let shown = show(value);
        let mut lines = placed_lines(&shown, &written);
        lines.retain(|(_, place)| *place == Place::Unwritten);
        let mut lines: Vec<_> = lines.into_iter().map(|it| it.0.to_owned()).collect();
        // Two copies of a hash table show their entries in different orders.
        lines.sort_unstable();
        lines
    };
    let same = |one: &T, other: &T| unwritten_lines(one) == unwritten_lines(other);
    differs_by(same, value, read_back)
}

fn differs_by<T>(
    same: impl Fn(&T, &T) -> bool,
    value: &T,
    read_back: impl Fn() -> Option<T>,
) -> bool {
    read_back().is_some_and(|copy| !same(&copy, value)) && is_repeatable(same, value, read_back)
}

/// A value equals nothing if it has a NaN, if a part such as an ID is made up whenever it is read, or if `Debug`
/// shows an address. Both copies are alive at once, so their addresses differ.
fn is_repeatable<T>(
    same: impl Fn(&T, &T) -> bool,
    value: &T,
    read_back: impl Fn() -> Option<T>,
) -> bool {
    let copies = read_back().zip(read_back());
    copies.is_some_and(|(first, second)| same(&first, &second)) && same(value, value)
}

/// Fails if `field` is set, or if no comparison of the type can tell. `PartialEq` has found no difference.
fn check_unset<T, C: MessageCodec<T>, By: Compares<T>>(
    value: &T,
    field: UnwrittenField,
    read_back: impl Fn() -> Option<T> + Copy,
) -> Result<(), CodecError> {
    let covers_field = |same: &dyn Fn(&T, &T) -> bool| {
        is_repeatable(same, value, read_back) && C::is_covered(value, field, same)
    };
    if By::EQUAL.is_some_and(|equal| covers_field(&equal)) {
        return Ok(());
    }
    if C::field_type(value, field) == FieldType::Empty {
        return Ok(());
    }
    let Some(((show, shown_alike), copy)) = By::SHOW.zip(By::SHOWN_ALIKE).zip(read_back()) else {
        return Err(unwritten::<T>(C::NAME, field.name));
    };

    // `Debug` also shows the caches that serde skips, so the field alone is compared if its name is found.
    let shown = |value: &T| shown_field(&show(value), field.name);
    let unset = shown(&copy);
    let is_revealed = !unset.is_empty() && unset.iter().all(|it| is_unredacted(it));
    let is_set = if is_revealed || covers_field(&|one, other| shown(one) == shown(other)) {
        shown(value) != unset
    } else if covers_field(&shown_alike) {
        !shown_alike(value, &copy)
    } else {
        return Err(unwritten::<T>(C::NAME, field.name));
    };
    if is_set {
        return Err(changed::<T>(C::NAME));
    }
    Ok(())
}

/// A comparison that can show whether `Display` has written the whole of a `T`.
#[diagnostic::on_unimplemented(
    message = "akt cannot tell whether the text of a `{T}` is read back as the same value",
    label = "needs `PartialEq` or `Debug`",
    note = "`via(… = text)` refuses a value that `Display` rounds or shortens; derive `PartialEq` for `{T}`"
)]
pub trait ComparesText<T>: Compares<T> {}

impl<T: Debug> ComparesText<T> for ComparedBy<BY_DEBUG> {}

impl<T: PartialEq> ComparesText<T> for ComparedBy<BY_EQ> {}

impl<T: PartialEq + Debug> ComparesText<T> for ComparedBy<BY_BOTH> {}

/// Visits the messages in a value, if the condition says that `T` is a wire type.
pub trait Visits<T> {
    /// Describes `T`.
    const DESCRIBE: Option<fn(&mut SchemaWriter)>;

    /// Writes the value to `out`, whose purpose is a visit.
    fn visit(value: &T, out: &mut NamedWriter<'_>);
}

impl<T> Visits<T> for Condition<false> {
    const DESCRIBE: Option<fn(&mut SchemaWriter)> = None;

    fn visit(_: &T, _: &mut NamedWriter<'_>) {}
}

impl<T: Schema> Visits<T> for Condition<true> {
    const DESCRIBE: Option<fn(&mut SchemaWriter)> = Some(SchemaWriter::visit::<T>);

    fn visit(value: &T, out: &mut NamedWriter<'_>) {
        value.put(out);
    }
}

/// The codec `C`, which also refuses to change a value, and visits the messages in it.
///
/// `Sent` describes a value that is a wire type only through adapters, as `Vec<(usize, User)>` is.
#[derive(Debug)]
pub struct Probed<C, const BY: u8, const HAS_SCHEMA: bool, Sent = ()>(
    PhantomData<(C, fn() -> Sent)>,
);

impl<T, C: MessageCodec<T>, const BY: u8, const HAS_SCHEMA: bool, Sent: Schema> MessageCodec<T>
    for Probed<C, BY, HAS_SCHEMA, Sent>
where
    ComparedBy<BY>: Compares<T>,
    Condition<HAS_SCHEMA>: Visits<T>,
{
    const NAME: &'static str = C::NAME;
    const IS_ADDRESS: bool = C::IS_ADDRESS;
    const STRUCTURE: Option<Structure> = C::STRUCTURE;
    const KIND: CodecKind = C::KIND;

    fn encode(value: &T, out: &mut Vec<u8>) -> Result<(), CodecError> {
        C::encode(value, out)
    }

    fn decode(bytes: &[u8]) -> Result<T, CodecError> {
        C::decode(bytes)
    }

    fn may_skip_data() -> bool {
        C::may_skip_data()
    }

    fn note_stored_address(encoded: &[u8]) {
        C::note_stored_address(encoded);
    }

    fn check_encoded(value: &T, encoded: &[u8]) -> Result<(), CodecError> {
        C::check_encoded(value, encoded)
    }

    fn check_unchanged(value: &T, encoded: &[u8], made_up: MadeUp) -> Result<(), CodecError> {
        let read_back = || without_checks(|| C::decode(encoded)).ok();
        // `PartialEq` may compare only an ID, so it does not vouch for the secrets.
        let secrets_of = |value: &T| secret_fields(|out| Self::visit(value, out));
        let secrets = secrets_of(value);
        if !secrets.is_empty() && read_back().is_some_and(|copy| secrets_of(&copy) != secrets) {
            return Err(changed::<T>(C::NAME));
        }

        C::check_written_fields(value, encoded, made_up)?;
        let equal = <ComparedBy<BY> as Compares<T>>::EQUAL;
        if equal.is_some_and(|equal| differs_by(equal, value, read_back)) {
            return Err(changed::<T>(C::NAME));
        }

        // Each secret is among these fields, and has been compared.
        let mut found = C::unwritten_fields(value);
        if found.fields.len() > secrets.len() {
            found.fields.sort_unstable();
            found.fields.dedup();
            for field in found.fields {
                check_unset::<T, C, ComparedBy<BY>>(value, field, read_back)?;
            }
        }

        // `Debug` also shows the caches that serde skips, so it is asked only if serde cannot tell.
        if !found.is_incomplete || (BY == BY_BLANKS && !found.has_flattened) {
            return Ok(());
        }
        if BY == BY_NOTHING && (found.has_flattened || !HAS_SCHEMA) {
            return Err(incomparable::<T>(C::NAME));
        }
        if found.has_flattened
            && let Some(show) = <ComparedBy<BY> as Compares<T>>::SHOW
        {
            let shown = show(value);
            check_fully_shown::<T, C, ComparedBy<BY>>(value, encoded, &shown)?;
            // An ordinary value is shown like its copy, which settles the remaining comparisons.
            let copy = read_back().map(|copy| show(&copy));
            if copy.is_some_and(|copy| copy == shown || sorted_lines(&copy) == sorted_lines(&shown))
            {
                return Ok(());
            }
            if loses_flattened::<T, C>(value, show, read_back) {
                return Err(changed::<T>(C::NAME));
            }
        }
        let differs = BY == BY_DEBUG && ComparedBy::<BY>::differs(value, read_back);
        if differs || ComparedBy::<BY>::is_blanked(value, read_back) {
            return Err(changed::<T>(C::NAME));
        }
        Ok(())
    }

    fn check_written_fields(value: &T, encoded: &[u8], made_up: MadeUp) -> Result<(), CodecError> {
        C::check_written_fields(value, encoded, made_up)
    }

    fn visit(value: &T, out: &mut NamedWriter<'_>) {
        <Condition<HAS_SCHEMA> as Visits<T>>::visit(value, out);
    }

    fn annotate_parts(schema: &mut SchemaWriter) {
        schema.annotate_coded_part(<Condition<HAS_SCHEMA> as Visits<T>>::DESCRIBE);
        schema.annotate_coded_part(Some(SchemaWriter::visit::<Sent>));
    }

    fn run_checks(value: &T, out: &mut NamedWriter<'_>) {
        C::run_checks(value, out);
    }

    fn put_comparable(value: &T, out: &mut NamedWriter<'_>) -> Result<(), CodecError> {
        C::put_comparable(value, out)
    }
}

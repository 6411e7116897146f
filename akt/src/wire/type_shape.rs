//! Describes a type to another node, which can then tell whether it would read the type's values.
//!
//! The schema check decodes stored values instead. Use this where the values are out of reach. It reports a type
//! that cannot read every possible value. It does not see the inside of a codec.

use std::collections::{BTreeMap, BTreeSet};

use rkyv::{Archive, Deserialize, Serialize};

use super::schema::{Member, Outline, WireType};

/// Starts the name of an array, which ends with its length.
const ARRAY: &str = "array of ";

/// A type and its parts, which refer to each other by their positions. The first is the type itself.
#[derive(Debug, Clone, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub(crate) struct TypeShape(Vec<ShapePart>);

#[derive(Debug, Clone, Default, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub(crate) struct ShapePart {
    form: Form,
    name: String,
    version: u32,
    /// The `from` type, which reads the earlier versions.
    previous: Option<usize>,
    /// The name of the codec that writes the type, or else empty.
    codec: String,
    /// The contents of a container.
    contents: Vec<usize>,
    /// A struct has one, without a name.
    variants: Vec<ShapeVariant>,
    /// The names in `drop_fields`.
    dropped: Vec<String>,
}

/// How the named encoding writes a type.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub(crate) enum Form {
    Bool,
    Integer,
    Float,
    Text,
    List,
    Map,
    Struct,
    Enum,
    Optional,
    /// It may read any other form.
    #[default]
    Other,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub(crate) struct ShapeVariant {
    /// The current name, then the former ones: `title|item`.
    names: String,
    fields: Vec<ShapeField>,
}

#[derive(Debug, Clone, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub(crate) struct ShapeField {
    /// The current name, then the former ones.
    names: String,
    part: usize,
    has_default: bool,
}

impl Form {
    fn of(outline: &Outline) -> Self {
        if outline.is_coded {
            return Self::Other;
        }
        if outline.is_message {
            let is_enum = matches!(outline.members.first(), Some(Member::Variant(_)));
            return if is_enum { Self::Enum } else { Self::Struct };
        }
        match outline.name.trim_start_matches("nonzero ") {
            "bool" => Self::Bool,
            "u8" | "u16" | "u32" | "u64" | "u128" | "i8" | "i16" | "i32" | "i64" | "i128" => {
                Self::Integer
            }
            "f32" | "f64" => Self::Float,
            "string" | "boxed string" => Self::Text,
            "list" | "boxed list" | "array" | "set" | "ordered set" => Self::List,
            "map" | "ordered map" => Self::Map,
            "option" => Self::Optional,
            _ => Self::Other,
        }
    }
}

impl TypeShape {
    pub(crate) fn of(ty: WireType) -> Self {
        let mut shape = Self(Vec::new());
        shape.add(ty, &mut BTreeMap::new());
        shape
    }

    /// Returns the position of the type. `messages` has those of the messages so far, which may be recursive.
    fn add(&mut self, ty: WireType, messages: &mut BTreeMap<&'static str, usize>) -> usize {
        let outline = ty.outline();
        if let ("" | "box", false, [inner]) = (&*outline.name, outline.is_message, &*outline.parts)
        {
            return self.add(*inner, messages);
        }
        let form = Form::of(&outline);
        let is_message = matches!(form, Form::Struct | Form::Enum);
        let position = self.0.len();
        if is_message {
            let first = *messages.entry(ty.rust_name).or_insert(position);
            if first != position {
                return first;
            }
        }

        self.0.push(ShapePart::default());
        let name = match outline.length {
            Some(length) => format!("{ARRAY}{length}"),
            None => outline.name.clone(),
        };
        let mut part = ShapePart {
            form,
            name,
            version: outline.version.unwrap_or(1),
            codec: outline.codec.clone(),
            dropped: outline.dropped.iter().map(|it| (*it).to_owned()).collect(),
            ..ShapePart::default()
        };
        if is_message {
            part.variants = self.add_members(&outline, messages);
            part.previous = outline.previous.map(|it| self.add(it, messages));
        } else if !outline.is_coded {
            let contents = outline.parts.iter();
            part.contents = contents.map(|it| self.add(*it, messages)).collect();
        }
        if let Some(slot) = self.0.get_mut(position) {
            *slot = part;
        }
        position
    }

    fn add_members(
        &mut self,
        outline: &Outline,
        messages: &mut BTreeMap<&'static str, usize>,
    ) -> Vec<ShapeVariant> {
        let all_names = |parent: &str, name: &str| {
            let mut renamed = outline.renamed.iter();
            let found = renamed.find(|it| it.parent == parent && current(it.names) == name);
            found.map_or(name, |it| it.names).to_owned()
        };
        let mut variants = Vec::new();
        if Form::of(outline) == Form::Struct {
            variants.push(ShapeVariant::default());
        }
        for (position, member) in outline.members.iter().enumerate() {
            match (member, variants.last_mut()) {
                (Member::Variant(name), _) => variants.push(ShapeVariant {
                    names: all_names("", name),
                    fields: Vec::new(),
                }),
                (Member::Field(name, ty), Some(variant)) => {
                    let parent = current(&variant.names);
                    let mut annotations = outline.annotations.iter();
                    let has_default = outline.implicit_defaults.contains(&position)
                        || annotations
                            .any(|it| it.has_default && it.variant == parent && it.field == name);
                    let field = ShapeField {
                        names: all_names(parent, name),
                        part: self.add(*ty, messages),
                        has_default,
                    };
                    variant.fields.push(field);
                }
                (Member::Field(..), None) => {}
            }
        }
        variants
    }

    /// Returns `true` if the type has a struct or an enum at any depth.
    pub(crate) fn has_message(&self) -> bool {
        let mut parts = self.0.iter();
        parts.any(|part| matches!(part.form, Form::Struct | Form::Enum))
    }

    /// Says why this type would fail to read a value of the type `sent`, or would lose one of its fields.
    pub(crate) fn problem_reading(&self, sent: &Self) -> Option<String> {
        let mut compared = BTreeSet::new();
        let mut pending = vec![(0, 0)];
        while let Some(pair) = pending.pop() {
            if compared.insert(pair)
                && let (Some(own), Some(theirs)) = (self.0.get(pair.0), sent.0.get(pair.1))
                && let Err(problem) = compare(own, theirs, pair, &mut pending)
            {
                return Some(problem);
            }
        }
        None
    }
}

/// Compares the top level of the two types at `positions`, and adds the pairs of their parts to `pending`.
fn compare(
    own: &ShapePart,
    sent: &ShapePart,
    positions: (usize, usize),
    pending: &mut Vec<(usize, usize)>,
) -> Result<(), String> {
    let name = &own.name;
    let contents = || own.contents.iter().copied();
    let sent_contents = || sent.contents.iter().copied();
    if is_narrower(own, sent) {
        let sent = &sent.name;
        return Err(format!(
            "`{name}` cannot hold every value of `{sent}`; keep the type"
        ));
    }
    if has_other_codec(own, sent) {
        return Err(format!("the codec of `{name}` has changed; keep the codec"));
    }
    match (own.form, sent.form) {
        (Form::Optional, Form::Optional) | (Form::List, Form::List) | (Form::Map, Form::Map) => {
            pending.extend(contents().zip(sent_contents()));
        }
        (Form::Optional, _) => pending.extend(contents().map(|inner| (inner, positions.1))),
        (Form::Other, _) | (_, Form::Other) => {
            if *name == sent.name {
                pending.extend(contents().zip(sent_contents()));
            }
        }
        (Form::Struct | Form::Enum, Form::Struct | Form::Enum) if own.version > sent.version => {
            let Some(previous) = own.previous else {
                let version = sent.version;
                return Err(format!(
                    "`{name}` cannot read version {version}; name that version's type in `from(…)`"
                ));
            };
            pending.push((previous, positions.1));
        }
        (form, sent_form) if form != sent_form => {
            let sent = &sent.name;
            return Err(format!(
                "`{name}` cannot be read from `{sent}`; keep the type"
            ));
        }
        _ if own.version < sent.version => {
            let version = sent.version;
            return Err(format!(
                "`{name}` is older than version {version}; keep that version"
            ));
        }
        _ => return compare_variants(own, sent, pending),
    }
    Ok(())
}

/// Returns `true` if a message has gained, lost or changed its codec. A `from` type cannot convert such a value.
fn has_other_codec(own: &ShapePart, sent: &ShapePart) -> bool {
    let is_plain = |part: &ShapePart| matches!(part.form, Form::Struct | Form::Enum);
    match (own.codec.is_empty(), sent.codec.is_empty()) {
        (true, true) => false,
        (true, false) => is_plain(own),
        (false, true) => is_plain(sent),
        // Two types of times or of references may read each other's text.
        (false, false) => own.name == sent.name && own.codec != sent.codec,
    }
}

/// Returns `true` if `own` reads only some values of `sent`, whatever their contents are.
fn is_narrower(own: &ShapePart, sent: &ShapePart) -> bool {
    match (own.form, sent.form) {
        (Form::Optional | Form::Other, _) => false,
        (_, Form::Optional) => true,
        (Form::Integer, Form::Integer) => {
            !Integers::of(&own.name).includes(Integers::of(&sent.name))
        }
        (Form::Float, Form::Float) => own.name == "f32" && sent.name == "f64",
        (Form::List, Form::List) => own.name.starts_with(ARRAY) && own.name != sent.name,
        _ => false,
    }
}

/// The values of an integer type.
#[derive(Clone, Copy)]
struct Integers {
    /// The number of bits, without the sign.
    bits: u32,
    has_negatives: bool,
    has_zero: bool,
}

impl Integers {
    fn of(name: &str) -> Self {
        let plain = name.trim_start_matches("nonzero ");
        let has_negatives = plain.starts_with('i');
        let width: u32 = plain.trim_start_matches(['i', 'u']).parse().unwrap_or(0);
        Self {
            bits: width.saturating_sub(u32::from(has_negatives)),
            has_negatives,
            has_zero: plain == name,
        }
    }

    fn includes(self, other: Self) -> bool {
        self.bits >= other.bits
            && (self.has_negatives || !other.has_negatives)
            && (self.has_zero || !other.has_zero)
    }
}

fn compare_variants(
    own: &ShapePart,
    sent: &ShapePart,
    pending: &mut Vec<(usize, usize)>,
) -> Result<(), String> {
    let is_new = |own: &&ShapeVariant| !sent.variants.iter().any(|it| meet(&own.names, &it.names));
    for theirs in &sent.variants {
        if let Some(variant) = find(&own.variants, |it| &it.names, &theirs.names) {
            compare_fields(own, variant, theirs, pending)?;
        } else if let Some(new) = own.variants.iter().find(is_new) {
            return Err(undeclared_rename(&own.name, &theirs.names, &new.names));
        } else {
            let name = &own.name;
            let variant = current(&theirs.names);
            return Err(format!("`{name}` lacks the variant `{variant}`; keep it"));
        }
    }
    Ok(())
}

fn compare_fields(
    owner: &ShapePart,
    own: &ShapeVariant,
    sent: &ShapeVariant,
    pending: &mut Vec<(usize, usize)>,
) -> Result<(), String> {
    let name = &owner.name;
    let is_lost = |theirs: &&ShapeField| {
        let known = own.fields.iter().map(|it| &it.names);
        !known
            .chain(&owner.dropped)
            .any(|names| meet(names, &theirs.names))
    };
    for field in &own.fields {
        if let Some(theirs) = find(&sent.fields, |it| &it.names, &field.names) {
            pending.push((field.part, theirs.part));
        } else if let Some(lost) = sent.fields.iter().find(is_lost) {
            let problem = undeclared_rename(name, &lost.names, &field.names);
            let lost = current(&lost.names);
            return Err(format!("{problem}, or add `drop_fields({lost:?})`"));
        } else if !field.has_default {
            let field = current(&field.names);
            return Err(format!(
                "`{field}` is new in `{name}`; give it a `#[default]`"
            ));
        }
    }
    Ok(())
}

fn undeclared_rename(owner: &str, old: &str, new: &str) -> String {
    let old = current(old);
    let new = current(new);
    format!("`{owner}` has `{new}` in place of `{old}`; put `#[rename_from = {old:?}]` on it")
}

/// Prefers a current name to a former one, as the decoder does.
fn find<'a, T>(items: &'a [T], names_of: fn(&T) -> &String, names: &str) -> Option<&'a T> {
    let has_same_name = |item: &&T| current(names_of(item)) == current(names);
    let found = items.iter().find(has_same_name);
    found.or_else(|| items.iter().find(|item| meet(names_of(item), names)))
}

fn current(names: &str) -> &str {
    names.split_once('|').map_or(names, |(name, _)| name)
}

fn meet(first: &str, second: &str) -> bool {
    first
        .split('|')
        .any(|name| second.split('|').any(|other| other == name))
}

#[cfg(test)]
mod tests {
    use std::num::{NonZeroI16, NonZeroU8};

    use super::*;
    use crate::wire::Wire;

    fn reads<Own: Wire, Sent: Wire>() -> bool {
        let own = TypeShape::of(WireType::of::<Own>());
        let sent = TypeShape::of(WireType::of::<Sent>());
        own.problem_reading(&sent).is_none()
    }

    /// Returns `true` if `Wide` reads every value of `Narrow`, but not the reverse.
    fn is_wider<Wide: Wire, Narrow: Wire>() -> bool {
        reads::<Wide, Narrow>() && !reads::<Narrow, Wide>() && reads::<Narrow, Narrow>()
    }

    #[test]
    fn type_must_hold_every_value() {
        assert!(is_wider::<u64, u32>());
        assert!(is_wider::<i128, i8>());
        assert!(is_wider::<i16, u8>());
        assert!(is_wider::<u8, NonZeroU8>());
        assert!(is_wider::<NonZeroI16, NonZeroU8>());
        assert!(is_wider::<f64, f32>());
        assert!(is_wider::<Option<u8>, u8>());
        assert!(is_wider::<Vec<u16>, [u16; 2]>());
        assert!(is_wider::<(bool, Vec<u32>), (bool, Vec<u16>)>());

        assert!(!reads::<u128, i8>());
        assert!(!reads::<i64, u64>());
        assert!(!reads::<[u16; 3], [u16; 2]>());
    }
}

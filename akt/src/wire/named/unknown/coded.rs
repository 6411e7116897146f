//! Keeps the fields that a codec has ignored, when the value around them changes.
//!
//! Three documents are compared: the *stored* one, the *known* one, which is that value as this release
//! writes it, and the *changed* one. A field that only the stored one has is put into the changed one.

use std::collections::{BTreeSet, HashMap};

use crate::wire::document::{Document, Member, Path, Structure, by_key, extra_paths, pair};
use crate::wire::named::audit::{CodedValue, Digest};

/// What becomes of a codec's value.
pub(super) enum Grafted {
    Kept(Vec<u8>),
    /// These fields belong to an element of a list that may have been changed or replaced.
    Unclear(BTreeSet<String>),
    /// The codec's format is unknown.
    Opaque,
}

/// Returns `true` if the codec has ignored a part of `stored`, and so writes it as `known`.
pub(in crate::wire::named) fn has_ignored_part(
    structure: Option<Structure>,
    stored: &[u8],
    known: &[u8],
) -> bool {
    if stored == known {
        return false;
    }
    let parsed = structure.and_then(|it| Some(((it.parse)(stored)?, (it.parse)(known)?)));
    match parsed {
        Some((stored, known)) => !extra_paths(&stored, &known).is_empty(),
        None => known.len() < stored.len(),
    }
}

/// Returns `changed` with the fields of `value` that the codec has ignored, except for the `dropped` ones.
pub(super) fn graft(value: &CodedValue, dropped: &BTreeSet<String>, changed: &[u8]) -> Grafted {
    let Some(Structure { parse, write, .. }) = value.codec.structure else {
        return Grafted::Opaque;
    };
    let (Some(stored), Some(known), Some(document)) =
        (parse(&value.stored), parse(&value.known), parse(changed))
    else {
        return Grafted::Opaque;
    };
    let with = |paths: &BTreeSet<Path>, mut document: Document| {
        let mut grafter = Grafter {
            paths,
            path: Path::new(),
            unclear: BTreeSet::new(),
        };
        grafter.graft(&stored, &known, &mut document);
        let mut bytes = Vec::new();
        write(&document, &mut bytes);
        (bytes, grafter.unclear)
    };

    // The type may read a field that it does not write, such as an alias. That must not be put back.
    let expected = (value.codec.meaning)(changed);
    let is_ignored = |paths: &BTreeSet<Path>| {
        let (bytes, _) = with(paths, document.clone());
        (value.codec.meaning)(&bytes) == expected
    };
    let mut paths = extra_paths(&stored, &known);
    paths.retain(|path| path.last().is_none_or(|name| !dropped.contains(name)));
    if !is_ignored(&paths) {
        paths.retain(|path| is_ignored(&BTreeSet::from([path.clone()])));
    }

    match with(&paths, document) {
        (bytes, unclear) if unclear.is_empty() => Grafted::Kept(bytes),
        (_, unclear) => Grafted::Unclear(unclear),
    }
}

/// A hash that ignores the order of fields, which differs between two copies of a hash map.
fn digest(document: &Document) -> Digest {
    fn canonical(document: &Document) -> Vec<u8> {
        let (tag, parts) = match document {
            Document::Leaf(bytes) => (0, vec![bytes.clone()]),
            Document::List(elements) => (1, elements.iter().map(canonical).collect()),
            Document::Fields(members) => {
                let part = |it: &Member| [it.key.clone(), canonical(&it.value)].concat();
                let mut parts: Vec<_> = members.iter().map(part).collect();
                parts.sort_unstable();
                (2, parts)
            }
        };
        let content = parts.concat();
        [&[tag], &content.len().to_le_bytes()[..], &content].concat()
    }
    Digest::of(&canonical(document))
}

fn first_field(document: &Document) -> Option<Digest> {
    match document {
        Document::Fields(members) => Some(digest(&Document::Fields(members.get(..1)?.to_vec()))),
        _ => None,
    }
}

struct Grafter<'a> {
    /// The fields to put back.
    paths: &'a BTreeSet<Path>,
    path: Path,
    unclear: BTreeSet<String>,
}

impl Grafter<'_> {
    fn graft(&mut self, stored: &Document, known: &Document, changed: &mut Document) {
        match (stored, known, changed) {
            _ if stored == known => {}
            (Document::Fields(stored), Document::Fields(known), Document::Fields(changed)) => {
                self.fields(stored, known, changed);
            }
            (Document::List(stored), Document::List(known), Document::List(changed)) => {
                self.list(pair(stored, known), changed);
            }
            // The value was removed, or is now another variant.
            _ => {}
        }
    }

    fn fields(&mut self, stored: &[Member], known: &[Member], changed: &mut Vec<Member>) {
        let known = by_key(known);
        let mut current: HashMap<&[u8], &mut Document> = changed
            .iter_mut()
            .map(|it| (&*it.key, &mut it.value))
            .collect();
        let mut kept = Vec::new();
        for member in stored {
            self.path.push(member.name.clone());
            match (known.get(&*member.key), current.get_mut(&*member.key)) {
                (Some(known), Some(changed)) => self.graft(&member.value, known, changed),
                (None, None) if self.paths.contains(&self.path) => kept.push(member.clone()),
                _ => {}
            }
            self.path.pop();
        }
        // Of the alternatives of a Protocol Buffers `oneof`, the last one counts, so these come first.
        changed.splice(..0, kept);
    }

    /// An element is recognized by its value, or else by a first field that no other new element has.
    fn list(&mut self, old: Vec<(&Document, &Document)>, changed: &mut [Document]) {
        let mut new: HashMap<Digest, Vec<&mut Document>> = HashMap::new();
        for element in changed.iter_mut().rev() {
            new.entry(digest(element)).or_default().push(element);
        }
        let mut departed = Vec::new();
        for (stored, known) in old {
            match new.get_mut(&digest(known)).and_then(Vec::pop) {
                Some(element) => self.graft(stored, known, element),
                None => departed.push((stored, known)),
            }
        }

        let mut arrived: HashMap<Option<Digest>, Vec<&mut Document>> = HashMap::new();
        for element in new.into_values().flatten() {
            let first = first_field(element);
            arrived.entry(first).or_default().push(element);
        }
        let mut counts: HashMap<Option<Digest>, usize> = HashMap::new();
        for (_, known) in &departed {
            *counts.entry(first_field(known)).or_default() += 1;
        }
        departed.retain(|(stored, known)| {
            let first = first_field(known);
            let is_unique = first.is_some() && counts.get(&first) == Some(&1);
            let Some([element]) = arrived.get_mut(&first).map(Vec::as_mut_slice) else {
                return true;
            };
            if is_unique {
                self.graft(stored, known, element);
                arrived.remove(&first);
            }
            !is_unique
        });

        // If nothing has taken their place, the others were removed.
        if arrived.is_empty() {
            return;
        }
        for (stored, known) in departed {
            for path in extra_paths(stored, known) {
                let path = [self.path.as_slice(), &path].concat();
                if self.paths.contains(&path) {
                    self.unclear.extend(path.last().cloned());
                }
            }
        }
    }
}

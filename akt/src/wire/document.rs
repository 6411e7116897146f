//! The output of a codec as a tree, which shows the fields that the codec's type ignores. A stored value keeps
//! them, and a call that sets one is refused.

use std::collections::{BTreeSet, HashMap};

/// The names from the root of a document to a field. The elements of a list have the path of the list.
pub(super) type Path = Vec<String>;

/// The most fields of one value that are tested, since each test decodes the whole value.
const TESTED_FIELDS: usize = 64;

/// How the output of a codec is divided into fields.
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
pub struct Structure {
    /// Returns `None` if the bytes are not in the format.
    pub(super) parse: fn(&[u8]) -> Option<Document>,
    pub(super) write: fn(&Document, &mut Vec<u8>),
    /// The encodings of zero, `false`, null and empty text, unless the format omits a field with such a value.
    pub(super) blanks: &'static [&'static [u8]],
}

impl Structure {
    /// Returns the names of the fields that `sent` sets, and that the type which writes it as `known` ignores.
    ///
    /// The format does not say what a field's default is, so a blank one is not set.
    pub(super) fn ignored_set_fields(
        self,
        sent: &[u8],
        known: &[u8],
        meaning: fn(&[u8]) -> Option<Vec<u8>>,
    ) -> Vec<String> {
        if sent == known {
            return Vec::new();
        }
        let Some((document, known)) = (self.parse)(sent).zip((self.parse)(known)) else {
            return Vec::new();
        };
        let paths = extra_paths_where(&document, &known, &|value| !self.is_blank(value));

        // The type may read a field that it does not write, such as an alias.
        let is_ignored = |path: &Path| {
            let mut without = document.clone();
            without.remove(path);
            let mut bytes = Vec::new();
            (self.write)(&without, &mut bytes);
            meaning(&bytes) == meaning(sent)
        };
        let ignored = paths.into_iter().take(TESTED_FIELDS).filter(is_ignored);
        ignored.filter_map(|mut path| path.pop()).collect()
    }

    fn is_blank(self, value: &Document) -> bool {
        match value {
            Document::Leaf(bytes) => self.blanks.contains(&bytes.as_slice()),
            Document::List(elements) => elements.is_empty(),
            Document::Fields(members) => members.iter().all(|it| self.is_blank(&it.value)),
        }
    }
}

/// A value in a self-describing format.
#[derive(Debug, Clone, PartialEq)]
#[allow(dead_code, reason = "each format has a feature of its own")]
pub(super) enum Document {
    /// The encoding of a value that contains no others.
    Leaf(Vec<u8>),
    List(Vec<Self>),
    /// A struct or a map, in its stored order.
    Fields(Vec<Member>),
}

#[derive(Debug, Clone, PartialEq)]
#[allow(dead_code, reason = "each format has a feature of its own")]
pub(super) struct Member {
    /// The name for errors and for `drop_fields`.
    pub(super) name: String,
    /// The name as the format encodes it.
    pub(super) key: Vec<u8>,
    pub(super) value: Document,
}

impl Document {
    fn remove(&mut self, path: &[String]) {
        match (self, path) {
            (Self::List(elements), _) => elements.iter_mut().for_each(|it| it.remove(path)),
            (Self::Fields(members), [name]) => members.retain(|it| it.name != *name),
            (Self::Fields(members), [name, rest @ ..]) => {
                for member in members.iter_mut().filter(|it| it.name == *name) {
                    member.value.remove(rest);
                }
            }
            _ => {}
        }
    }
}

pub(super) fn by_key(members: &[Member]) -> HashMap<&[u8], &Document> {
    members.iter().map(|it| (&*it.key, &it.value)).collect()
}

/// Returns the paths of the fields that only `stored` has.
#[cfg(any(feature = "cluster", feature = "persistence"))]
pub(super) fn extra_paths(stored: &Document, known: &Document) -> BTreeSet<Path> {
    extra_paths_where(stored, known, &|_| true)
}

fn extra_paths_where(
    stored: &Document,
    known: &Document,
    counts: &dyn Fn(&Document) -> bool,
) -> BTreeSet<Path> {
    let mut paths = BTreeSet::new();
    let mut pending = vec![(stored, known, Path::new())];
    while let Some((stored, known, path)) = pending.pop() {
        match (stored, known) {
            (Document::Fields(stored), Document::Fields(known)) => {
                let known = by_key(known);
                for member in stored {
                    let path = || [path.as_slice(), std::slice::from_ref(&member.name)].concat();
                    match known.get(&*member.key) {
                        Some(known) if **known == member.value => {}
                        Some(known) => pending.push((&member.value, known, path())),
                        None if counts(&member.value) => drop(paths.insert(path())),
                        None => {}
                    }
                }
            }
            (Document::List(stored), Document::List(known)) => {
                let pairs = pair(stored, known).into_iter();
                pending.extend(pairs.map(|(stored, known)| (stored, known, path.clone())));
            }
            _ => {}
        }
    }
    paths
}

/// Pairs each stored element with what it was read as. The elements of a set have another order each time.
pub(super) fn pair<'a>(
    stored: &'a [Document],
    known: &'a [Document],
) -> Vec<(&'a Document, &'a Document)> {
    let mut pairs: Vec<_> = stored.iter().zip(known).collect();
    let (strays, mut others): (Vec<_>, Vec<_>) = pairs
        .extract_if(.., |(stored, known)| !agree(stored, known))
        .unzip();
    let mut unmatched = Vec::new();
    for stored in strays {
        match others.iter().position(|known| agree(stored, known)) {
            Some(index) => pairs.push((stored, others.remove(index))),
            None => unmatched.push(stored),
        }
    }
    // The type writes these in another form than it has read them.
    pairs.extend(unmatched.into_iter().zip(others));
    pairs
}

/// Returns `true` if the two have the same values in the fields that both have, apart from lists.
fn agree(stored: &Document, known: &Document) -> bool {
    match (stored, known) {
        (Document::Fields(stored), Document::Fields(known)) => {
            let known = by_key(known);
            let agrees = |it: &Member| known.get(&*it.key).is_none_or(|k| agree(&it.value, k));
            stored.iter().all(agrees)
        }
        (Document::List(stored), Document::List(known)) => stored.len() == known.len(),
        _ => stored == known,
    }
}

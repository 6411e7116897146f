//! Topic names and wildcard patterns.
//!
//! A name consists of dot-separated words, such as `orders.eu.placed`. In a pattern, `*` matches
//! one word and a final `>` matches one or more.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use crate::base::limits::TOPIC_NAME_BYTES_MAX;
use crate::pattern::topic::word_index::{Word, WordIndex};

const ONE: &str = "*";
const REST: &str = ">";

/// How many topics in a row fail to match before a search skips ahead, which costs as much as several matches.
const MISMATCHES_BEFORE_SKIP: usize = 16;

/// Whether `text` is the name of a topic.
pub(super) fn is_name(text: &str) -> bool {
    text.len() <= TOPIC_NAME_BYTES_MAX && text.split('.').all(is_word)
}

fn is_word(word: &str) -> bool {
    !word.is_empty()
        && !word
            .chars()
            .any(|char| matches!(char, '*' | '>') || char.is_whitespace() || char.is_control())
}

/// A name with wildcards. A name without any is a pattern that matches itself.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pattern(Arc<str>);

impl Pattern {
    /// Parses a pattern, returning `None` if it is invalid.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let words = text.strip_suffix(REST).map(|head| head.strip_suffix('.'));
        let words = match words {
            // `>` alone.
            Some(None) if text == REST => "",
            Some(None) => return None,
            Some(Some("")) => return None,
            Some(Some(head)) => head,
            None => text,
        };
        let fits = text.len() <= TOPIC_NAME_BYTES_MAX
            && (text == REST || words.split('.').all(|word| word == ONE || is_word(word)));
        fits.then(|| Self(text.into()))
    }

    pub(super) fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the topics that match.
    pub(super) fn select<'a, T>(
        &'a self,
        topics: &'a BTreeMap<Arc<str>, T>,
        index: &WordIndex,
    ) -> Vec<(&'a Arc<str>, &'a T)> {
        self.finish_search(self.search(topics), topics, index)
    }

    /// Runs `search` to its end, unless fewer topics have one of the words that follow a wildcard.
    ///
    /// The lengths of these lists are not known, so it advances all of them in step.
    fn finish_search<'a, T>(
        &self,
        search: impl Iterator<Item = Option<(&'a Arc<str>, &'a T)>>,
        topics: &'a BTreeMap<Arc<str>, T>,
        index: &WordIndex,
    ) -> Vec<(&'a Arc<str>, &'a T)> {
        let parts = self.0.split('.').enumerate();
        let mut lists: Vec<_> = parts
            .skip_while(|(_, part)| *part != ONE)
            .filter(|(_, part)| !matches!(*part, ONE | REST))
            .map(|(position, part)| Word::at(position, part))
            .map(|word| (word, index.names_with(word)))
            .collect();

        let mut found = Vec::new();
        for topic in search {
            found.extend(topic);
            for (word, names) in &mut lists {
                if names.next().is_none() {
                    let names = index.names_with(*word).filter(|name| self.matches(name));
                    return names
                        .filter_map(|name| topics.get_key_value(name))
                        .collect();
                }
            }
        }
        found
    }

    /// Yields an item for each topic that it matches the pattern against, which is `None` for a mismatch.
    ///
    /// After several mismatches, it skips the topics that fail in the same word. So the cost depends on the number of
    /// words that the wildcards stand for, and not on the other topics.
    fn search<'a, T>(
        &'a self,
        topics: &'a BTreeMap<Arc<str>, T>,
    ) -> impl Iterator<Item = Option<(&'a Arc<str>, &'a T)>> {
        let from =
            move |first: &str| topics.range::<str, _>((Bound::Included(first), Bound::Unbounded));
        let prefix = self.0.split(['*', '>']).next().unwrap_or_default();
        let mut following = from(prefix);
        let mut mismatches = 0;
        std::iter::from_fn(move || {
            let (name, topic) = following
                .next()
                .filter(|(name, _)| name.starts_with(prefix))?;
            if self.matches(name) {
                mismatches = 0;
                return Some(Some((name, topic)));
            }
            mismatches += 1;
            if mismatches == MISMATCHES_BEFORE_SKIP {
                mismatches = 0;
                following = from(&self.bound_after(name)?);
            }
            Some(None)
        })
    }

    /// Takes a name that does not match. Returns a text that sorts after it, and not after any later name that
    /// matches, or `None` if there can be no such name.
    fn bound_after(&self, name: &str) -> Option<String> {
        // The bound first collects the words that match, each with its dot.
        let mut bound = String::with_capacity(name.len() + 1);
        let mut words = name.split('.');
        let mut parts = self.0.split('.').peekable();
        let mut is_below_wildcard = false;
        while let Some(part) = parts.next() {
            let Some(word) = words.next() else {
                // The name is too short, so the very next one may match.
                return Some(format!("{name}\0"));
            };
            if part != ONE && part != word {
                let separator = if parts.peek().is_some() { "." } else { "" };
                let sibling = [bound.as_str(), part, separator].concat();
                if name < sibling.as_str() {
                    return Some(sibling);
                }
                break;
            }
            is_below_wildcard |= part == ONE;
            bound.push_str(word);
            bound.push('.');
        }

        // No later name that starts with these words matches. A slash is the character after a dot.
        bound.pop();
        bound.push('/');
        is_below_wildcard.then_some(bound)
    }

    pub(super) fn matches(&self, name: &str) -> bool {
        let mut words = name.split('.');
        for part in self.0.split('.') {
            match (part, words.next()) {
                (REST, Some(_)) => return true,
                (_, None) => return false,
                (part, Some(word)) if part != ONE && part != word => return false,
                _ => {}
            }
        }
        words.next().is_none()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use super::{MISMATCHES_BEFORE_SKIP, Pattern, TOPIC_NAME_BYTES_MAX, WordIndex, is_name};

    #[test]
    fn names_are_dot_separated_words() {
        for name in ["prices", "orders.eu", "ä.b-c_d.1"] {
            assert!(is_name(name), "{name}");
        }
        let long = "x".repeat(TOPIC_NAME_BYTES_MAX + 1);
        for text in [
            "", ".", "a.", ".a", "a..b", "a b", "a\n", "*", "a.>", "a.b*", &long,
        ] {
            assert!(!is_name(text), "{text}");
        }
        assert!(is_name(&long[1..]));
    }

    #[test]
    fn patterns_have_wildcards_for_whole_words() {
        for text in ["a", "*", ">", "a.*", "*.a", "a.>", "a.*.c.>", "*.>"] {
            let pattern = Pattern::parse(text).unwrap_or_else(|| panic!("{text}"));
            assert_eq!(pattern.as_str(), text);
        }
        let long = format!("{}.>", "x".repeat(TOPIC_NAME_BYTES_MAX - 1));
        for text in [
            "", ".>", "a>", ">.a", "a.>.b", "a*", "a.b*.c", "a..>", "*.", ">>", "a b", &long,
        ] {
            assert_eq!(Pattern::parse(text), None, "{text}");
        }
    }

    fn topics(names: impl IntoIterator<Item = String>) -> BTreeMap<Arc<str>, ()> {
        names.into_iter().map(|name| (name.into(), ())).collect()
    }

    fn index_of(topics: &BTreeMap<Arc<str>, ()>) -> WordIndex {
        let mut index = WordIndex::default();
        for name in topics.keys() {
            index.insert(name);
        }
        index
    }

    #[test]
    fn pattern_examines_only_the_topics_with_its_rarest_word() {
        let common = (0..1000).map(|id| format!("room.{id}.posts.new"));
        let rare = ["room.5.alerts", "room.7.alerts.new", "user.5.alerts"];
        let topics = topics(common.chain(rare.map(String::from)));
        let index = index_of(&topics);
        for (text, matching) in [
            ("room.*.alerts", 1),
            ("room.*.alerts.>", 1),
            ("*.*.alerts", 2),
            ("*.*.alerts.*", 1),
            ("room.*.alerts.new", 1),
            ("room.*.posts.old", 0),
        ] {
            let pattern = Pattern::parse(text).unwrap();
            let mut steps = 0;
            let search = pattern.search(&topics).inspect(|_| steps += 1);
            let found = pattern.finish_search(search, &topics, &index);
            assert_eq!(found.len(), matching, "{text}");
            assert!(steps <= rare.len() + 1, "{text}: {steps} steps");
        }
    }

    #[test]
    fn pattern_skips_the_topics_that_its_words_exclude() {
        let ids = 0..1000;
        let topics =
            topics(ids.flat_map(|id| ["room", "user"].map(|kind| format!("{kind}.{id}.posts"))));
        let index = index_of(&topics);
        for (text, matching) in [
            ("room.1.*", 1),
            ("room.1.>", 1),
            ("room.1.posts", 1),
            ("room.1", 0),
            ("shop.*", 0),
            ("*.500.posts", 2),
            ("*.500.>", 2),
            ("*.500", 0),
            ("*", 0),
        ] {
            let pattern = Pattern::parse(text).unwrap();
            assert_eq!(pattern.select(&topics, &index).len(), matching, "{text}");
            // Under each of the two first words, it skips to the matching topics, and then past the others.
            let limit = matching + 2 * 2 * MISMATCHES_BEFORE_SKIP;
            assert!(pattern.search(&topics).count() <= limit, "{text}");
        }
    }

    /// Returns all texts of up to three of `words`.
    fn combinations(words: &[&str]) -> Vec<String> {
        let extend = |heads: &[String]| -> Vec<String> {
            let longer = heads
                .iter()
                .flat_map(|head| words.iter().map(move |word| format!("{head}.{word}")));
            longer.collect()
        };
        let one: Vec<_> = words.iter().map(|word| word.to_string()).collect();
        let two = extend(&one);
        let three = extend(&two);
        [one, two, three].concat()
    }

    #[test]
    fn pattern_selects_every_topic_that_it_matches() {
        // A hyphen sorts before a dot, and a slash after it.
        let names = combinations(&["a", "a-", "a/", "ab", "ä"]);
        let patterns = combinations(&["a", "a-", "a/", "b", "*", ">"]);
        let topics = topics(names);
        let index = index_of(&topics);
        for pattern in patterns.iter().filter_map(|text| Pattern::parse(text)) {
            let (matching, others): (Vec<_>, Vec<_>) =
                topics.keys().partition(|name| pattern.matches(name));
            let found = pattern.select(&topics, &index).into_iter();
            let found: Vec<_> = found.map(|(name, ())| name).collect();
            assert_eq!(found, matching, "{pattern:?}");

            // A search can skip ahead from any mismatch.
            for name in others {
                let bound = pattern.bound_after(name).map(Arc::<str>::from);
                assert!(
                    bound.as_ref().is_none_or(|bound| bound > name),
                    "{pattern:?} at {name}"
                );
                if let Some(next) = matching.iter().find(|next| **next > name) {
                    assert!(
                        bound.is_some_and(|bound| bound <= **next),
                        "{pattern:?} at {name}"
                    );
                }
            }
        }
    }

    #[test]
    fn patterns_match_topic_names() {
        let cases = [
            ("a.b", "a.b", true),
            ("a.b", "a", false),
            ("a.b", "a.b.c", false),
            ("a.*", "a.b", true),
            ("a.*", "a", false),
            ("a.*", "a.b.c", false),
            ("a.>", "a.b", true),
            ("a.>", "a.b.c", true),
            ("a.>", "a", false),
            ("a.>", "b.c", false),
            (">", "a", true),
            (">", "a.b.c", true),
            ("*.b.>", "a.b.c", true),
            ("*.b.>", "a.c.c", false),
            ("*", "a", true),
            ("*", "a.b", false),
        ];
        for (pattern, name, expected) in cases {
            let matches = Pattern::parse(pattern).unwrap().matches(name);
            assert_eq!(matches, expected, "{pattern} on {name}");
        }
    }
}

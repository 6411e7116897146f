//! Schema lock files, which detect unintended changes to wire types and names.
//!
//! A lock file records the names, IDs and fingerprints of the actors, protocols and messages that a
//! test lists, and the keys, stored fields and events of those that are durable. Commit the file, so that
//! changes that affect older nodes or stored data show up in code review.
//!
//! ```
//! # use akt::prelude::*;
//! # #[actor(remote)] struct Account;
//! # #[handlers] impl Account { #[handler] pub fn balance(&self) -> u64 { 0 } }
//! # #[protocol(remote)] trait Ledger { fn post(&self, amount: u64) -> u64; }
//! # #[message] struct Transfer { amount: u64 }
//! use akt::schema::SchemaLock;
//!
//! // #[test]
//! fn schema_is_compatible() {
//!     SchemaLock::new()
//!         .actor::<Account>()
//!         .protocol::<dyn Ledger>()
//!         .message::<Transfer>()
//!         .check("contracts.txt")
//!         .unwrap_or_else(|error| panic!("{error}"));
//! }
//! ```
//!
//! Run `AKT_LOCK=write cargo test` to create or update the file.
//!
//! A list that is written by hand omits the types that are added later. With the feature `cluster`,
//! `NodeBuilder::schema_lock` returns a lock with everything that a node registers.

#[cfg(feature = "cluster")]
mod registered;

use std::any::type_name;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

#[cfg(feature = "cluster")]
pub(crate) use self::registered::{AddToLock, Contracts};
use crate::actor::{Actor, Contract, Crosses, Message, MethodInfo, WireProtocol, type_arguments};
use crate::wire::{Wire, fingerprint};

/// The environment variable that switches from checking the file to writing it.
const VARIABLE: &str = "AKT_LOCK";

const MESSAGE: &str = "message";

/// The kinds of the entries for stored data.
const KEY: &str = "key";
const MAP: &str = "map";
const STATE: &str = "state";
const EVENTS: &str = "events";

/// A snapshot of wire schemas, which [`check`](Self::check) compares with a lock file.
#[derive(Debug, Clone, Default)]
#[must_use = "a schema lock does nothing until `check` is called"]
pub struct SchemaLock {
    /// Keyed by kind and name.
    entries: BTreeMap<(&'static str, String), String>,
    /// Names used by two different types.
    twice: Vec<String>,
}

impl SchemaLock {
    /// Creates an empty snapshot.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds the name, methods and method fingerprints of an actor or grain. If it is durable, also
    /// adds its key, its stored fields and its events.
    pub fn actor<A: Actor>(self) -> Self {
        let methods = <A::Protocol as WireProtocol>::methods();
        let name = <A::Protocol as WireProtocol>::name().text;
        let lock = self.methods("actor", name.to_owned(), methods);
        #[cfg(feature = "persistence")]
        if let Some(durability) = A::DURABILITY {
            return lock.stored(name, durability.describe);
        }
        lock
    }

    #[cfg(feature = "persistence")]
    fn stored(self, name: &str, describe: fn(&mut crate::actor::StoredSchema)) -> Self {
        let mut schema = crate::actor::StoredSchema::default();
        describe(&mut schema);
        let mut text = format!("\n  version {}", schema.version);
        for (field, types) in &schema.fields {
            let _ = write!(text, "\n  field {field} types {types:016x}");
        }
        let mut lock = self.add(STATE, name.to_owned(), text);
        for (field, layout) in schema.map_keys() {
            lock = lock.add(MAP, format!("{name}.{field}"), format!(" key {layout}"));
        }
        if let Some(key) = schema.key {
            lock = lock.add(KEY, name.to_owned(), format!(" {key}"));
        }
        match schema.events {
            Some(events) => lock.add(EVENTS, name.to_owned(), types(events)),
            None => lock,
        }
    }

    /// Adds the name, methods and method fingerprints of a remote protocol, as in
    /// `protocol::<dyn Ledger>()`. No actor needs to implement the protocol.
    pub fn protocol<C>(self) -> Self
    where
        C: Contract + ?Sized,
        <C::Messages as WireProtocol>::Remoting: for<'a> Crosses<'a>,
    {
        let methods = <C::Messages as WireProtocol>::methods();
        self.methods("protocol", C::NAME.to_owned(), methods)
    }

    fn methods(self, kind: &'static str, name: String, mut methods: Vec<MethodInfo>) -> Self {
        methods.sort_by_key(|method| method.name);
        let mut text = String::new();
        for method in methods {
            // Writing to a `String` cannot fail.
            let _ = write!(
                text,
                "\n  {} id {:08x} types {:08x}",
                method.name, method.id.0, method.fingerprint
            );
            for alias in method.aliases {
                let _ = write!(text, " alias {:08x}", alias.0);
            }
        }
        self.add(kind, name, text)
    }

    /// Adds the name and fingerprint of a message, which covers all nested types.
    ///
    /// Each instantiation of a generic message has its own entry, as in `message::<Page<u8>>()`.
    pub fn message<M: Message + Wire>(self) -> Self {
        let name = message_name(M::NAME, type_name::<M>());
        self.add(MESSAGE, name, types(fingerprint::<M>()))
    }

    fn add(mut self, kind: &'static str, name: String, text: String) -> Self {
        match self.entries.entry((kind, name)) {
            Entry::Vacant(place) => {
                place.insert(text);
            }
            Entry::Occupied(before) if *before.get() != text => {
                self.twice.push(before.key().1.clone());
            }
            Entry::Occupied(_) => {}
        }
        self
    }

    /// Renders the snapshot in the lock file format.
    #[must_use]
    pub fn text(&self) -> String {
        let mut text =
            String::from("# Wire schema lock file. Regenerate with `AKT_LOCK=write cargo test`.\n");
        for ((kind, name), entry) in &self.entries {
            let _ = writeln!(text, "{kind} {name}{entry}");
        }
        text
    }

    /// Compares the snapshot with the file at `path`, or writes the file if the environment
    /// variable `AKT_LOCK` is `write`.
    ///
    /// A file that an earlier release of akt has written may list no stored states, no keys of grains,
    /// or no keys of durable maps. The comparison then skips that part, until you write the file again.
    ///
    /// # Errors
    ///
    /// Returns a [`LockError`] on a mismatch, a duplicate name or an I/O error.
    pub fn check(&self, path: impl AsRef<Path>) -> Result<(), LockError> {
        let path = path.as_ref();
        if let Some(name) = self.twice.first() {
            return Err(LockError::Twice(name.clone()));
        }
        let failed = |source| LockError::File {
            path: path.to_owned(),
            source,
        };
        let text = self.text();
        if env::var(VARIABLE).is_ok_and(|value| value == "write") {
            return fs::write(path, text).map_err(failed);
        }
        let agreed = fs::read_to_string(path).map_err(failed)?;
        let differences = differences(&agreed, &text);
        if differences.is_empty() {
            Ok(())
        } else {
            Err(LockError::Differs {
                path: path.to_owned(),
                differences,
            })
        }
    }
}

fn message_name(wire_name: &str, rust_name: &str) -> String {
    format!("{wire_name}{}", type_arguments(rust_name))
}

fn types(fingerprint: u64) -> String {
    format!(" types {fingerprint:016x}")
}

/// Returns the removed and added lines, each prefixed with the header of its entry.
fn differences(agreed: &str, now: &str) -> String {
    let agreed = lines(agreed);
    let mut now = lines(now);
    // Earlier formats lack these entries.
    for kinds in [&[STATE, EVENTS][..], &[KEY], &[MAP]] {
        let is_listed = |line: &String| kinds.contains(&line.split(' ').next().unwrap_or_default());
        if !agreed.iter().any(is_listed) {
            now.retain(|line| !is_listed(line));
        }
    }
    let mut differences = String::new();
    for line in agreed.iter().filter(|line| !now.contains(line)) {
        let _ = writeln!(differences, "- {line}");
    }
    for line in now.iter().filter(|line| !agreed.contains(line)) {
        let _ = writeln!(differences, "+ {line}");
    }
    differences
}

fn lines(text: &str) -> Vec<String> {
    let mut head = "";
    let mut lines = Vec::new();
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        if line.starts_with(' ') {
            lines.push(format!("{head}:{}", line.replacen(' ', "", 1)));
        } else {
            head = line;
            lines.push(line.to_owned());
        }
    }
    lines
}

/// An error from checking or writing a schema lock file.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum LockError {
    /// The schemas do not match the lock file.
    #[error(
        "the wire schema has changed since {path} was written:\n{differences}\
         The versions stay compatible if new fields have a `#[default]` and renamed items have \
         `rename_from` or `name`. If this is intended, run `AKT_LOCK=write cargo test` and commit the file.",
        path = path.display()
    )]
    Differs {
        /// The path of the lock file.
        path: PathBuf,
        /// A diff, with `-` for lines of the file and `+` for the current schemas.
        differences: String,
    },
    /// Duplicate name: two types with different schemas have the same wire name.
    #[error("duplicate wire name `{0}`; give one of the two types a different `name`")]
    Twice(String),
    /// The file cannot be read or written.
    #[error("{path}: {source}; run `AKT_LOCK=write cargo test` to write it", path = path.display())]
    File {
        /// The path of the lock file.
        path: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
}

/// Shows the message, because that is what `unwrap` prints in a test.
impl std::fmt::Debug for LockError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        std::fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::differences;

    #[test]
    fn differences_name_the_entry_that_they_are_in() {
        let before = "# head\nactor a\n  go id 1\n  stay id 2\nactor b\n  go id 1\n";
        let after = "# other\nactor a\n  go id 1\n  stay id 3\nactor c\n  go id 1\n";
        assert_eq!(
            differences(before, after),
            "- actor a: stay id 2\n- actor b\n- actor b: go id 1\n+ actor a: stay id 3\n+ actor c\n+ actor c: go id 1\n"
        );
        assert_eq!(differences(before, before), "");
    }
}

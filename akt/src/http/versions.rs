//! The versions of a route's messages.
//!
//! A new `version` can change what a value means without changing its JSON. So a generated client
//! sends the versions that it was generated for, such as `9f3c01aa.1-07be44d2.3`: for each message, the hash
//! of its wire name and its version. Clients keep this text, so its format must never change.

use std::collections::BTreeSet;
use std::fmt;

use super::operation::Operation;
use crate::wire::json::{Shape, Shapes};
use crate::wire::stable_id;

/// A query parameter, because an application's CORS middleware could refuse a new header.
pub(super) const VERSIONS_PARAMETER: &str = "akt-versions";

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Version {
    message: u64,
    number: u32,
}

impl Version {
    fn parse(text: &str) -> Option<Self> {
        let (message, number) = text.split_once('.')?;
        Some(Self {
            message: u64::from_str_radix(message, 16).ok()?,
            number: number.parse().ok()?,
        })
    }
}

pub(super) struct Versions(BTreeSet<Version>);

impl Versions {
    pub(super) fn of_operation(shapes: &Shapes, operation: &Operation) -> Self {
        let mut roots = vec![operation.output.shape()];
        roots.extend(&operation.error);
        roots.extend(operation.input.shapes());
        Self::of(shapes, roots)
    }

    /// Finds the messages at any depth.
    pub(super) fn of<'a>(shapes: &'a Shapes, roots: Vec<&'a Shape>) -> Self {
        let mut versions = BTreeSet::new();
        shapes.walk(roots, &mut |shape| {
            if let Shape::Message(index) = shape {
                let message = shapes.message(*index);
                versions.insert(Version {
                    message: stable_id(&message.name) >> 32,
                    number: message.version,
                });
            }
            true
        });
        Self(versions)
    }

    /// Ignores a message that only one side has, which belongs to an added or removed field.
    pub(super) fn accepts(&self, theirs: &str) -> bool {
        theirs.split('-').filter_map(Version::parse).all(|theirs| {
            self.0.contains(&theirs) || self.0.iter().all(|ours| ours.message != theirs.message)
        })
    }
}

impl fmt::Display for Versions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, Version { message, number }) in self.0.iter().enumerate() {
            let separator = if index == 0 { "" } else { "-" };
            write!(f, "{separator}{message:08x}.{number}")?;
        }
        Ok(())
    }
}

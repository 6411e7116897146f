//! Actor paths.

use std::fmt;
use std::sync::Arc;

use crate::base::limits::NAME_BYTES_MAX;
use crate::base::text::Sanitized;

/// The path of an actor in its system's tree, such as `/user/bank/teller`.
///
/// A path survives restarts and can be reused after the actor terminates, so an actor is identified
/// by its path and incarnation (`ActorRef::uid`). An unnamed actor appears as `$` followed by its
/// incarnation in base 36.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ActorPath(Arc<str>);

impl ActorPath {
    /// The root of all user actors.
    pub(crate) const USER: &'static str = "/user";

    pub(crate) fn new(text: impl Into<Arc<str>>) -> Self {
        Self(text.into())
    }

    /// Joins `parent` and `name`. Avoids `format!`, which would be a fifth of the cost of a named
    /// spawn.
    pub(crate) fn below(parent: &str, name: &str) -> Self {
        Self::new([parent, "/", name].concat())
    }

    /// Returns the path as a string.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the last segment, which is the actor's name.
    #[must_use]
    pub fn name(&self) -> &str {
        self.0.rsplit('/').next().unwrap_or_default()
    }

    /// The path of the actor that a lookup by `name` means: a path as it is, a bare name under
    /// `/user`.
    pub(crate) fn resolve(name: &str) -> String {
        if name.starts_with('/') {
            name.to_owned()
        } else {
            format!("{}/{name}", Self::USER)
        }
    }

    pub(crate) fn is_valid_name(name: &str) -> bool {
        !name.is_empty()
            && name.len() <= NAME_BYTES_MAX
            && !name
                .chars()
                .any(|char| char == '/' || char == '$' || char.is_control())
    }
}

impl fmt::Display for ActorPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Escapes control characters, which a grain's key can contain. Use this form in logs.
impl fmt::Debug for ActorPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", Sanitized(self))
    }
}

//! Typed keys.

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use crate::crdt::types::Crdt;

/// The name of a replicated value of type `T`. It is cheap to clone.
pub struct Key<T> {
    name: Arc<str>,
    pub(super) type_name: Arc<str>,
    marker: PhantomData<fn() -> T>,
}

impl<T: Crdt> Key<T> {
    /// Creates a key. Operations on it fail if the name is empty or longer than 1,024 bytes.
    pub fn new(name: impl Into<Arc<str>>) -> Self {
        Self {
            name: name.into(),
            type_name: T::type_name().into(),
            marker: PhantomData,
        }
    }

    /// Returns the key's name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }
}

impl<T> Clone for Key<T> {
    fn clone(&self) -> Self {
        Self {
            name: Arc::clone(&self.name),
            type_name: Arc::clone(&self.type_name),
            marker: PhantomData,
        }
    }
}

impl<T> PartialEq for Key<T> {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl<T> Eq for Key<T> {}

impl<T> fmt::Display for Key<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

impl<T> fmt::Debug for Key<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Key<{}>({})", self.type_name, self.name)
    }
}

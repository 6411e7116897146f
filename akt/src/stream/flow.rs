//! Reusable chains of operators.

use std::any::type_name;
use std::fmt;
use std::sync::Arc;

use crate::stream::source::{Elements, Source};

/// A chain of operators from `T` to `U`, as a value that can be stored, cloned and used in any
/// number of streams. Each use has its own state.
///
/// Its operators are fused, and each of its ends costs a virtual call per element. To avoid that,
/// write a generic function and apply it with [`Source::pipe`].
#[must_use = "a flow does nothing until it is applied with `Source::via`"]
pub struct Flow<T, U>(Arc<dyn Fn(Source<T>) -> Source<U> + Send + Sync>);

impl<T: Send + 'static, U: Send + 'static> Flow<T, U> {
    /// Creates a flow that calls `build` each time it is applied.
    pub fn new<S: Elements<U>>(
        build: impl Fn(Source<T>) -> Source<U, S> + Send + Sync + 'static,
    ) -> Self {
        Self(Arc::new(move |source| build(source).boxed()))
    }

    /// Appends another flow.
    pub fn then<V: Send + 'static>(self, next: Flow<U, V>) -> Flow<T, V> {
        Flow(Arc::new(move |source| (next.0)((self.0)(source))))
    }

    /// Makes the flow a [named stage](Source::named).
    pub fn named(self, name: &'static str) -> Self {
        Self::new(move |source| source.named(name, |input| input.via(&self)))
    }
}

impl<T, U> Clone for Flow<T, U> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T, U> fmt::Debug for Flow<T, U> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Flow<{}, {}>", type_name::<T>(), type_name::<U>())
    }
}

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    /// Applies a flow.
    pub fn via<U>(self, flow: &Flow<T, U>) -> Source<U> {
        (flow.0)(self.boxed())
    }

    /// Applies a function that adds operators, with static dispatch.
    pub fn pipe<U, R>(self, flow: impl FnOnce(Self) -> Source<U, R>) -> Source<U, R> {
        flow(self)
    }
}

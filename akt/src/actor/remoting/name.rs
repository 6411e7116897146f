//! Wire names of actors. They include type arguments, because `Shelf<u8>` cannot decode messages
//! for `Shelf<String>`. The `exact_name` option leaves them out.

use std::any::{TypeId, type_name};
use std::collections::BTreeMap;

use parking_lot::RwLock;

use crate::actor::traits::ActorSpec;
use crate::wire::stable_id;

/// A wire name and its numeric ID.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WireName {
    pub(crate) text: &'static str,
    pub(crate) id: u64,
}

/// Cached names of generic types. There is at most one per type, so they are never freed.
static CONCRETE: RwLock<BTreeMap<TypeId, WireName>> = RwLock::new(BTreeMap::new());

impl WireName {
    /// Creates the name of a non-generic actor.
    #[must_use]
    pub const fn new(text: &'static str) -> Self {
        Self {
            text,
            id: stable_id(text),
        }
    }

    /// Returns the ID of the grain kind with this name.
    #[cfg(feature = "cluster")]
    pub(crate) const fn kind_id(self) -> crate::wire::KindId {
        crate::wire::KindId(self.id)
    }

    /// Returns the name of a generic actor, such as `bank.Shelf<Vec<u8>>`.
    #[must_use]
    pub fn of_concrete<A: ActorSpec>() -> Self {
        if let Some(exact) = const { Self::exact::<A>() } {
            return exact;
        }
        let ty = TypeId::of::<A>();
        if let Some(known) = CONCRETE.read().get(&ty) {
            return *known;
        }
        let name = || format!("{}{}", A::NAME, type_arguments(type_name::<A>()));
        *CONCRETE
            .write()
            .entry(ty)
            .or_insert_with(|| Self::new(name().leak()))
    }

    const fn exact<A: ActorSpec>() -> Option<Self> {
        match A::EXACT_NAME {
            Some(text) => Some(Self::new(text)),
            None => None,
        }
    }

    /// Sets the name of a generic actor, before its first use.
    #[cfg(feature = "saga")]
    pub(crate) fn assign<A: ActorSpec>(text: &'static str) {
        let ty = TypeId::of::<A>();
        if !CONCRETE.read().contains_key(&ty) {
            CONCRETE.write().insert(ty, Self::new(text));
        }
    }
}

/// Returns the type arguments of `ty` without module paths, which are not part of a wire name.
pub(crate) fn type_arguments(ty: &str) -> String {
    let Some(inner) = ty.strip_suffix('>') else {
        return String::new();
    };
    let mut depth = 1_usize;
    // The `>` in `->` is not a bracket.
    let brackets = inner.rmatch_indices(['<', '>']);
    let mut brackets =
        brackets.filter(|(at, _)| !inner.get(..*at).is_some_and(|before| before.ends_with('-')));
    let opens = brackets.find(|(_, bracket)| {
        depth = if *bracket == "<" {
            depth - 1
        } else {
            depth + 1
        };
        depth == 0
    });
    let arguments = opens.and_then(|(at, _)| ty.get(at..)).unwrap_or_default();
    let mut short = String::new();
    let mut path = 0;
    for letter in arguments.chars() {
        if letter == ':' {
            short.truncate(path);
        } else {
            short.push(letter);
            if !letter.is_alphanumeric() && letter != '_' {
                path = short.len();
            }
        }
    }
    short
}

#[cfg(test)]
mod tests {
    use super::type_arguments;

    #[test]
    fn type_arguments_omit_module_paths() {
        for (ty, short) in [
            ("bank::Account", ""),
            ("bank::Shelf<u8>", "<u8>"),
            (
                "bank::Shelf<alloc::vec::Vec<alloc::string::String>, 3>",
                "<Vec<String>, 3>",
            ),
            (
                "<impl bank::Open for bank::Door<u8>>::open::Shelf<(u8, [bank::Item; 4])>",
                "<(u8, [Item; 4])>",
            ),
            (
                "bank::Shelf<fn(a::b::C) -> core::option::Option<d::E>>",
                "<fn(C) -> Option<E>>",
            ),
        ] {
            assert_eq!(type_arguments(ty), short, "{ty}");
        }
    }
}

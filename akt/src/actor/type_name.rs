//! The names by which nodes and files identify the types of topics, replicated values and queues.

use std::collections::BTreeSet;

use crate::actor::type_arguments;
use crate::wire::{Wire, WireType};

/// Returns the wire name of `T` with those of its type arguments, at any depth.
///
/// Neither schema evolution nor renaming a Rust type changes it. The exception is an argument that
/// is not serialized, such as that of a `PhantomData`, which has its Rust name without the path.
pub(crate) fn full_wire_name<T: Wire>() -> String {
    name_of(WireType::of::<T>())
}

fn name_of(ty: WireType) -> String {
    let outline = ty.outline();
    let arguments: Vec<_> = if outline.is_message {
        let name = |argument| find(ty, argument).map_or_else(|| without_paths(argument), name_of);
        arguments_of(ty.rust_name).into_iter().map(name).collect()
    } else {
        let length = outline.length.map(|length| length.to_string());
        outline
            .parts
            .into_iter()
            .map(name_of)
            .chain(length)
            .collect()
    };
    if outline.name.is_empty() || arguments.is_empty() {
        outline.name + &arguments.concat()
    } else {
        format!("{}<{}>", outline.name, arguments.join(", "))
    }
}

/// Finds a type among those that `root` contains, at any depth.
fn find(root: WireType, rust_name: &str) -> Option<WireType> {
    let mut seen = BTreeSet::new();
    let mut pending = vec![root];
    while let Some(ty) = pending.pop() {
        if ty.rust_name == rust_name {
            return Some(ty);
        }
        if seen.insert(ty.rust_name) {
            pending.extend(ty.outline().parts);
        }
    }
    None
}

/// Splits the generic arguments off the name of a Rust type.
fn arguments_of(rust_name: &str) -> Vec<&str> {
    let mut arguments = Vec::new();
    let mut depth = 0_usize;
    let inner = rust_name.strip_suffix('>').unwrap_or_default();
    let mut end = inner.len();
    for (at, symbol) in inner.rmatch_indices(['<', '>', '(', ')', '[', ']', ',']) {
        match symbol {
            ">" if inner[..at].ends_with('-') => {}
            ">" | ")" | "]" => depth += 1,
            "," if depth > 0 => {}
            _ if depth > 0 => depth -= 1,
            _ => {
                arguments.insert(0, inner[at + 1..end].trim_start());
                end = at;
                if symbol != "," {
                    break;
                }
            }
        }
    }
    arguments
}

fn without_paths(rust_name: &str) -> String {
    let bracketed = type_arguments(&format!("<{rust_name}>"));
    let inner = bracketed
        .strip_prefix('<')
        .and_then(|rest| rest.strip_suffix('>'));
    inner.unwrap_or(rust_name).to_owned()
}

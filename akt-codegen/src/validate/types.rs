//! Finds the components of a type that messages and arguments may not contain.

use syn::{
    GenericArgument, Lifetime, PathArguments, ReturnType, Type, TypeParamBound, TypePath,
    TypeReference,
};

use crate::diagnostic::source;
use crate::parse::recovery::is_missing;

/// A component of a type that a rule may reject.
#[derive(Clone, Copy)]
pub(crate) enum Part<'a> {
    Reference(&'a TypeReference),
    /// A lifetime argument, as in `Cow<'a, str>`; never `'static`.
    Lifetime(&'a Lifetime),
    Pointer(&'a Type),
    Function(&'a Type),
    Impl(&'a Type),
    Dyn(&'a Type),
}

/// Collects the components from left to right, without entering function pointers or trait objects.
pub(crate) fn parts(ty: &Type) -> Vec<Part<'_>> {
    let mut found = Vec::new();
    walk(ty, &mut found);
    found
}

fn walk<'a>(ty: &'a Type, found: &mut Vec<Part<'a>>) {
    match ty {
        Type::Array(array) => walk(&array.elem, found),
        Type::Slice(slice) => walk(&slice.elem, found),
        Type::Group(group) => walk(&group.elem, found),
        Type::Paren(paren) => walk(&paren.elem, found),
        Type::Tuple(tuple) => tuple.elems.iter().for_each(|elem| walk(elem, found)),
        Type::Path(path) => {
            if let Some(qself) = &path.qself {
                walk(&qself.ty, found);
            }
            walk_path(&path.path, found);
        }
        Type::Reference(reference) => {
            found.push(Part::Reference(reference));
            walk(&reference.elem, found);
        }
        Type::Ptr(_) => found.push(Part::Pointer(ty)),
        Type::FnPtr(_) => found.push(Part::Function(ty)),
        Type::ImplTrait(_) if !is_missing(ty) => found.push(Part::Impl(ty)),
        Type::TraitObject(_) => found.push(Part::Dyn(ty)),
        _ => {}
    }
}

fn walk_path<'a>(path: &'a syn::Path, found: &mut Vec<Part<'a>>) {
    for segment in &path.segments {
        match &segment.arguments {
            // `PhantomData` stores no value of its argument.
            _ if segment.ident == "PhantomData" => {}
            PathArguments::None => {}
            PathArguments::AngleBracketed(list) => list
                .args
                .iter()
                .for_each(|argument| walk_argument(argument, found)),
            PathArguments::Parenthesized(list) => {
                list.inputs.iter().for_each(|input| walk(&input.ty, found));
                if let ReturnType::Type(_, ty) = &list.output {
                    walk(ty, found);
                }
            }
        }
    }
}

fn walk_argument<'a>(argument: &'a GenericArgument, found: &mut Vec<Part<'a>>) {
    match argument {
        GenericArgument::Type(ty) => walk(ty, found),
        GenericArgument::AssocType(binding) => walk(&binding.ty, found),
        GenericArgument::Lifetime(lifetime) if lifetime.ident != "static" => {
            found.push(Part::Lifetime(lifetime))
        }
        _ => {}
    }
}

/// Returns `true` for a `dyn Error` with no other trait bound.
pub(crate) fn is_non_send_error(ty: &Type) -> bool {
    let Type::TraitObject(object) = ty else {
        return false;
    };
    let mut traits = object.bounds.iter().filter_map(|bound| match bound {
        TypeParamBound::Trait(bound) => bound.path.segments.last(),
        _ => None,
    });
    traits.next().is_some_and(|first| first.ident == "Error") && traits.next().is_none()
}

/// Returns `true` if the type has a non-static reference or lifetime.
pub(crate) fn borrows(ty: &Type) -> bool {
    parts(ty).into_iter().any(|part| match part {
        Part::Lifetime(_) => true,
        Part::Reference(reference) => !is_static(reference),
        _ => false,
    })
}

/// Returns `true` for a `'static` reference.
pub(crate) fn is_static(reference: &TypeReference) -> bool {
    reference
        .lifetime
        .as_ref()
        .is_some_and(|lifetime| lifetime.ident == "static")
}

/// Suggests a fully owned type, such as `Option<String>` for `Option<&str>`.
pub(crate) fn owned_throughout(ty: &Type) -> String {
    parts(ty)
        .into_iter()
        .fold(source(ty), |text, part| match part {
            Part::Reference(reference) if !is_static(reference) => {
                text.replacen(&source(reference), &owned(reference), 1)
            }
            _ => text,
        })
}

/// Suggests an owned replacement for a reference.
pub(crate) fn owned(reference: &TypeReference) -> String {
    match &*reference.elem {
        Type::Path(path) => owned_path(path),
        Type::Slice(slice) => format!("Vec<{}>", source(&slice.elem)),
        Type::TraitObject(object) => {
            let is_trait = |bound: &&TypeParamBound| matches!(bound, TypeParamBound::Trait(_));
            let bounds: Vec<String> = object
                .bounds
                .iter()
                .filter(is_trait)
                .map(|bound| source(bound))
                .collect();
            format!("Box<dyn {}>", bounds.join(" + "))
        }
        other => source(other),
    }
}

/// Maps an unsized standard type to its owned counterpart, such as `OsStr` to `OsString`.
fn owned_path(path: &TypePath) -> String {
    let text = source(path);
    let Some(last) = path.path.segments.last() else {
        return text;
    };
    let unsized_ = last.ident.to_string();
    let owned = match unsized_.as_str() {
        "str" => return "String".to_owned(),
        "Path" => "PathBuf",
        "OsStr" => "OsString",
        "CStr" => "CString",
        _ => return text,
    };
    let module = text.strip_suffix(&unsized_).unwrap_or_default();
    format!("{module}{owned}")
}

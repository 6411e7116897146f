//! Finds foreign types, such as `SystemTime`, that cannot implement rkyv's traits.
//!
//! Probing every type would slow down users' builds, so candidates are chosen by name. The
//! generated code checks what each name refers to.

use proc_macro2::{Ident, TokenStream};
use quote::{ToTokens, quote};
use syn::{GenericArgument, Generics, PathArguments, Type, TypePath};

use crate::span::{around, at};
use crate::syntax::{mentions, peeled};

const FOREIGN: [&str; 11] = [
    "Date",
    "DateTime",
    "Decimal",
    "NaiveDate",
    "NaiveDateTime",
    "NaiveTime",
    "SystemTime",
    "Time",
    "Timestamp",
    "Value",
    "Zoned",
];

const CONTAINERS: [&str; 9] = [
    "BTreeMap", "BTreeSet", "Box", "HashMap", "HashSet", "Option", "Result", "Vec", "VecDeque",
];

/// Returns `<T as StandIn<…>>` if the type may contain a foreign type. `generics` are the
/// parameters in scope.
pub(crate) fn surrogate(ty: &Type, generics: &Generics, akt: &TokenStream) -> Option<TokenStream> {
    let ty = peeled(ty);
    let arguments = stand_in_arguments(ty, generics, akt)?;
    let end = ty.to_token_stream().into_iter().last()?.span();
    let asked = at(end, quote!(#akt::StandIn<#arguments>));
    let nothing = TokenStream::new();
    Some(around(nothing.clone(), &nothing, &quote!(#ty as #asked)))
}

/// Returns the type's adapter, and a constant that is `true` if the type needs it.
pub(crate) fn stand_in_arguments(
    ty: &Type,
    generics: &Generics,
    akt: &TokenStream,
) -> Option<TokenStream> {
    let mut search = Search {
        akt,
        generics,
        probes: Vec::new(),
    };
    let adapter = search.adapter(ty)?;
    let probes = search.probes;
    Some(quote!(#adapter, { #(#probes)||* }))
}

struct Search<'a> {
    akt: &'a TokenStream,
    generics: &'a Generics,
    /// For each candidate, a constant that is `true` if it is foreign.
    probes: Vec<TokenStream>,
}

impl Search<'_> {
    /// Returns the adapter of a type that contains a candidate.
    fn adapter(&mut self, ty: &Type) -> Option<TokenStream> {
        let akt = self.akt;
        match peeled(ty) {
            Type::Tuple(tuple) => self.container(tuple.elems.iter().collect()),
            Type::Array(array) => self.container(vec![array.elem.as_ref()]),
            // `Box<[T]>` is one container.
            Type::Slice(slice) => self.adapter(&slice.elem),
            Type::Path(path) if path.qself.is_some() => self.adapter(aliased_reply(path)?),
            Type::Path(path) if is_named(path, &CONTAINERS) => self.container(arguments(path)),
            Type::Path(path) if self.is_candidate(path) => {
                let probe = quote!(#akt::is_foreign!(#path));
                self.probes.push(probe.clone());
                Some(quote!(#akt::Leaf<{ #probe }>))
            }
            _ => None,
        }
    }

    fn container(&mut self, parts: Vec<&Type>) -> Option<TokenStream> {
        let akt = self.akt;
        let found = self.probes.len();
        let adapter = |part| {
            self.adapter(part)
                .unwrap_or_else(|| quote!(#akt::Leaf<false>))
        };
        let adapters: Vec<TokenStream> = parts.into_iter().map(adapter).collect();
        (self.probes.len() > found).then(|| quote!((#(#adapters,)*)))
    }

    fn is_candidate(&self, path: &TypePath) -> bool {
        let has_arguments = path
            .path
            .segments
            .iter()
            .any(|part| !part.arguments.is_none());
        // A constant cannot use generic parameters, as in `Value` or `C::Value`.
        let is_parameter = |ident: &Ident| {
            let types = self.generics.type_params().map(|one| &one.ident);
            let constants = self.generics.const_params().map(|one| &one.ident);
            ident == "Self" || types.chain(constants).any(|parameter| parameter == ident)
        };
        is_named(
            path,
            if has_arguments {
                &["DateTime"]
            } else {
                &FOREIGN
            },
        ) && !mentions(&path.to_token_stream(), &is_parameter)
    }
}

/// Returns the `T` of `<Result<T> as ResultParts>::Ok`, the reply of a handler with a `Result` alias.
fn aliased_reply(path: &TypePath) -> Option<&Type> {
    let Type::Path(alias) = peeled(&path.qself.as_ref()?.ty) else {
        return None;
    };
    let is_reply = is_named(alias, &["Result"]) && is_named(path, &["Ok"]);
    arguments(alias).first().copied().filter(|_| is_reply)
}

fn is_named(path: &TypePath, names: &[&str]) -> bool {
    let last = path.path.segments.last();
    last.is_some_and(|last| names.iter().any(|name| last.ident == name))
}

fn arguments(path: &TypePath) -> Vec<&Type> {
    let last = path.path.segments.last();
    let Some(PathArguments::AngleBracketed(list)) = last.map(|last| &last.arguments) else {
        return Vec::new();
    };
    let types = list.args.iter().filter_map(|argument| match argument {
        GenericArgument::Type(ty) => Some(ty),
        _ => None,
    });
    types.collect()
}

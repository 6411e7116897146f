//! Finds foreign types, such as `SystemTime`, that cannot implement rkyv's traits.
//!
//! Probing every type would slow down users' builds, so candidates are chosen by name. The
//! generated code checks what each name refers to.

use proc_macro2::{Ident, TokenStream};
use quote::{ToTokens, quote};
use syn::{GenericArgument, Generics, PathArguments, Type, TypePath, parse_quote};

use crate::model::via::{Via, Way};
use crate::span::{around, at};
use crate::syntax::{is_boxable_error, mentions, peeled};

const FOREIGN: [&str; 20] = [
    "AskError",
    "AskFault",
    "BoxError",
    "Date",
    "DateTime",
    "Decimal",
    "Error",
    "NaiveDate",
    "NaiveDateTime",
    "NaiveTime",
    "NonZeroIsize",
    "NonZeroUsize",
    "PathBuf",
    "SystemTime",
    "Time",
    "Timestamp",
    "Value",
    "ZonedDateTime",
    "isize",
    "usize",
];

const CONTAINERS: [&str; 9] = [
    "BTreeMap", "BTreeSet", "Box", "HashMap", "HashSet", "Option", "Result", "Vec", "VecDeque",
];

/// The containers that need an adapter whatever they contain.
const FOREIGN_CONTAINERS: [&str; 3] = ["Arc", "AskError", "Cow"];

/// What determines the adapter of a type, besides the type itself.
#[derive(Clone, Copy)]
pub(crate) struct Scope<'a> {
    pub(crate) akt: &'a TokenStream,
    pub(crate) generics: &'a Generics,
    pub(crate) via: &'a [Via],
}

/// Returns `<T as StandIn<…>>` if the type may contain a foreign type.
pub(crate) fn surrogate(ty: &Type, scope: Scope<'_>) -> Option<TokenStream> {
    stand_in(ty, &stand_in_arguments(ty, scope)?, scope.akt)
}

/// Like [`surrogate`], for a field of a variant with the status 500 or 503, which need not be serializable.
pub(crate) fn lenient_surrogate(ty: &Type, scope: Scope<'_>) -> Option<TokenStream> {
    let akt = scope.akt;
    let mut search = Search::new(scope);
    if search.is_generic(ty) {
        return surrogate(ty, scope);
    }
    let adapter = search.adapter_or_own(ty);
    let probes = search.probes;
    let sent = surrogate(ty, scope).map_or_else(|| quote!(#ty), |it| quote!(#it::Sent));
    let has_schema = quote!(#akt::probe!(HAS_SCHEMA, #sent));
    let adapter = quote!(#akt::Either<{ #has_schema }, #adapter, #akt::Unserializable>);
    stand_in(ty, &quote!(#adapter, { !#has_schema #(|| #probes)* }), akt)
}

fn stand_in(ty: &Type, arguments: &TokenStream, akt: &TokenStream) -> Option<TokenStream> {
    let ty = peeled(ty);
    let end = ty.to_token_stream().into_iter().last()?.span();
    let asked = at(end, quote!(#akt::StandIn<#arguments>));
    let nothing = TokenStream::new();
    Some(around(nothing.clone(), &nothing, &quote!(#ty as #asked)))
}

/// Returns the type's adapter, and a constant that is `true` if the type needs it.
pub(crate) fn stand_in_arguments(ty: &Type, scope: Scope<'_>) -> Option<TokenStream> {
    let mut search = Search::new(scope);
    search.is_in_bounds = search.is_generic(ty);
    let adapter = search.adapter(ty)?;
    let probes = search.probes;
    Some(quote!(#adapter, { #(#probes)||* }))
}

/// Returns the constants that say how a type is compared with what is read back, and whether it is a
/// wire type, which may have checks.
pub(crate) fn trait_probes(ty: &dyn ToTokens, scope: Scope<'_>, compares: bool) -> TokenStream {
    let akt = scope.akt;
    if Search::new(scope).is_generic(ty) {
        return quote!({ #akt::BY_NOTHING }, false);
    }
    let compared_by = if compares {
        quote!(#akt::compared_by!(#ty))
    } else {
        quote!(#akt::BY_NOTHING)
    };
    quote!({ #compared_by }, { #akt::probe!(HAS_SCHEMA, #ty) })
}

/// Returns the wire type that would stand for a field if it had no codec, or `None` if it needs no
/// adapter. It is `()` if a part is not serializable.
pub(crate) fn adapted_wire_type(ty: &TokenStream, scope: Scope<'_>) -> Option<TokenStream> {
    let akt = scope.akt;
    if Search::new(scope).is_generic(ty) {
        return None;
    }
    let surrogate = surrogate(&syn::parse2(ty.clone()).ok()?, scope)?;
    let sent = quote!(#surrogate::Sent);
    Some(quote!(#akt::Either<{ #akt::probe!(HAS_SCHEMA, #sent) }, #sent, ()>))
}

/// Returns `true` for an `Option` that serde writes as a whole. Its schema then hides the `Option`, and
/// so does not supply `None` for a missing value.
pub(crate) fn is_serde_option(ty: &Type, via: &[Via]) -> bool {
    matches!(peeled(ty), Type::Path(path) if is_named(path, &["Option"]) && uses_serde(ty, via))
}

/// Returns `true` for a type with `via(… = serde)`, and for an option or a set of one. akt's own JSON for
/// those would differ from serde's.
///
/// A map is never written by serde as a whole, because its values would lose the fields that serde skips.
fn uses_serde(ty: &Type, via: &[Via]) -> bool {
    let Type::Path(path) = peeled(ty) else {
        return false;
    };
    let follows_first = match way_of(path, via) {
        Some(Way::Serde) => return true,
        Some(Way::Alias(target)) => return uses_serde(target, &without(path, via)),
        Some(Way::Text | Way::List | Way::Set | Way::Map) => false,
        None => {
            let is_hash_set = hashed_parts(path).is_some_and(|parts| parts.len() == 1);
            is_named(path, &["Option", "BTreeSet"]) || is_hash_set
        }
    };
    let first = arguments(path).first().copied();
    follows_first && first.is_some_and(|first| uses_serde(first, via))
}

/// Returns `true` for a map of the standard library whose keys serde writes. Their archived form can be
/// neither hashed nor compared, so the map is written as a list of entries.
fn has_serde_keys(path: &TypePath, via: &[Via]) -> bool {
    let is_hash_map = hashed_parts(path).is_some_and(|parts| parts.len() == 2);
    let key = arguments(path).first().copied();
    (is_hash_map || is_named(path, &["BTreeMap"])) && key.is_some_and(|key| uses_serde(key, via))
}

fn way_of<'a>(path: &TypePath, via: &'a [Via]) -> Option<&'a Way> {
    let name = &path.path.segments.last()?.ident;
    let declared = via.iter().find(|via| via.name == *name)?;
    Some(&declared.way)
}

/// Leaves out the entry for an alias, so that `via(Id = other::Id)` does not recurse.
fn without(alias: &TypePath, via: &[Via]) -> Vec<Via> {
    let is_other = |via: &&Via| !is_named(alias, &[&via.name.to_string()]);
    via.iter().filter(is_other).cloned().collect()
}

struct Search<'a> {
    scope: Scope<'a>,
    /// For each candidate, a constant that is `true` if it is foreign.
    probes: Vec<TokenStream>,
    /// The adapter appears in the bounds of rkyv's derives, where rustc cannot resolve an `Either`.
    is_in_bounds: bool,
}

impl<'a> Search<'a> {
    fn new(scope: Scope<'a>) -> Self {
        Self {
            scope,
            probes: Vec::new(),
            is_in_bounds: false,
        }
    }

    /// Returns the adapter of a type that contains a candidate.
    fn adapter(&mut self, ty: &Type) -> Option<TokenStream> {
        let Scope { akt, via, .. } = self.scope;
        match peeled(ty) {
            Type::Tuple(tuple) => self.container(tuple.elems.iter().collect()),
            Type::Array(array) => self.container(vec![array.elem.as_ref()]),
            // `Box<[T]>` is one container.
            Type::Slice(slice) => self.adapter(&slice.elem),
            Type::Path(path) if path.qself.is_some() => self.adapter(aliased_reply(path)?),
            Type::Path(path) if uses_serde(ty, via) => self.declared(path, &Way::Serde),
            Type::Path(path) if let Some(way) = way_of(path, via) => self.declared(path, way),
            Type::Path(path) if has_serde_keys(path, via) => self.declared(path, &Way::Map),
            Type::Path(path) if self.is_candidate(path) => {
                let probe = quote!(#akt::is_foreign!(#path));
                self.probes.push(probe.clone());
                Some(quote!(#akt::Leaf<{ #probe }>))
            }
            Type::Path(path) if is_named(path, &CONTAINERS) => {
                self.container(hashed_parts(path).unwrap_or_else(|| arguments(path)))
            }
            Type::Path(path) if is_named(path, &FOREIGN_CONTAINERS) => self.foreign_container(path),
            Type::Path(path) if is_named(path, &["Range", "RangeInclusive"]) => {
                self.probed_container(path, arguments(path))
            }
            // An alias with another hasher, such as `FxHashMap`.
            Type::Path(path) => self.probed_container(path, hashed_parts(path)?),
            _ => None,
        }
    }

    fn adapter_or_own(&mut self, ty: &Type) -> TokenStream {
        let akt = self.scope.akt;
        self.adapter(ty)
            .unwrap_or_else(|| quote!(#akt::Leaf<false>))
    }

    fn container(&mut self, parts: Vec<&Type>) -> Option<TokenStream> {
        let found = self.probes.len();
        let adapter = |part| self.adapter_or_own(part);
        let adapters: Vec<TokenStream> = parts.into_iter().map(adapter).collect();
        (self.probes.len() > found).then(|| quote!((#(#adapters,)*)))
    }

    /// Returns the adapter of a container whose name a program may also use for a type of its own.
    fn probed_container(&mut self, path: &TypePath, parts: Vec<&Type>) -> Option<TokenStream> {
        if self.is_generic(path) {
            return None;
        }
        let akt = self.scope.akt;
        let found = self.probes.len();
        let adapter = self.container(parts)?;
        let inner = self.probes.split_off(found);
        let probe = quote!((#akt::probe!(IS_CONTAINER, #path) && (#(#inner)||*)));
        Some(self.either(probe, &adapter))
    }

    fn foreign_container(&mut self, path: &TypePath) -> Option<TokenStream> {
        let akt = self.scope.akt;
        let [content] = arguments(path)[..] else {
            return None;
        };
        if matches!(peeled(content), Type::TraitObject(_)) {
            return None;
        }
        let mut probed = path.clone();
        if self.is_generic(path) {
            // A constant cannot use generic parameters, and any argument shows what `Arc` refers to.
            if !is_named(path, &["Arc"]) {
                return None;
            }
            probed.path.segments.last_mut()?.arguments =
                PathArguments::AngleBracketed(parse_quote!(<()>));
        }
        let found = self.probes.len();
        let content = self.adapter_or_own(content);
        self.probes.truncate(found);
        let probe = quote!(#akt::probe!(IS_CONTAINER, #probed));
        Some(self.either(probe, &quote!((#content,))))
    }

    fn either(&mut self, probe: TokenStream, adapter: &TokenStream) -> TokenStream {
        let akt = self.scope.akt;
        let either = quote!(#akt::Either<{ #probe }, #adapter, #akt::Leaf<false>>);
        self.probes.push(probe);
        if self.is_in_bounds {
            adapter.clone()
        } else {
            either
        }
    }

    /// Returns the adapter that `via(…)` selects.
    fn declared(&mut self, path: &TypePath, way: &Way) -> Option<TokenStream> {
        let akt = self.scope.akt;
        let traits = trait_probes(path, self.scope, true);
        let is_generic = self.is_generic(path);
        let arguments = arguments(path);
        let mut part = |index: usize| match arguments.get(index).copied().map(peeled) {
            // `TinyVec<[T; 4]>`
            Some(Type::Array(array)) if is_inline_vec(path) => self.adapter_or_own(&array.elem),
            Some(ty) => self.adapter_or_own(ty),
            None => quote!(#akt::Leaf<false>),
        };
        let adapter = match way {
            // No probe can see a type with a parameter, so it needs `PartialEq` as a bound.
            Way::Text if is_generic => quote!(#akt::ViaText<{ #akt::BY_EQ }, false>),
            Way::Text => quote!(#akt::ViaText<#traits>),
            Way::Serde => quote!(#akt::ViaSerde<#traits>),
            Way::List | Way::Set => {
                let item = part(0);
                let is_set = matches!(way, Way::Set);
                quote!(#akt::ViaList<#item, #is_set>)
            }
            Way::Map => {
                let key = part(0);
                let value = part(1);
                quote!(#akt::ViaMap<#key, #value>)
            }
            Way::Alias(target) => {
                let via = &without(path, self.scope.via);
                let mut search = Search::new(Scope { via, ..self.scope });
                search.is_in_bounds = self.is_in_bounds;
                let adapter = search.adapter(target);
                self.probes.extend(search.probes);
                return adapter;
            }
        };
        self.probes.push(quote!(true));
        Some(adapter)
    }

    fn is_candidate(&self, path: &TypePath) -> bool {
        let is_foreign = match arguments(path)[..] {
            [] => is_named(path, &FOREIGN),
            [content] => {
                is_named(path, &["DateTime", "NonZero"]) || is_foreign_whole(path, content)
            }
            _ => false,
        };
        is_foreign && !self.is_generic(path)
    }

    /// A constant cannot use generic parameters, as in `Value` or `C::Value`.
    fn is_generic(&self, ty: &dyn ToTokens) -> bool {
        let generics = self.scope.generics;
        let is_parameter = |ident: &Ident| {
            let types = generics.type_params().map(|one| &one.ident);
            let constants = generics.const_params().map(|one| &one.ident);
            ident == "Self" || types.chain(constants).any(|parameter| parameter == ident)
        };
        mentions(&ty.to_token_stream(), &is_parameter)
    }
}

/// Returns `true` for a container such as `Arc<str>`, whose content has no adapter of its own.
fn is_foreign_whole(container: &TypePath, content: &Type) -> bool {
    let is_content =
        |ty: &Type, name| matches!(peeled(ty), Type::Path(it) if is_named(it, &[name]));
    let is_text_or_bytes = is_content(content, "str")
        || matches!(peeled(content), Type::Slice(slice) if is_content(&slice.elem, "u8"));
    if is_named(container, &["Box"]) {
        is_content(content, "Path") || is_boxable_error(content)
    } else if is_named(container, &["AskError"]) {
        is_content(content, "Infallible")
    } else {
        is_named(container, &["Arc", "Cow"]) && (is_text_or_bytes || is_content(content, "Path"))
    }
}

/// Returns `true` for a list such as `TinyVec<[T; 4]>`, whose only argument is its inline storage.
fn is_inline_vec(path: &TypePath) -> bool {
    let last = path.path.segments.last().map(|segment| &segment.arguments);
    let has_one_argument =
        matches!(last, Some(PathArguments::AngleBracketed(list)) if list.args.len() == 1);
    has_one_argument && is_named(path, &["ArrayVec", "SmallVec", "TinyVec"])
}

/// If the name is that of a hash map or set, returns the type arguments without the hasher.
fn hashed_parts(path: &TypePath) -> Option<Vec<&Type>> {
    let name = path.path.segments.last()?.ident.to_string();
    let count = if name.ends_with("HashMap") {
        2
    } else if name.ends_with("HashSet") {
        1
    } else {
        return None;
    };
    Some(arguments(path).into_iter().take(count).collect())
}

/// Returns the `T` of `<Result<T> as ResultParts>::Ok`, the reply of a handler with a `Result` alias.
fn aliased_reply(path: &TypePath) -> Option<&Type> {
    let Type::Path(alias) = peeled(&path.qself.as_ref()?.ty) else {
        return None;
    };
    let mut segments = path.path.segments.iter();
    let is_reply = segments.any(|it| it.ident == "ResultParts") && is_named(path, &["Ok"]);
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

//! Infers bounds for a message's type parameters. They must be serializable unless they appear only
//! in `PhantomData`, and map keys must also be comparable.

use proc_macro2::{Ident, Span, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::{GenericArgument, Generics, PathArguments, Type, TypeParam, WherePredicate, parse_quote};

use super::serde;
use crate::expand::{codec, generics};
use crate::model::message::Message;
use crate::syntax::mentions;

/// Returns the generics with the bounds that the `Schema` impl needs.
pub(crate) fn described(model: &Message) -> Generics {
    let akt = &model.akt;
    if model.codec.is_some() {
        return generics::sendable(&codec::generics(model));
    }
    let mut data = TokenStream::new();
    let mut marks = TokenStream::new();
    let mut keys = Vec::new();
    for field in model
        .fields()
        .into_iter()
        .filter(|field| field.codec.is_none())
    {
        let mut phantoms = TokenStream::new();
        data.extend(without_phantoms(field.ty.to_token_stream(), &mut phantoms));
        // A function pointer is `Sync` regardless of its return type.
        if !mentions(&phantoms, &|ident| ident == "fn") {
            marks.extend(phantoms);
        }
        find_keys(&field.ty, &mut keys);
    }
    let bounds = |parameter: &Ident| {
        let kinds = keys.iter().filter(|key| parameter == &key.ty);
        let kinds: Vec<Ident> = kinds.map(Key::bound).collect();
        let serializable = if !kinds.is_empty() {
            quote!(#(#akt::#kinds)+*)
        } else if model.fields().is_empty() || mentions(&data, &|ident| ident == parameter) {
            quote!(#akt::Schema)
        } else {
            quote!(::core::marker::Send + 'static)
        };
        // The archived message contains the `PhantomData` and may be read from any thread.
        let marks = mentions(&marks, &|ident| ident == parameter);
        let shared = marks.then(|| quote!(+ ::core::marker::Sync));
        quote!(#serializable #shared)
    };
    let mut described = generics::bounded_each(&model.generics, bounds);
    for bound in codec_bounds(model).into_iter().chain(serde::bounds(model)) {
        described.make_where_clause().predicates.push(bound);
    }
    // Composite keys, such as `(T, u8)`, need a `where` clause.
    for key in &keys {
        let is_one = |parameter: &TypeParam| parameter.ident == key.ty;
        let depends = |parameter: &TypeParam| mentions(&key.tokens, &|it| *it == parameter.ident);
        let parameters = || model.generics.type_params();
        if parameters().any(depends) && !parameters().any(is_one) {
            let ty = &key.tokens;
            let kind = key.bound();
            let bound = parse_quote!(#ty: #akt::#kind);
            described.make_where_clause().predicates.push(bound);
        }
    }
    described
}

/// Returns the bounds that a generic message needs for its fields that have a codec.
pub(crate) fn codec_bounds(model: &Message) -> Vec<WherePredicate> {
    if model.generics.params.is_empty() {
        return Vec::new();
    }
    let akt = &model.akt;
    let bounds = model.fields().into_iter().filter_map(|field| {
        let codec = field.codec.as_ref()?;
        let ty = &field.ty;
        Some(parse_quote!(#codec: #akt::MessageCodec<#ty>))
    });
    bounds.collect()
}

/// The key type of a map or set.
struct Key {
    tokens: TokenStream,
    /// The type as a string, for comparison.
    ty: String,
    is_hashed: bool,
}

impl Key {
    /// Returns the trait that the key must implement.
    fn bound(&self) -> Ident {
        let name = if self.is_hashed { "HashKey" } else { "OrdKey" };
        Ident::new(name, Span::call_site())
    }
}

/// Collects the distinct key types of all maps and sets in `ty`.
fn find_keys(ty: &Type, keys: &mut Vec<Key>) {
    match ty {
        Type::Array(array) => find_keys(&array.elem, keys),
        Type::Group(group) => find_keys(&group.elem, keys),
        Type::Paren(paren) => find_keys(&paren.elem, keys),
        Type::Tuple(tuple) => tuple.elems.iter().for_each(|elem| find_keys(elem, keys)),
        Type::Path(path) => {
            let Some(last) = path.path.segments.last() else {
                return;
            };
            let PathArguments::AngleBracketed(list) = &last.arguments else {
                return;
            };
            let types: Vec<&Type> = list.args.iter().filter_map(type_of).collect();
            let is_hashed = last.ident == "HashMap" || last.ident == "HashSet";
            let is_ordered = last.ident == "BTreeMap" || last.ident == "BTreeSet";
            if let Some(key) = types.first()
                && (is_hashed || is_ordered)
            {
                let tokens = key.to_token_stream();
                let ty = key.to_token_stream().to_string();
                let is_known = |key: &Key| key.ty == ty && key.is_hashed == is_hashed;
                if !keys.iter().any(is_known) {
                    keys.push(Key {
                        tokens,
                        ty,
                        is_hashed,
                    });
                }
            }
            types.into_iter().for_each(|ty| find_keys(ty, keys));
        }
        _ => {}
    }
}

fn type_of(argument: &GenericArgument) -> Option<&Type> {
    match argument {
        GenericArgument::Type(ty) => Some(ty),
        _ => None,
    }
}

/// Moves the arguments of each `PhantomData<…>` to `phantoms` and returns the remaining tokens.
pub(super) fn without_phantoms(ty: TokenStream, phantoms: &mut TokenStream) -> TokenStream {
    let mut kept = TokenStream::new();
    // `depth` counts open brackets inside a `PhantomData`. `begins` is set between its name and its
    // `<`.
    let mut depth = 0_usize;
    let mut begins = false;
    let mut arrow = false;
    for token in ty {
        let punct = match &token {
            TokenTree::Punct(punct) => Some(punct.as_char()),
            _ => None,
        };
        let ends = punct == Some('>') && !arrow;
        arrow = punct == Some('-');
        if depth > 0 {
            depth = match punct {
                Some('<') => depth + 1,
                _ if ends => depth - 1,
                _ => depth,
            };
            phantoms.extend([token]);
            continue;
        }
        if begins && punct == Some('<') {
            depth = 1;
            begins = false;
            continue;
        }
        begins = matches!(&token, TokenTree::Ident(ident) if ident == "PhantomData")
            || begins && punct == Some(':');
        match token {
            TokenTree::Group(group) => kept.extend(without_phantoms(group.stream(), phantoms)),
            other => kept.extend([other]),
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::{TokenStream, without_phantoms};

    #[test]
    fn phantom_data_parameters_are_omitted() {
        let text = |tokens: &str| {
            tokens
                .parse::<TokenStream>()
                .map(|tokens| tokens.to_string())
        };
        for (ty, kept) in [
            ("PhantomData<T>", "PhantomData"),
            (
                "Id<PhantomData::<fn() -> Vec<T>>, U>",
                "Id<PhantomData::, U>",
            ),
            ("[marker::PhantomData<(T, U)>; 3]", "marker::PhantomData; 3"),
            ("Vec<T>", "Vec<T>"),
        ] {
            let ty = ty.parse().expect("tokens");
            let left = without_phantoms(ty, &mut TokenStream::new())
                .to_string()
                .replace(' ', "");
            assert_eq!(left, text(kept).expect("tokens").replace(' ', ""));
        }
    }
}

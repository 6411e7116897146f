//! Parses `#[index]` on stored fields and on methods.

use proc_macro2::{Delimiter, Ident, TokenStream, TokenTree};
use quote::ToTokens;
use syn::{
    Attribute, Field, Fields, GenericArgument, Generics, Meta, PathArguments, ReturnType, Type,
};

use super::args::{Options, Spec};
use super::attributes::{conditional, is_named};
use super::contract::fnv;
use super::impl_block::RawMethod;
use crate::diagnostic::{Code, Diagnostics};
use crate::model::index::Index;
use crate::model::item::ForwardedAttrs;
use crate::syntax::peeled;

const INDEX: Spec = Spec {
    attribute: "`#[index]`",
    known: &["unique", "from_plain", "version"],
    foreign: &[],
};

struct Declared {
    is_unique: bool,
    is_from_plain: bool,
    version: Option<u64>,
    conditions: TokenStream,
}

impl Declared {
    fn on(self, ident: &Ident, ty: &Type, default_version: u64) -> Index {
        let inner = inside_option(ty);
        Index {
            ident: ident.clone(),
            conditions: self.conditions,
            ty: inner.unwrap_or(ty).clone(),
            is_option: inner.is_some(),
            is_unique: self.is_unique,
            is_from_plain: self.is_from_plain,
            version: self.version.unwrap_or(default_version),
        }
    }
}

pub(crate) fn of_fields(fields: &Fields, diagnostics: &mut Diagnostics) -> Vec<Index> {
    fields
        .iter()
        .filter_map(|field| of_field(field, diagnostics))
        .collect()
}

fn of_field(field: &Field, diagnostics: &mut Diagnostics) -> Option<Index> {
    let declared = declared(&field.attrs, diagnostics)?;
    let Some(ident) = &field.ident else {
        let text = "an indexed field needs a name";
        let help = "name the field, or put `#[index]` on a method that returns it";
        diagnostics.report(&Code::INVALID_INDEX, &field.ty, text, help);
        return None;
    };
    if field
        .attrs
        .iter()
        .any(|attribute| attribute.path().is_ident("transient"))
    {
        let text = "a transient field cannot be indexed";
        let help = "remove `#[transient]` or `#[index]`";
        diagnostics.report(&Code::INVALID_INDEX, ident, text, help);
    }
    Some(declared.on(ident, &field.ty, 1))
}

pub(crate) fn of_method(
    method: &RawMethod,
    block: &Generics,
    diagnostics: &mut Diagnostics,
) -> Option<Index> {
    let declared = declared(&method.attributes, diagnostics)?;
    let signature = &method.signature;
    let ident = &signature.ident;
    // If the block had more bounds than the struct, `#[grain]` would silently miss the index.
    if !block.params.is_empty() {
        let text = "a generic grain cannot index a method";
        let help = "store the value in a field, and put `#[index]` on that";
        diagnostics.report(&Code::INVALID_INDEX, ident, text, help);
        return None;
    }
    let inputs = signature.inputs.to_token_stream().to_string();
    if inputs.replace([' ', ','], "") == "&self"
        && signature.asyncness.is_none()
        && signature.generics.params.is_empty()
        && let ReturnType::Type(_, ty) = &signature.output
        && !ty.to_token_stream().to_string().contains('&')
        && !matches!(peeled(ty), Type::ImplTrait(_))
    {
        return Some(declared.on(ident, ty, version_of(&method.body)));
    }
    let text = "an indexed method must be synchronous, take only `&self` and return an owned value";
    let help = format!("write `fn {ident}(&self) -> Value`");
    diagnostics.report(&Code::INVALID_INDEX, ident, text, help);
    None
}

/// Hashes a method's body, so that an edit makes a new index. The result is stored in the index's name.
fn version_of(body: &TokenStream) -> u64 {
    fnv(&canonical(body.clone()))
}

/// Unlike `to_string`, this does not depend on the compiler's version, spacing or trailing commas.
fn canonical(tokens: TokenStream) -> String {
    let text = |token: TokenTree| {
        let TokenTree::Group(group) = &token else {
            return token.to_string();
        };
        let inner = canonical(group.stream());
        match group.delimiter() {
            Delimiter::Parenthesis => format!("({inner})"),
            Delimiter::Brace => format!("{{{inner}}}"),
            Delimiter::Bracket => format!("[{inner}]"),
            Delimiter::None => inner,
        }
    };
    let mut parts: Vec<_> = tokens.into_iter().map(text).collect();
    parts.pop_if(|last| *last == ",");
    parts.join(" ")
}

fn declared(attributes: &[Attribute], diagnostics: &mut Diagnostics) -> Option<Declared> {
    let mut found = attributes.iter().filter(|attribute| {
        // The conditions of fields are resolved by now, but those of methods are not.
        let meta = attribute.meta.to_token_stream();
        attribute.path().is_ident("index")
            || conditional(meta, |part| is_named(part, &["index"])).is_some()
    });
    let attribute = found.next()?;
    for second in found {
        let text = "duplicate `#[index]` attribute";
        diagnostics.report(&Code::OPTION_TWICE, second, text, "remove the duplicate");
    }
    let arguments = match &attribute.meta {
        Meta::Path(_) => TokenStream::new(),
        Meta::List(list) if list.path.is_ident("index") => list.tokens.clone(),
        Meta::List(_) | Meta::NameValue(_) => {
            let text = "`#[index]` takes no value and cannot be conditional";
            let help = "write `#[index]` or `#[index(unique)]`";
            diagnostics.report(&Code::BAD_VALUE, attribute, text, help);
            TokenStream::new()
        }
    };
    let mut options = Options::parse(arguments, &INDEX, diagnostics);
    let version = options.number("version", 1..=u64::MAX, "version = 2", diagnostics);
    let is_unique = options.flag("unique", diagnostics);
    let from_plain = options.marked("from_plain", diagnostics);
    if let Some(option) = from_plain.as_ref().filter(|_| !is_unique) {
        let text = "`from_plain` requires `unique`";
        let help = "write `#[index(unique, from_plain)]`";
        diagnostics.report(&Code::INVALID_INDEX, option, text, help);
    }
    Some(Declared {
        is_unique,
        is_from_plain: from_plain.is_some(),
        version,
        conditions: ForwardedAttrs::from(attributes).conditions,
    })
}

fn inside_option(ty: &Type) -> Option<&Type> {
    if let Type::Path(path) = peeled(ty)
        && let Some(last) = path.path.segments.last()
        && last.ident == "Option"
        && let PathArguments::AngleBracketed(arguments) = &last.arguments
        && let Some(GenericArgument::Type(inner)) = arguments.args.first()
    {
        return Some(inner);
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_is_stable_and_ignores_layout() {
        const VERSION: u64 = 0x0f5d_8d49_66ad_5f52;
        let version = |body: &str| version_of(&body.parse().unwrap());
        assert_eq!(version("{ (self.team, [1]) }"), VERSION);
        assert_eq!(version("{(self\n.team, /* rank */ [1],)}"), VERSION);
        assert_ne!(version("{ (self.team, [2]) }"), VERSION);
    }
}

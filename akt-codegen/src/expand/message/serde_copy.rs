//! Runs one of serde's derives on a private copy of a message, so that akt's impl of the trait can wrap its code.
//!
//! With `#[serde(remote = "Message")]`, a derive generates an inherent function of the copy, which reads or writes
//! the message. On the message itself, that function would shadow the trait's method and bypass the wrapper.
//!
//! A derive of akt takes the place of serde's, and makes the copy. So it sees the item as serde would, after `cfg`
//! and attribute macros such as `#[serde_as]`, and `#[serde]` stays declared for other derives.

use proc_macro2::{Ident, Span, TokenStream, TokenTree};
use quote::{ToTokens, format_ident, quote};
use syn::ext::IdentExt;
use syn::parse::ParseStream;
use syn::punctuated::Punctuated;
use syn::{Attribute, Data, DeriveInput, LitStr, Meta, Path, Token, Type, Visibility, parse_quote};

use super::serde_bounds::Side;
use super::{fields_of, for_each_attributes};
use crate::model::item::ForwardedAttrs;
use crate::model::message::Message;
use crate::parse::attributes::{bare, is_named, split};
use crate::parse::message::regrouped;
use crate::parse::{self, self_type};
use crate::span::own;
use crate::syntax::mentions;

/// The options whose strings contain code.
const CODE_OPTIONS: [&str; 9] = [
    "bound",
    "default",
    "deserialize_with",
    "from",
    "into",
    "serialize_with",
    "skip_serializing_if",
    "try_from",
    "with",
];

/// Returns the path of the copy, for an impl that is passed to [`replace_derive`].
pub(super) fn path(model: &Message) -> TokenStream {
    let (_, arguments, _) = model.generics.split_for_impl();
    let arguments = arguments.as_turbofish();
    quote!(__Serde #arguments)
}

/// Replaces serde's derive with akt's, and passes `wrapper` to it in a helper attribute.
pub(super) fn replace_derive(
    input: &mut DeriveInput,
    model: &Message,
    side: Side,
    wrapper: &TokenStream,
) {
    let akt = &model.akt;
    let (name, replacement, helper): (&str, Path, TokenStream) = match side {
        Side::Serialize => (
            "Serialize",
            parse_quote!(#akt::WrappedSerialize),
            quote!(wrapped_serialize),
        ),
        Side::Deserialize => (
            "Deserialize",
            parse_quote!(#akt::WrappedDeserialize),
            quote!(wrapped_deserialize),
        ),
    };
    let mut attributes = input.attrs.iter_mut();
    if let Some(derive) = attributes.find_map(|it| swap_derive(it, name, &replacement)) {
        input
            .attrs
            .push(parse_quote!(#[#helper(#derive, #wrapper)]));
    }
}

/// If the attribute derives `name`, puts `replacement` in its place and returns the former path.
fn swap_derive(attribute: &mut Attribute, name: &str, replacement: &Path) -> Option<Path> {
    if !attribute.path().is_ident("derive") {
        return None;
    }
    let derived = attribute.parse_args_with(Punctuated::<Path, Token![,]>::parse_terminated);
    let mut derived = derived.ok()?;
    let has_name = |path: &Path| path.segments.last().is_some_and(|it| it.ident == name);
    let found = derived.iter_mut().find(|path| has_name(path))?;
    let former = std::mem::replace(found, replacement.clone());

    let derive = attribute.path().clone();
    *attribute = parse_quote!(#[#derive(#derived)]);
    Some(former)
}

/// Expands akt's derive into the copy and the wrapper. `direction` is `serialize` or `deserialize`.
pub(crate) fn expand(direction: &str, item: &TokenStream) -> syn::Result<TokenStream> {
    let input: DeriveInput = syn::parse2(item.clone())?;
    let helper = format_ident!("wrapped_{}", direction);
    let Some(arguments) = input.attrs.iter().find(|it| it.path().is_ident(&helper)) else {
        let text = format!("another macro has removed the `{helper}` attribute of `#[message]`");
        return Err(syn::Error::new(input.ident.span(), text));
    };
    let (derive, wrapper) = arguments.parse_args_with(derive_and_wrapper)?;

    let conditions = ForwardedAttrs::default().allow_deprecated(item).conditions;
    let copy = copy(input, direction, item);
    Ok(quote!(#conditions const _: () = { #[derive(#derive)] #copy #wrapper };))
}

fn derive_and_wrapper(input: ParseStream<'_>) -> syn::Result<(Path, TokenStream)> {
    let derive = input.parse()?;
    input.parse::<Token![,]>()?;
    Ok((derive, input.parse()?))
}

/// Generates the copy, followed by the impls that serde's derive needs of it.
fn copy(mut input: DeriveInput, direction: &str, item: &TokenStream) -> TokenStream {
    let ident = std::mem::replace(&mut input.ident, format_ident!("__Serde"));
    let generics = input.generics.clone();
    let (_, arguments, _) = generics.split_for_impl();
    let turbofish = arguments.as_turbofish();
    let message: Type = parse_quote!(#ident #turbofish);

    keep_what_serde_reads(&mut input, &message);
    let remote = LitStr::new(&ident.to_string(), ident.span());
    input.attrs.push(parse_quote!(#[serde(remote = #remote)]));

    let mut options = parse::serde::options(item, false);
    options.retain(|it| it.variant.is_empty() && it.field.is_empty());
    // Formats such as XML and RON write the type's name, which would be that of the copy.
    let rename = format!("rename.{direction}");
    if !(options.iter()).any(|it| it.key == "rename" || it.key == rename) {
        let side = Ident::new(direction, Span::call_site());
        let name = ident.unraw().to_string();
        input
            .attrs
            .push(parse_quote!(#[serde(rename(#side = #name))]));
    }

    // serde calls the message's `default`, but puts the bound on the copy.
    let mut default_impl = TokenStream::new();
    let has_default = (options.iter()).any(|it| it.key == "default" && it.value.is_empty());
    if has_default && direction == "deserialize" {
        let predicates = &mut input.generics.make_where_clause().predicates;
        predicates.push(parse_quote!(#message: ::core::default::Default));
        let (declared, used, clause) = input.generics.split_for_impl();
        default_impl = quote! {
            impl #declared ::core::default::Default for __Serde #used #clause {
                fn default() -> __Serde #used {
                    ::core::unreachable!()
                }
            }
        };
    }
    as_generated(self_type::resolve(&quote!(#input #default_impl), &message))
}

/// Removes the rest, including `#[non_exhaustive]`, for which a remote derive would need `Debug`.
fn keep_what_serde_reads(input: &mut DeriveInput, message: &Type) {
    for_each_attributes(input, |attributes| {
        let kept = attributes.iter().filter_map(|it| for_serde(it, message));
        kept.collect()
    });
    input.vis = Visibility::Inherited;
    for field in fields_of(&mut input.data) {
        field.vis = Visibility::Inherited;
    }
    if let Data::Enum(data) = &mut input.data {
        for variant in &mut data.variants {
            variant.discriminant = None;
        }
    }
}

/// Returns the attribute as the copy needs it, if serde reads it.
fn for_serde(attribute: &Attribute, message: &Type) -> Option<Attribute> {
    if !attribute.path().is_ident("serde") && !attribute.path().is_ident("repr") {
        return None;
    }
    let mut attribute = attribute.clone();
    if let Meta::List(list) = &mut attribute.meta {
        let options = split(list.tokens.clone()).into_iter().map(|option| {
            if is_named(&bare(option.clone()), &CODE_OPTIONS) {
                resolve_self_in_strings(option, message)
            } else {
                option
            }
        });
        list.tokens = quote!(#(#options),*);
    }
    Some(attribute)
}

fn resolve_self_in_strings(tokens: TokenStream, message: &Type) -> TokenStream {
    let resolve = |token: TokenTree| -> TokenStream {
        if let TokenTree::Group(group) = &token {
            return regrouped(group, resolve_self_in_strings(group.stream(), message)).into();
        }
        if let Ok(text) = syn::parse2::<LitStr>(token.to_token_stream())
            && let Ok(code) = text.parse::<TokenStream>()
            && mentions(&code, &|ident| ident == "Self")
        {
            let code = self_type::resolve(&code, message).to_string();
            return LitStr::new(&code, text.span()).into_token_stream();
        }
        token.into()
    };
    tokens.into_iter().map(resolve).collect()
}

/// Gives the tokens the macro's hygiene, so that lints apply only to the user's item.
///
/// `$crate` keeps its hygiene, which selects the crate. So do strings, since serde names local variables with their
/// spans.
fn as_generated(tokens: TokenStream) -> TokenStream {
    let generated = |token: TokenTree| {
        let mut token = match token {
            TokenTree::Ident(ident) if ident == "$crate" => return TokenTree::Ident(ident),
            TokenTree::Ident(ident) => return TokenTree::Ident(own(&ident)),
            TokenTree::Literal(literal) => return TokenTree::Literal(literal),
            TokenTree::Group(group) => regrouped(&group, as_generated(group.stream())),
            TokenTree::Punct(punct) => TokenTree::Punct(punct),
        };
        token.set_span(Span::call_site().located_at(token.span()));
        token
    };
    tokens.into_iter().map(generated).collect()
}

//! Applies a type's serde validation and checks to input that serde has not read.

use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::spanned::Spanned;

use crate::model::conversion::{Conversion, WayBack};
use crate::model::grain_key::{GrainKey, KeyField};
use crate::model::message::Message;
use crate::span::at;

/// Generates a closure that converts `__value` to the source type, and back. `copy` is an owned `__value`.
///
/// Without a declared way back, `try_from` requires a `From` impl, and `from` is not applied.
fn round_trip(
    akt: &TokenStream,
    conversion: &Conversion,
    copy: &TokenStream,
    is_generic: bool,
) -> Option<TokenStream> {
    let source = conversion.source.as_ref()?;
    let converted = match &conversion.way_back {
        // A type parameter need not be `Clone`.
        Some(WayBack::Field(member)) if is_generic => quote!(#copy.#member),
        Some(WayBack::Field(member)) => quote!(::core::clone::Clone::clone(&__value.#member)),
        None if !conversion.can_fail => return None,
        Some(WayBack::Into) | None => {
            let back = quote!(<Self as #akt::ConvertsBack<#source>>::convert_back);
            let back = at(source.span(), back);
            quote!(#back(#copy))
        }
    };
    Some(quote!(|__value| #akt::convert::<Self, #source>(#converted)))
}

/// Generates the statement of `Schema::put`. Unless `into` gives the way back, a `check` takes its place.
pub(super) fn check_message(model: &Message) -> Option<TokenStream> {
    let akt = &model.akt;
    let conversion = model.conversion.as_ref()?;
    if model.check.is_some() && !matches!(conversion.way_back, Some(WayBack::Into)) {
        return None;
    }
    let copy = quote!(#akt::copy_message(__value)?);
    let round_trip = round_trip(akt, conversion, &copy, !model.generics.params.is_empty())?;
    let conditions = &conversion.conditions;
    Some(quote!(#conditions __out.check_conversion(self, #round_trip);))
}

/// Generates `GrainKey::admit_key`. The fields come first, so that the key's own rules can rely on theirs.
pub(super) fn admit_key(model: &GrainKey) -> TokenStream {
    let akt = &model.akt;
    let arms = match &model.variants {
        Some(variants) if !variants.is_empty() => (variants.iter())
            .map(|variant| {
                let conditions = &variant.conditions;
                let ident = &variant.ident;
                admit_fields(akt, &quote!(#conditions Self::#ident), &variant.fields)
            })
            .collect(),
        _ if let Some(fields) = &model.fields => admit_fields(akt, &quote!(Self), fields),
        _ => quote!(_ => {}),
    };
    let normalized = match &model.conversion {
        None => Some(quote!(#akt::normalize_key(self, #akt::check_probe!(READ_KEY, Self))?;)),
        Some(conversion) => {
            let copy = quote!(<Self as ::core::clone::Clone>::clone(__value));
            let conditions = &conversion.conditions;
            round_trip(akt, conversion, &copy, false).map(|round_trip| {
                quote!(#conditions #akt::normalize_key(self, ::core::option::Option::Some(#round_trip))?;)
            })
        }
    };
    quote! {
        fn admit_key(&mut self) -> ::core::result::Result<(), #akt::std::string::String> {
            match self { #arms }
            #normalized
            #akt::check_probe!(KEY, Self).map_or(::core::result::Result::Ok(()), |__check| __check(self))
        }
    }
}

fn admit_fields(akt: &TokenStream, constructor: &TokenStream, fields: &[KeyField]) -> TokenStream {
    let mut bound = TokenStream::new();
    let mut admitted = TokenStream::new();
    for (index, field) in fields.iter().enumerate() {
        let conditions = &field.conditions;
        let member = &field.member;
        let ty = &field.ty;
        let local = format_ident!("__key{index}");
        let key = at(ty.span(), quote!(<#ty as #akt::GrainKey>));
        bound.extend(quote!(#conditions #member: #local,));
        admitted.extend(quote!(#conditions #key::admit_key(#local)?;));
    }
    quote!(#constructor { #bound } => { #admitted })
}

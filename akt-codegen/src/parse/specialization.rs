//! Detects a block for one instantiation of a generic actor, such as `impl Shelf<u8>`, which is an
//! error.

use proc_macro2::{Ident, Span};
use syn::punctuated::Punctuated;
use syn::{Expr, GenericArgument, Generics, PathArguments, Token, Type, parse_quote};

use crate::model::handlers::Handlers;

/// Returns the first generic argument that is a concrete type or value.
pub(crate) fn concrete_argument(model: &Handlers) -> Option<GenericArgument> {
    let mut self_ty = model.self_ty.clone();
    let mut arguments = arguments(&mut self_ty).into_iter().flatten();
    let concrete_argument = arguments.find(|argument| is_concrete(argument, &model.generics))?;
    Some(concrete_argument.clone())
}

/// Replaces each concrete argument with a new parameter, for the suggested fix.
pub(crate) fn for_all_types(self_ty: &Type, generics: &Generics) -> (Type, Generics) {
    let mut self_ty = self_ty.clone();
    let mut all = generics.clone();
    for argument in arguments(&mut self_ty).into_iter().flatten() {
        if !is_concrete(argument, generics) {
            continue;
        }
        let (letters, is_value) = match argument {
            GenericArgument::Const(_) => (["N", "M", "K"], true),
            _ => (["T", "U", "V"], false),
        };
        let letters = letters.map(|letter| Ident::new(letter, Span::call_site()));
        let Some(name) = letters.into_iter().find(|name| !is_parameter(name, &all)) else {
            continue;
        };
        all.params.push(if is_value {
            parse_quote!(const #name: usize)
        } else {
            parse_quote!(#name)
        });
        *argument = GenericArgument::Type(parse_quote!(#name));
    }
    (self_ty, all)
}

/// `<T, u8>` of `bank::Shelf<T, u8>`
fn arguments(ty: &mut Type) -> Option<&mut Punctuated<GenericArgument, Token![,]>> {
    match ty {
        Type::Group(group) => arguments(&mut group.elem),
        Type::Paren(paren) => arguments(&mut paren.elem),
        Type::Path(path) => match &mut path.path.segments.last_mut()?.arguments {
            PathArguments::AngleBracketed(list) => Some(&mut list.args),
            _ => None,
        },
        _ => None,
    }
}

fn is_concrete(argument: &GenericArgument, generics: &Generics) -> bool {
    match argument {
        GenericArgument::Type(Type::Path(path)) => match path.path.get_ident() {
            Some(name) => !is_parameter(name, generics),
            None => true,
        },
        GenericArgument::Type(_) => true,
        GenericArgument::Const(value) => matches!(value, Expr::Lit(_)),
        _ => false,
    }
}

fn is_parameter(name: &Ident, generics: &Generics) -> bool {
    let types = generics.type_params().map(|parameter| &parameter.ident);
    let constants = generics.const_params().map(|parameter| &parameter.ident);
    types.chain(constants).any(|parameter| parameter == name)
}

//! Parses the signature of a handler or hook and classifies its arguments.

use proc_macro2::{Ident, TokenStream};
use quote::{ToTokens, format_ident, quote};
use syn::{
    FnArg, GenericArgument, Generics, Pat, PatType, PathArguments, ReceiverKind, Type,
    TypeReference,
};

use crate::model::handlers::{BorrowKind, Method, Parameter, Receiver, Role};
use crate::model::item::ForwardedAttrs;
use crate::parse::attributes::{Helper, earlier_names};
use crate::parse::impl_block::RawMethod;
use crate::parse::recovery::is_missing;
use crate::parse::reply::token_types;
use crate::parse::self_type;
use crate::span::{around, own};
use crate::syntax::peeled;

pub(crate) fn method(raw: RawMethod, self_ty: &Type, akt: &TokenStream) -> Method {
    let mut receiver = Receiver::Missing;
    let mut parameters = Vec::new();
    for input in &raw.signature.inputs {
        match input {
            FnArg::Receiver(written) => receiver = read_receiver(written),
            FnArg::Typed(typed) => {
                let ty = elided(&typed.ty, &raw.signature.generics);
                parameters.push(parameter(typed, ty, parameters.len(), self_ty, akt));
            }
        }
    }
    Method {
        forwarded: ForwardedAttrs::from(&raw.attributes),
        vis: raw.vis.to_token_stream(),
        used_fields: super::used_fields::used_fields(&raw.body),
        signature: raw.signature,
        receiver,
        parameters,
    }
}

fn read_receiver(written: &syn::Receiver) -> Receiver {
    match &written.kind {
        ReceiverKind::Reference(..) => Receiver::Borrowed,
        ReceiverKind::Value => Receiver::Value(written.clone()),
        // `self: &Self` is equivalent to `&self`.
        ReceiverKind::Typed(_, ty) if matches!(&**ty, Type::Reference(reference) if is_self(&reference.elem)) => {
            Receiver::Borrowed
        }
        _ => Receiver::Typed(written.clone()),
    }
}

fn is_self(ty: &Type) -> bool {
    matches!(peeled(ty), Type::Path(path) if path.path.is_ident("Self"))
}

fn parameter(
    typed: &PatType,
    ty: Type,
    index: usize,
    self_ty: &Type,
    akt: &TokenStream,
) -> Parameter {
    let written = name(&typed.pat);
    let (ident, pattern) = match &written {
        Some(ident) => (own(ident), None),
        None => (
            format_ident!("__arg{index}"),
            Some(typed.pat.to_token_stream()),
        ),
    };
    let role = role(typed);
    let borrowed = borrowed(&ty).filter(|_| role == Role::Sent);
    let (borrow, sent_ty, taken) = match borrowed {
        Some((borrow, ty)) => {
            let ty = self_type::resolve(ty, self_ty);
            let (holder, taken) = match borrow {
                BorrowKind::Raw => (quote!(#akt::Lent), quote!(#akt::Lends)),
                BorrowKind::Archived => (quote!(#akt::Offered), quote!(#akt::Offers)),
            };
            let of = |name| around(name, &TokenStream::new(), &ty);
            (Some(borrow), of(holder), Some(of(taken)))
        }
        None if is_missing(&ty) => {
            let sized = quote!(::core::marker::Sized);
            (None, quote!(()), Some(sized))
        }
        None => (None, self_type::resolve(&ty, self_ty), None),
    };
    let named = |name: &str| {
        let mut attributes = typed.attrs.iter();
        attributes.find(|attribute| attribute.path().is_ident(name))
    };
    Parameter {
        written: written.unwrap_or_else(|| ident.clone()),
        ident,
        pattern,
        attributes: typed.attrs.clone(),
        sent_ty,
        role,
        borrow,
        taken,
        default: named("default").and_then(|attribute| attribute.parse_args().ok()),
        earlier: named("rename_from")
            .and_then(|attribute| earlier_names(&attribute.meta))
            .unwrap_or_default(),
        redacted: named("redact").is_some(),
        is_traced: named("traced").is_some(),
        ty,
    }
}

/// Removes a reference's lifetime if it is `'_` or is declared by the method. The latter is
/// reported separately.
fn elided(ty: &Type, own: &Generics) -> Type {
    let is_elided = |reference: &TypeReference| {
        let lifetime = reference.lifetime.as_ref();
        lifetime.is_some_and(|lifetime| {
            lifetime.ident == "_" || own.lifetimes().any(|own| own.lifetime == *lifetime)
        })
    };
    match peeled(ty) {
        Type::Reference(reference) if is_elided(reference) => {
            let mut reference = reference.clone();
            reference.lifetime = None;
            Type::Reference(reference)
        }
        _ => ty.clone(),
    }
}

/// Recognizes `&str`, `&[u8]` and `&Archived<T>`, and returns the borrowed type.
fn borrowed(ty: &Type) -> Option<(BorrowKind, &Type)> {
    let Type::Reference(reference) = peeled(ty) else {
        return None;
    };
    if reference.mutability.is_some() || reference.lifetime.is_some() {
        return None;
    }
    match peeled(&reference.elem) {
        text @ Type::Path(path) if path.path.is_ident("str") => Some((BorrowKind::Raw, text)),
        bytes @ Type::Slice(slice) if is_byte(&slice.elem) => Some((BorrowKind::Raw, bytes)),
        Type::Path(path) => {
            let last = path.path.segments.last()?;
            let PathArguments::AngleBracketed(list) = &last.arguments else {
                return None;
            };
            match (last.ident == "Archived", list.args.first(), list.args.len()) {
                (true, Some(GenericArgument::Type(ty)), 1) => Some((BorrowKind::Archived, ty)),
                _ => None,
            }
        }
        _ => None,
    }
}

fn is_byte(ty: &Type) -> bool {
    matches!(peeled(ty), Type::Path(path) if path.path.is_ident("u8"))
}

fn name(pattern: &Pat) -> Option<Ident> {
    match pattern {
        Pat::Ident(named) if named.by_ref.is_none() && named.subpat.is_none() => {
            Some(named.ident.clone())
        }
        _ => None,
    }
}

/// Classifies an argument. A context is a `Ctx`, a borrowed `Context`, or an argument marked
/// `#[ctx]`. An owned `Context` is assumed to be a user type and is part of the message.
fn role(typed: &PatType) -> Role {
    let marked = typed
        .attrs
        .iter()
        .any(|attribute| Helper::of(attribute) == Some(Helper::Ctx));
    let (target, is_borrowed) = match peeled(&typed.ty) {
        Type::Reference(reference) => (peeled(&reference.elem), true),
        other => (other, false),
    };
    let last = match target {
        Type::Path(path) => path.path.segments.last(),
        _ => None,
    };
    if !is_borrowed && !marked && last.is_some_and(|last| token_types(last).is_some()) {
        return Role::Token;
    }
    let named =
        last.is_some_and(|last| last.ident == "Ctx" || is_borrowed && last.ident == "Context");
    if !named && !marked {
        return Role::Sent;
    }
    if is_borrowed {
        Role::Context
    } else {
        Role::OwnedContext
    }
}

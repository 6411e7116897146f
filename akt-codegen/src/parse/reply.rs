//! Determines a handler's reply type: a `Result` or a plain value.
//!
//! The decision is syntactic. A trait cannot make it, because a blanket impl would overlap the impl
//! for `Result`.

use quote::ToTokens;
use syn::{
    CapturedParam, GenericArgument, PathArguments, PathSegment, ReturnType, Type, TypeImplTrait,
    TypeParamBound,
};

use crate::model::handlers::{Method, Reply, ReplyMode};
use crate::parse::self_type;
use crate::syntax::peeled;

/// Returns how a handler replies, and the reply type.
pub(crate) fn answer(method: &Method, self_ty: &Type) -> (ReplyMode, Reply) {
    if let Some(token) = method.tokens().next() {
        let reply = match segment(&token.ty).and_then(token_types).as_deref() {
            Some([ok, err]) => Reply::Sides {
                ok: self_type::resolve(ok, self_ty),
                err: self_type::resolve(err, self_ty),
                named: None,
            },
            Some([ok, ..]) => plain(ok, self_ty),
            _ => Reply::Nothing,
        };
        return (ReplyMode::Token, reply);
    }
    match deferred(&method.signature.output) {
        Some(deferred) => (ReplyMode::Deferred, of_type(deferred.output, self_ty)),
        None => (
            ReplyMode::Returned,
            reply(&method.signature.output, self_ty),
        ),
    }
}

/// The last segment of a path.
pub(crate) fn segment(ty: &Type) -> Option<&PathSegment> {
    match peeled(ty) {
        Type::Path(path) => path.path.segments.last(),
        _ => None,
    }
}

/// Returns the type arguments of `Reply<T>` or `Reply<T, E>`. A `Reply` without arguments is a user
/// type.
pub(crate) fn token_types(last: &PathSegment) -> Option<Vec<&Type>> {
    let PathArguments::AngleBracketed(list) = &last.arguments else {
        return None;
    };
    let types: Vec<&Type> = list
        .args
        .iter()
        .filter_map(|argument| match argument {
            GenericArgument::Type(ty) => Some(ty),
            _ => None,
        })
        .collect();
    let fits = last.ident == "Reply" && list.args.len() == types.len() && types.len() <= 2;
    (fits && !types.is_empty()).then_some(types)
}

/// A future that a handler returns.
pub(crate) struct Deferred<'a> {
    /// The declared return type.
    pub(crate) written: &'a Type,
    /// The future's output type.
    pub(crate) output: &'a Type,
    /// Whether the declared type rules out borrowing.
    pub(crate) owned: bool,
}

/// Recognizes an `impl Future<Output = T>` or a boxed future.
pub(crate) fn deferred(output: &ReturnType) -> Option<Deferred<'_>> {
    let ReturnType::Type(_, written) = output else {
        return None;
    };
    let written = peeled(written);
    let Type::ImplTrait(TypeImplTrait { bounds, .. }) = written else {
        return boxed(written);
    };
    let output = bounds.iter().find_map(output_of)?;
    let owned = bounds.iter().any(|bound| match bound {
        TypeParamBound::Lifetime(lifetime) => lifetime.ident == "static",
        TypeParamBound::PreciseCapture(capture) => !capture
            .params
            .iter()
            .any(|param| matches!(param, CapturedParam::Lifetime(_))),
        _ => false,
    });
    Some(Deferred {
        written,
        output,
        owned,
    })
}

/// Recognizes `Pin<Box<dyn Future<Output = T>>>` and `BoxFuture<'_, T>` by name. The lifetime
/// defaults to `'static`.
fn boxed(written: &Type) -> Option<Deferred<'_>> {
    let last = segment(written)?;
    let (output, lifetime) = if last.ident == "BoxFuture" {
        let PathArguments::AngleBracketed(list) = &last.arguments else {
            return None;
        };
        let lifetime = list.args.iter().find_map(|argument| match argument {
            GenericArgument::Lifetime(lifetime) => Some(lifetime),
            _ => None,
        });
        (only_type(last, "BoxFuture")?, lifetime)
    } else {
        let inner = only_type(last, "Pin")?;
        let Type::TraitObject(object) = peeled(only_type(segment(inner)?, "Box")?) else {
            return None;
        };
        let lifetime = object.bounds.iter().find_map(|bound| match bound {
            TypeParamBound::Lifetime(lifetime) => Some(lifetime),
            _ => None,
        });
        (object.bounds.iter().find_map(output_of)?, lifetime)
    };
    Some(Deferred {
        written,
        output,
        owned: lifetime.is_none_or(|lifetime| lifetime.ident == "static"),
    })
}

/// The `T` of `Name<T>`.
fn only_type<'a>(last: &'a PathSegment, name: &str) -> Option<&'a Type> {
    let PathArguments::AngleBracketed(list) = &last.arguments else {
        return None;
    };
    let mut types = list.args.iter().filter_map(|argument| match argument {
        GenericArgument::Type(ty) => Some(ty),
        _ => None,
    });
    let first = types.next().filter(|_| last.ident == name)?;
    types.next().is_none().then_some(first)
}

/// The `T` of `Future<Output = T>`.
fn output_of(bound: &TypeParamBound) -> Option<&Type> {
    associated(bound, "Future", "Output")
}

/// The `T` of `impl Name<Item = T>`, such as a `Stream` or an `Iterator`.
pub(crate) fn values_of<'a>(ty: &'a Type, name: &str) -> Option<&'a Type> {
    let Type::ImplTrait(TypeImplTrait { bounds, .. }) = ty else {
        return None;
    };
    let mut bounds = bounds.iter();
    bounds.find_map(|bound| associated(bound, name, "Item"))
}

/// The `T` of `Name<item = T>`.
fn associated<'a>(bound: &'a TypeParamBound, name: &str, item: &str) -> Option<&'a Type> {
    let TypeParamBound::Trait(bound) = bound else {
        return None;
    };
    let last = bound.path.segments.last()?;
    let PathArguments::AngleBracketed(list) = &last.arguments else {
        return None;
    };
    if last.ident != name {
        return None;
    }
    list.args.iter().find_map(|argument| match argument {
        GenericArgument::AssocType(binding) if binding.ident == item => Some(&binding.ty),
        _ => None,
    })
}

pub(crate) fn reply(output: &ReturnType, self_ty: &Type) -> Reply {
    match output {
        ReturnType::Type(_, written) => of_type(written, self_ty),
        ReturnType::Default => Reply::Nothing,
    }
}

/// Returns `false` for a type that is evidently no alias of `Result`, such as `u64` or `Vec<T>`.
pub(crate) fn may_be_alias(ty: &proc_macro2::TokenStream) -> bool {
    let Ok(ty) = syn::parse2(ty.clone()) else {
        return false;
    };
    segment(&ty).is_some_and(|last| {
        let name = last.ident.to_string();
        name.starts_with(char::is_uppercase) && !["Option", "String", "Vec"].contains(&&*name)
    })
}

fn plain(ty: &Type, self_ty: &Type) -> Reply {
    match peeled(ty) {
        Type::Tuple(tuple) if tuple.elems.is_empty() => Reply::Nothing,
        ty => Reply::Plain(self_type::resolve(ty, self_ty)),
    }
}

fn of_type(written: &Type, self_ty: &Type) -> Reply {
    let ty = peeled(written);
    match ty {
        Type::Path(path) if path.qself.is_none() => match path.path.segments.last() {
            Some(last) if last.ident == "Result" => sides(last, ty, self_ty),
            _ => plain(ty, self_ty),
        },
        _ => plain(ty, self_ty),
    }
}

fn sides(last: &PathSegment, ty: &Type, self_ty: &Type) -> Reply {
    if let PathArguments::AngleBracketed(list) = &last.arguments {
        let types: Vec<&Type> = list
            .args
            .iter()
            .filter_map(|argument| match argument {
                GenericArgument::Type(ty) => Some(ty),
                _ => None,
            })
            .collect();
        if let [ok, err] = types.as_slice()
            && list.args.len() == types.len()
        {
            return Reply::Sides {
                ok: self_type::resolve(ok, self_ty),
                err: self_type::resolve(err, self_ty),
                named: Some(last.ident.span()),
            };
        }
    }
    Reply::Alias(self_type::resolve(&ty.to_token_stream(), self_ty))
}

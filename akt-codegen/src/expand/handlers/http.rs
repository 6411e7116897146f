//! Generates `HttpHandlers`, which describes the handlers that are marked `http`.

use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use syn::{GenericArgument, PathArguments, Type};

use crate::expand::handlers::context::{Block, method_name};
use crate::expand::handlers::{surrogate, wire};
use crate::model::handlers::Handler;
use crate::parse::reply::segment;
use crate::span::around;
use crate::syntax::peeled;
use crate::validate::http::streamed;

/// The generic types that are known not to be messages. Their serde impls need not be compiled.
const CONTAINERS: [&str; 16] = [
    "Arc",
    "BTreeMap",
    "BTreeSet",
    "Box",
    "Cow",
    "DateTime",
    "HashMap",
    "HashSet",
    "Lent",
    "Offered",
    "Option",
    "Result",
    "Streaming",
    "Vec",
    "VecDeque",
    "View",
];

pub(super) fn implementation(block: &Block<'_>) -> TokenStream {
    let Block {
        akt,
        self_ty,
        clause,
        ..
    } = block;
    let handlers = block.model.handlers.iter();
    let methods: Vec<TokenStream> = handlers
        .filter(|handler| handler.wire.http.is_some())
        .map(|handler| method(block, handler))
        .collect();
    if methods.is_empty() {
        return TokenStream::new();
    }
    let head = block.head();
    quote! {
        #akt::with_http! {
            #head #akt::HttpHandlers for #self_ty #clause {
                fn __http_methods() -> #akt::std::vec::Vec<#akt::HttpMethod> {
                    ::core::convert::From::from([#(#methods),*])
                }
            }
        }
    }
}

fn method(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let akt = block.akt;
    let conditions = &handler.method.forwarded.conditions;
    let method = method_name(handler);
    let docs = handler.method.forwarded.doc_text();
    let options = handler.wire.http.as_ref();
    let is_get = options.is_some_and(|options| options.get.is_some());
    let watch = options.and_then(|options| options.watch.as_ref());
    let watchable = watch.map(|_| quote!(.watchable()));
    let aliases = handler.wire.name.iter().chain(&handler.wire.aliases);

    let (reply, err) = block.reply_sides(&handler.reply);
    let (constructor, ok) = match streamed(handler) {
        Some(item) => (quote!(streaming), item.to_token_stream()),
        None => (quote!(new), surrogate::wire_type(block, handler, &reply)),
    };
    // Building the router checks the error. It may contain an `io::Error`, which is not `RefUnwindSafe`.
    let mut types = Vec::new();
    if !is_named_like_result(&ok) {
        types.push(ok.clone());
    }
    let mut arguments = TokenStream::new();
    for sent in handler.method.sent() {
        let ty = surrogate::wire_type(block, handler, &sent.sent_ty);
        let has_default = sent.default.is_some();
        arguments.extend(quote!(.argument::<#ty>(#has_default)));
        types.push(ty);
    }
    let declared = handler.method.sent().map(|sent| &sent.sent_ty);
    let declared = declared.chain([&reply, &err]);
    let mut generic = Vec::new();
    for ty in declared.filter_map(|ty| syn::parse2(ty.clone()).ok()) {
        find_generic_types(&ty, &mut generic);
    }
    let serde_code = quote!(#(.serde_code(#akt::serde_code!(#generic)))*);

    // A type parameter cannot be checked here, so building the router checks it.
    let checks = types
        .iter()
        .filter(|ty| !wire::depends(block, ty))
        .map(|ty| around(quote!(#akt::RequiresPlainData), &TokenStream::new(), ty));
    quote! {
        #conditions
        {
            #(let _: #checks;)*
            #akt::HttpMethod::#constructor::<#ok, #err>(#method, #docs, #is_get) #watchable #(.alias(#aliases))* #arguments #serde_code
        }
    }
}

/// Finds the types like `Page<Order>` at any depth. Whether one implements serde's traits depends on its
/// arguments, so its own `#[message]` cannot tell.
fn find_generic_types(ty: &Type, found: &mut Vec<Type>) {
    match peeled(ty) {
        Type::Array(array) => find_generic_types(&array.elem, found),
        Type::Tuple(tuple) => {
            for element in &tuple.elems {
                find_generic_types(element, found);
            }
        }
        Type::Path(path) => {
            if let Some(qualified) = &path.qself {
                return find_generic_types(&qualified.ty, found);
            }
            let Some(last) = path.path.segments.last() else {
                return;
            };
            let PathArguments::AngleBracketed(list) = &last.arguments else {
                return;
            };
            if !CONTAINERS.iter().any(|name| last.ident == name) {
                found.push(ty.clone());
            }
            for argument in &list.args {
                if let GenericArgument::Type(inner) = argument {
                    find_generic_types(inner, found);
                }
            }
        }
        _ => {}
    }
}

/// Returns `true` for a type such as `ShopResult<T>`, which probably includes an error.
fn is_named_like_result(ty: &TokenStream) -> bool {
    let Ok(ty) = syn::parse2(ty.clone()) else {
        return false;
    };
    segment(&ty).is_some_and(|last| last.ident.to_string().ends_with("Result"))
}

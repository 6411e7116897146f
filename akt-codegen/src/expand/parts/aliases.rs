//! Lets the main block use the signatures of a part, whose names resolve only in the part's module.
//!
//! Each name becomes a path to an alias in the part. The generators recognize types such as `Result`,
//! `Reply` and `SystemTime` by their last segment, so an alias is exported under the name that the
//! user wrote, and takes the same arguments. `Vec<Invoice>` becomes
//! `Refunds::n1::Vec<Refunds::n0::Invoice>`.

use proc_macro2::{Ident, Span, TokenStream};
use quote::{ToTokens, format_ident, quote};
use syn::spanned::Spanned;
use syn::{
    Expr, FnArg, GenericArgument, GenericParam, Lifetime, PathArguments, ReturnType, Type,
    TypeParam, TypePath, WherePredicate, parse_quote,
};

use crate::expand::message::named::default_value;
use crate::model::handlers::{Handlers, Parameter};
use crate::model::item::ForwardedAttrs;
use crate::model::parts::PART_PATH;
use crate::parse::impl_block::RawMethod;
use crate::parse::method::method;
use crate::parse::reply::{deferred, segment};
use crate::parse::self_type;
use crate::span::at;
use crate::syntax::mentions;

/// These need no alias, and `&str` and `&[u8]` are recognized only in this form.
const PRIMITIVES: [&str; 17] = [
    "bool", "char", "f32", "f64", "i8", "i16", "i32", "i64", "i128", "isize", "str", "u8", "u16",
    "u32", "u64", "u128", "usize",
];

/// The aliases of one part.
pub(super) struct Aliases<'a> {
    part: &'a Ident,
    model: &'a Handlers,
    /// The `cfg` attributes of the current method, whose types may not exist without it.
    conditions: TokenStream,
    count: usize,
    /// The items for the module of the `impl` block.
    pub(super) definitions: TokenStream,
    /// The items for the module that has the part's name.
    pub(super) exports: TokenStream,
}

impl<'a> Aliases<'a> {
    pub(super) fn new(part: &'a Ident, model: &'a Handlers) -> Self {
        Self {
            part,
            model,
            conditions: TokenStream::new(),
            count: 0,
            definitions: TokenStream::new(),
            exports: TokenStream::new(),
        }
    }

    /// Rewrites the types and the argument defaults of a handler or hook.
    pub(super) fn apply_to(&mut self, raw: &mut RawMethod) {
        let forwarded = ForwardedAttrs::from(&raw.attributes);
        self.conditions = self.model.forwarded.conditions.clone();
        self.conditions.extend(forwarded.conditions);

        let parameters = method(raw.clone(), &self.model.self_ty, &self.model.akt).parameters;
        let inputs = raw.signature.inputs.iter_mut();
        let typed = inputs.filter_map(|input| match input {
            FnArg::Typed(typed) => Some(typed),
            FnArg::Receiver(_) => None,
        });
        for (typed, parameter) in typed.zip(&parameters) {
            self.rewrite(&mut typed.ty);
            if let Some(function) = self.default_function(parameter) {
                typed.attrs.retain(|it| !it.path().is_ident("default"));
                typed
                    .attrs
                    .push(parse_quote!(#[default(Self::#function())]));
            }
        }

        // Of a returned future, generated code names only the output.
        let future_output = deferred(&raw.signature.output).map(|it| it.output.clone());
        let ReturnType::Type(_, written) = &mut raw.signature.output else {
            return;
        };
        if let Some(mut output) = future_output {
            self.rewrite(&mut output);
            **written = Type::Verbatim(quote!(impl Future<Output = #output> + 'static));
        } else {
            self.rewrite(written);
        }
    }

    /// Defines a function that returns an argument's default, unless that is a literal.
    fn default_function(&mut self, parameter: &Parameter) -> Option<Ident> {
        let default = parameter.default.as_ref()?;
        if matches!(default, Expr::Lit(_)) {
            return None;
        }
        let Handlers {
            akt,
            generics,
            self_ty,
            ..
        } = self.model;
        let ty = &parameter.sent_ty;
        let value = if parameter.borrow.is_some() {
            quote!(<#ty as #akt::BorrowedDefault<_>>::default_of(#default))
        } else {
            default_value(akt, default)
        };

        // Two parts in different modules can have the same name, but no two handlers can.
        let first = self.model.handlers.first()?;
        let function = format_ident!("__default_{}_{}", first.name, self.count);
        self.count += 1;
        let conditions = &self.conditions;
        let clause = &generics.where_clause;
        self.definitions.extend(quote! {
            #conditions
            #[allow(private_interfaces)]
            impl #generics #self_ty #clause {
                pub(crate) fn #function() -> #ty { #value }
            }
        });
        Some(function)
    }

    fn rewrite(&mut self, ty: &mut Type) {
        match ty {
            Type::Group(group) => self.rewrite(&mut group.elem),
            Type::Paren(paren) => self.rewrite(&mut paren.elem),
            Type::Reference(reference) => self.rewrite(&mut reference.elem),
            Type::Slice(slice) => self.rewrite(&mut slice.elem),
            Type::Tuple(tuple) => tuple.elems.iter_mut().for_each(|ty| self.rewrite(ty)),
            Type::Array(array) => {
                self.rewrite(&mut array.elem);
                self.rewrite_length(&mut array.len);
            }
            Type::Path(path) if self.is_in_every_scope(path) => {}
            Type::Path(path) => {
                let alias = self.with_arguments(path);
                *ty = Type::Verbatim(alias.unwrap_or_else(|| self.whole(ty)));
            }
            // These have no names, or are already reported.
            Type::ImplTrait(_) | Type::Infer(_) | Type::Never(_) => {}
            _ => *ty = Type::Verbatim(self.whole(ty)),
        }
    }

    /// Returns `true` for a primitive type, `Self`, a type parameter and its associated types.
    fn is_in_every_scope(&self, ty: &TypePath) -> bool {
        let TypePath { qself, path, .. } = ty;
        let (None, None, Some(first)) = (qself, &path.leading_colon, path.segments.first()) else {
            return false;
        };
        let mut parameters = self.model.generics.type_params();
        first.ident == "Self"
            || parameters.any(|parameter| parameter.ident == first.ident)
            || PRIMITIVES.iter().any(|name| path.is_ident(name))
    }

    fn mentions_constant(&self, tokens: &TokenStream) -> bool {
        let constants = || self.model.generics.const_params();
        mentions(tokens, &|ident| constants().any(|it| it.ident == *ident))
    }

    fn rewrite_length(&mut self, length: &mut Expr) {
        let written = length.to_token_stream();
        if matches!(length, Expr::Lit(_)) || self.mentions_constant(&written) {
            return;
        }
        let value = self_type::resolve(length, &self.model.self_ty);
        let name = Ident::new("LENGTH", length.span());
        let definition = |alias: &Ident| quote!(const #alias: ::core::primitive::usize = #value;);
        *length = Expr::Verbatim(self.export(&name, length.span(), definition));
    }

    /// Aliases a path whose arguments are types and lifetimes, and rewrites those. Returns `None` for
    /// any other path.
    fn with_arguments(&mut self, ty: &TypePath) -> Option<TokenStream> {
        let mut target = ty.path.clone();
        let last = target.segments.last_mut()?;
        let name = last.ident.clone();
        let PathArguments::AngleBracketed(mut list) = std::mem::take(&mut last.arguments) else {
            return None;
        };
        if ty.qself.is_some() || target.segments.iter().any(|it| !it.arguments.is_none()) {
            return None;
        }

        let mut parameters = Vec::new();
        for (index, argument) in list.args.iter().enumerate() {
            parameters.push(match argument {
                GenericArgument::Lifetime(_) => {
                    Lifetime::new(&format!("'__l{index}"), Span::call_site()).to_token_stream()
                }
                GenericArgument::Type(ty) if !self.is_constant(ty) => {
                    format_ident!("__T{index}").to_token_stream()
                }
                _ => return None,
            });
        }
        for argument in &mut list.args {
            if let GenericArgument::Type(ty) = argument {
                self.rewrite(ty);
            }
        }

        let parameters = quote!(<#(#parameters),*>);
        let definition = |alias: &Ident| quote!(type #alias #parameters = #target #parameters;);
        let alias = self.export(&name, ty.span(), definition);
        Some(quote!(#alias #list))
    }

    /// Returns `true` for a const parameter, which looks like a type if it is a generic argument.
    fn is_constant(&self, ty: &Type) -> bool {
        matches!(ty, Type::Path(path) if path.path.get_ident().is_some())
            && self.mentions_constant(&ty.to_token_stream())
    }

    /// Aliases a type as a whole. The alias takes the generic parameters that the type mentions.
    fn whole(&mut self, ty: &Type) -> TokenStream {
        let target = self_type::resolve(ty, &self.model.self_ty);
        let mut declared = Vec::new();
        let mut used = Vec::new();
        for parameter in &self.model.generics.params {
            let (ident, declaration) = match parameter {
                GenericParam::Type(it) => (&it.ident, self.declaration(it, &target)),
                GenericParam::Const(it) => (&it.ident, it.to_token_stream()),
                GenericParam::Lifetime(_) => continue,
            };
            if mentions(&target, &|found| found == ident) {
                declared.push(declaration);
                used.push(ident);
            }
        }

        let name = segment(ty).map(|last| last.ident.clone());
        let name = name.unwrap_or_else(|| Ident::new("Type", ty.span()));
        let definition = |alias: &Ident| quote!(type #alias<#(#declared),*> = #target;);
        let alias = self.export(&name, ty.span(), definition);
        if used.is_empty() {
            return alias;
        }
        quote!(#alias<#(#used),*>)
    }

    /// Declares a type parameter of an alias. It has its bounds only if `target` needs them, as in
    /// `T::Item`, because they may mention parameters that the alias does not take.
    fn declaration(&self, parameter: &TypeParam, target: &TokenStream) -> TokenStream {
        let ident = &parameter.ident;
        let text = target.to_string().replace(' ', "");
        if !text.contains(&format!("{ident}::")) {
            return quote!(#ident);
        }

        let mut bounds: Vec<_> = parameter.bounds.iter().collect();
        let clause = self.model.generics.where_clause.iter();
        for predicate in clause.flat_map(|clause| &clause.predicates) {
            if let WherePredicate::Type(predicate) = predicate
                && matches!(&predicate.bounded_ty, Type::Path(ty) if ty.path.is_ident(ident))
            {
                bounds.extend(&predicate.bounds);
            }
        }
        quote!(#ident: #(#bounds)+*)
    }

    /// Adds the item that `definition` writes, and returns a path to it that ends with `name`.
    fn export(
        &mut self,
        name: &Ident,
        start: Span,
        definition: impl FnOnce(&Ident) -> TokenStream,
    ) -> TokenStream {
        let alias = format_ident!("__{}{}", self.part, self.count, span = Span::call_site());
        let module = format_ident!("n{}", self.count);
        self.count += 1;

        let conditions = &self.conditions;
        let definition = definition(&alias);
        self.definitions.extend(quote! {
            #conditions
            #[doc(hidden)]
            #[allow(dead_code, nonstandard_style, private_interfaces, type_alias_bounds)]
            pub(crate) #definition
        });
        self.exports.extend(quote! {
            #conditions
            #[allow(unused_imports)]
            pub(crate) mod #module {
                pub(crate) use super::super::#alias as #name;
            }
        });

        let part = Ident::new(PART_PATH, Span::call_site());
        let prefix = at(start, quote!(#part::#module::));
        quote!(#prefix #name)
    }
}

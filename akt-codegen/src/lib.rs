//! The code generator behind akt's macros.
//!
//! This is an ordinary library of functions from tokens to tokens, so it can be tested without
//! running the compiler. Each macro in `akt-macros` calls one function here.
//!
//! `parse` builds the plain data types in `model`, recovering from errors. `validate` checks the
//! model with one function per rule and reports error codes such as `AKT0012`. `expand` generates
//! the code and cannot fail.
//!
//! The user's item is always emitted, so an error never hides it from the rest of the program.
//!
//! A macro sees only one item, which has three consequences:
//!
//! - `#[handlers]` cannot see `#[actor(remote)]`. The associated type `ActorSpec::Remoting` selects the codec.
//! - `#[protocol]` also defines a `macro_rules!` macro with the trait's name, which `#[handlers(Ledger)]` calls to
//!   compare methods. References are generic over the message enum, because rustc loses the lifetime of `dyn Ledger`
//!   inside futures.
//! - Messages can be mutually recursive, so the rkyv derives omit bounds on fields without type parameters.
#![forbid(unsafe_code)]

extern crate proc_macro;

mod conditions;
mod diagnostic;
mod expand;
mod model;
mod parse;
mod span;
mod subject;
mod syntax;
mod validate;

pub use diagnostic::{CODES, ErrorCode};

use proc_macro2::TokenStream;
use quote::quote;

use diagnostic::{Code, Diagnostics};
use model::parts::BlockRole;

/// Expands `#[message]` on a struct or an enum.
pub fn message(args: TokenStream, item: TokenStream) -> TokenStream {
    if let Some(invocations) = conditions::resolve_next("message", &args, &item) {
        return invocations;
    }
    let mut diagnostics = Diagnostics::new();
    let model = parse::message::message(args, &item, &mut diagnostics);
    let mut item = parse::message::without_helpers(&item);
    let Some(model) = model else {
        return verbatim(diagnostics, item);
    };
    let archivable = validate::message::message(&model, &mut diagnostics);
    validate::input::serde_is_not_bypassed(&model, &mut diagnostics);
    let errors = diagnostics.finish();
    let mut if_derived = Diagnostics::new();
    validate::input::with_derive_above(&model, &mut if_derived);
    let if_derived = if_derived.finish();
    let if_derived = if_derived.map(|it| expand::message::serde::if_derived_above(&model, &it));
    item = expand::message::aliases::item(item, &model);
    item = expand::message::serde::item(item, &model);
    if errors.is_none() {
        item = expand::message::checks::wrap_serde_impls(item, &model);
    }
    let debug = expand::message::debug::replace_derive(&mut item, &model);
    let item = if let (true, Some(codec)) = (archivable, &model.codec) {
        let archived = expand::codec::archived(&model, codec);
        quote!(#item #archived)
    } else if archivable {
        expand::message::item(&item, &model, errors.is_none())
    } else {
        let stub = expand::message::archive_stub(&model);
        quote!(#item #stub)
    };
    // A non-`Send` field is already reported. Skip the impls, which would report it again.
    let impls = (archivable || validate::message::moves(&model))
        .then(|| expand::message::impls(&model, errors.is_none(), debug.is_some()));
    quote!(#item #errors #if_derived #impls #debug)
}

/// Expands a derive that `#[message]` has put in the place of serde's. `direction` is `serialize` or
/// `deserialize`. The output does not include the item.
pub fn wrapped_serde_derive(direction: &str, item: TokenStream) -> TokenStream {
    expand::message::serde_copy::expand(direction, &item)
        .unwrap_or_else(syn::Error::into_compile_error)
}

/// Expands `#[actor]` on a struct or an enum.
pub fn actor(args: TokenStream, item: TokenStream) -> TokenStream {
    if let Some(invocations) = conditions::resolve_next("actor", &args, &item) {
        return invocations;
    }
    let mut diagnostics = Diagnostics::new();
    let model = parse::actor::actor(args, &item, &mut diagnostics);
    finish_actor(model, diagnostics, item)
}

/// Expands `#[grain]` on a struct or an enum.
pub fn grain(args: TokenStream, item: TokenStream) -> TokenStream {
    if let Some(invocations) = conditions::resolve_next("grain", &args, &item) {
        return invocations;
    }
    let mut diagnostics = Diagnostics::new();
    let model = parse::actor::grain(args, &item, &mut diagnostics);
    finish_actor(model, diagnostics, item)
}

/// Validates and expands an actor. Invalid options fall back to defaults, so the reference type
/// exists despite errors.
fn finish_actor(
    model: Option<model::actor::Actor>,
    mut diagnostics: Diagnostics,
    item: TokenStream,
) -> TokenStream {
    let Some(mut model) = model else {
        return verbatim(diagnostics, item);
    };
    validate::actor::actor(&model, &mut diagnostics);
    validate::actor::indexes_need_a_grain(&model, &mut diagnostics);
    validate::actor::durable_has_a_name(&model, &mut diagnostics);
    let item = match &mut model.durable {
        Some(durable) => {
            if let Some(model::actor::MaxAge::Limited(age)) = &durable.idempotency_max_age {
                let example = parse::durable::IDEMPOTENCY_MAX_AGE;
                validate::actor::is_a_duration(example, age, &mut diagnostics);
            }
            validate::message::stored_state(&mut durable.state, &mut diagnostics);
            parse::durable::without_helpers(&item)
        }
        None => item,
    };
    let errors = diagnostics.finish();
    let expanded = expand::actor::actor(&model);
    quote!(#item #errors #expanded)
}

/// Expands `#[handlers]` on an `impl` block.
pub fn handlers(args: TokenStream, item: TokenStream) -> TokenStream {
    // akt dictates the shape of a handler's signature, so users cannot act on these lints.
    let lints = quote! {
        #[allow(
            clippy::boxed_local,
            clippy::missing_const_for_fn,
            clippy::must_use_candidate,
            clippy::needless_pass_by_value,
            clippy::unused_self
        )]
    };
    let completed = parse::recovery::completed(&item);
    let is_complete = completed.is_none();
    let item = completed.unwrap_or(item);
    let stripped = parse::impl_block::without_helpers(&item, &lints);
    let mut diagnostics = Diagnostics::new();
    let Some(model) = parse::handlers::handlers(args, &item, &mut diagnostics) else {
        return verbatim(diagnostics, stripped);
    };
    let stripped = match model.role {
        BlockRole::Part(_) => {
            let visible = expand::parts::with_visible_methods(&item);
            parse::impl_block::without_helpers(&visible, &lints)
        }
        BlockRole::Only | BlockRole::Main(_) => stripped,
    };
    let stripped = parse::impl_block::inherent(stripped, &model);
    let indexes = expand::index::of_methods(&model);
    let stripped = quote!(#stripped #indexes);
    let valid = validate::handlers::block(&model, &mut diagnostics);
    validate::hook::hooks(&model, &mut diagnostics);
    validate::parts::part(&model, &mut diagnostics);
    let errors = diagnostics.finish();

    let generated = match &model.role {
        BlockRole::Only if errors.is_none() && is_complete => expand::handlers::block(&model),
        BlockRole::Only => stub(&model, &valid, errors.unwrap_or_default()),
        BlockRole::Part(name) => {
            expand::parts::part(name, &model, &item, &errors.unwrap_or_default())
        }
        BlockRole::Main(parts) => {
            expand::parts::main_block(parts, &model, &item, errors.unwrap_or_default())
        }
    };
    let expanded = quote!(#stripped #generated);
    if is_complete {
        expanded
    } else {
        parse::recovery::named(expanded, &model.akt)
    }
}

/// Returns the errors of a `#[handlers]` block, with placeholders for its items.
fn stub(model: &model::handlers::Handlers, valid: &[bool], errors: TokenStream) -> TokenStream {
    let stub = expand::handlers::stub::stub(model, valid, &errors);
    // A non-empty stub already contains the errors.
    if stub.is_empty() { errors } else { stub }
}

/// Collects the next part of an actor's handlers, or expands them all after the last one.
/// `#[handlers(parts(…))]` calls this, and then each part's callback macro.
pub fn join_parts(input: TokenStream) -> TokenStream {
    let Some(collection) = parse::parts::collection(input) else {
        return TokenStream::new();
    };
    if let Some(next) = expand::parts::next(&collection) {
        return next;
    }

    let model::parts::Collection {
        akt,
        protocols,
        header,
        errors,
        methods,
        ..
    } = collection;
    let item = quote!(#header { #methods });
    let mut diagnostics = Diagnostics::new();
    let Some(mut model) = parse::handlers::block(akt, protocols, &item, &mut diagnostics) else {
        return verbatim(diagnostics, errors);
    };
    let valid = validate::handlers::block(&model, &mut diagnostics);
    validate::hook::hooks(&model, &mut diagnostics);
    expand::parts::share_reference_methods(&mut model);
    match diagnostics.finish() {
        None if errors.is_empty() => expand::handlers::block(&model),
        Some(conflicts) if errors.is_empty() => stub(&model, &valid, conflicts),
        // A block has reported its errors with the types that the user wrote, and not their aliases.
        _ => stub(&model, &valid, errors),
    }
}

/// Expands `#[protocol]` on a trait.
pub fn protocol(args: TokenStream, item: TokenStream) -> TokenStream {
    let mut diagnostics = Diagnostics::new();
    let model = parse::contract::contract(args, &item, &mut diagnostics);
    let item = parse::contract::without_helpers(item);
    let Some(model) = model else {
        return verbatim(diagnostics, item);
    };
    let valid = validate::contract::contract(&model, &mut diagnostics);
    match diagnostics.finish() {
        None => {
            let expanded = expand::contract::contract(&model);
            quote!(#item #expanded)
        }
        Some(errors) => expand::contract_stub::contract(item, model, &valid, &errors),
    }
}

/// Implements a protocol for an actor. `#[handlers(Ledger)]` calls this through the protocol's
/// callback macro.
pub fn implement(input: TokenStream) -> TokenStream {
    let Some(model) = parse::implement::implementation(input) else {
        return TokenStream::new();
    };
    let mut diagnostics = Diagnostics::new();
    validate::implement::implementation(&model, &mut diagnostics);
    let errors = diagnostics.finish();
    let implementation = expand::handlers::implement::implementation(&model);
    quote!(#errors #implementation)
}

/// Expands `#[derive(GrainKey)]` on a struct. The output does not include the struct.
pub fn grain_key_derive(item: TokenStream) -> TokenStream {
    let mut diagnostics = Diagnostics::new();
    let Some(model) = parse::grain_key::grain_key(&item, &mut diagnostics) else {
        return verbatim(diagnostics, TokenStream::new());
    };
    validate::grain_key::grain_key(&model, &mut diagnostics);
    match diagnostics.finish() {
        None => expand::grain_key::grain_key(&model),
        Some(errors) => errors,
    }
}

/// Expands `#[derive(OrderedKey)]`. The output does not include the item.
pub fn ordered_key_derive(item: TokenStream) -> TokenStream {
    let mut diagnostics = Diagnostics::new();
    let model = parse::ordered_key::ordered_key(&item, &mut diagnostics);
    let expanded = model.as_ref().map(expand::ordered_key::ordered_key);
    verbatim(diagnostics, expanded.unwrap_or_default())
}

/// Expands `#[akt::main]` on an async function.
pub fn main(args: TokenStream, item: TokenStream) -> TokenStream {
    let mut diagnostics = Diagnostics::new();
    let Some(model) = parse::main_fn::main_fn(args, &item, &mut diagnostics) else {
        return verbatim(diagnostics, item);
    };
    validate::main_fn::main_fn(&model, &mut diagnostics);
    match diagnostics.finish() {
        None => expand::main_fn::main_fn(&model),
        Some(errors) => quote!(#item #errors),
    }
}

/// Reports a `#[handler]` or `#[on(…)]` outside a `#[handlers]` block.
pub fn lone_helper(helper: &str, item: TokenStream) -> TokenStream {
    let mut diagnostics = Diagnostics::new();
    diagnostics.report_at(
        &Code::HELPER_OUTSIDE,
        proc_macro2::Span::call_site(),
        format!("`#[{helper}]` only works inside an `impl` block with `#[handlers]`"),
        "put `#[handlers]` on the `impl` block of the actor",
    );
    verbatim(diagnostics, item)
}

/// Returns the name of the type that an item declares or implements.
#[must_use]
pub fn subject(item: TokenStream) -> Option<String> {
    subject::subject(item)
}

fn verbatim(diagnostics: Diagnostics, item: TokenStream) -> TokenStream {
    let errors = diagnostics.finish();
    quote!(#item #errors)
}

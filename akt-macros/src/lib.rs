//! The procedural macros of akt. Each is a thin wrapper around `akt-codegen`.
//!
//! Use them through the `akt` crate, which also provides the types that the generated code needs.
//!
//! | Item | Macro | Defines |
//! |---|---|---|
//! | struct or enum | [`macro@actor`] | An actor and its reference type |
//! | struct or enum | [`macro@grain`] | A virtual actor, addressed by key |
//! | `impl` block | [`macro@handlers`] | An actor's messages and reference methods |
//! | trait | [`macro@protocol`] | An interface that several actors can implement |
//! | struct or enum | [`macro@message`] | A type that can be sent between nodes |
//! | struct | [`macro@GrainKey`] | A grain key |
//! | `async fn main` | [`macro@main`] | A `main` function that starts the runtime |
//!
//! Each error has a code, such as `AKT0012`, which `akt::docs::errors` explains. To print the code
//! generated for `Account`, run `AKT_DUMP=Account cargo build`.
#![forbid(unsafe_code)]

mod dump;

use proc_macro::TokenStream;

use dump::dumped;

#[doc = include_str!("../docs/actor.md")]
#[proc_macro_attribute]
pub fn actor(args: TokenStream, item: TokenStream) -> TokenStream {
    let made = akt_codegen::actor(args.into(), item.clone().into());
    dumped("actor", &item, made.into())
}

#[doc = include_str!("../docs/grain.md")]
#[proc_macro_attribute]
pub fn grain(args: TokenStream, item: TokenStream) -> TokenStream {
    let made = akt_codegen::grain(args.into(), item.clone().into());
    dumped("grain", &item, made.into())
}

#[doc = include_str!("../docs/handlers.md")]
#[proc_macro_attribute]
pub fn handlers(args: TokenStream, item: TokenStream) -> TokenStream {
    let made = akt_codegen::handlers(args.into(), item.clone().into());
    dumped("handlers", &item, made.into())
}

#[doc = include_str!("../docs/protocol.md")]
#[proc_macro_attribute]
pub fn protocol(args: TokenStream, item: TokenStream) -> TokenStream {
    let made = akt_codegen::protocol(args.into(), item.clone().into());
    dumped("protocol", &item, made.into())
}

/// Implements a protocol for `#[handlers(Ledger)]`. Not public API.
#[doc(hidden)]
#[proc_macro]
pub fn implement(input: TokenStream) -> TokenStream {
    akt_codegen::implement(input.into()).into()
}

/// Joins the `#[handlers]` blocks of an actor that has parts. Called by generated code.
#[doc(hidden)]
#[proc_macro]
pub fn join_parts(input: TokenStream) -> TokenStream {
    akt_codegen::join_parts(input.into()).into()
}

/// Removes an item after its derives have run. Not public API.
#[doc(hidden)]
#[proc_macro_attribute]
pub fn for_derives(_args: TokenStream, _item: TokenStream) -> TokenStream {
    TokenStream::new()
}

/// Replaces serde's `Serialize` derive on a message with a check or a redacted field. Not public API.
#[doc(hidden)]
#[proc_macro_derive(WrappedSerialize, attributes(serde, wrapped_serialize))]
pub fn derive_wrapped_serialize(item: TokenStream) -> TokenStream {
    akt_codegen::wrapped_serde_derive("serialize", item.into()).into()
}

/// Replaces serde's `Deserialize` derive on a message with a check. Not public API.
#[doc(hidden)]
#[proc_macro_derive(WrappedDeserialize, attributes(serde, wrapped_deserialize))]
pub fn derive_wrapped_deserialize(item: TokenStream) -> TokenStream {
    akt_codegen::wrapped_serde_derive("deserialize", item.into()).into()
}

#[doc = include_str!("../docs/message.md")]
#[proc_macro_attribute]
pub fn message(args: TokenStream, item: TokenStream) -> TokenStream {
    let made = akt_codegen::message(args.into(), item.clone().into());
    dumped("message", &item, made.into())
}

#[doc = include_str!("../docs/grain_key.md")]
#[proc_macro_derive(GrainKey, attributes(grain_key))]
pub fn grain_key(item: TokenStream) -> TokenStream {
    akt_codegen::grain_key_derive(item.into()).into()
}

/// Lets a type be the key of a durable map or the value of an index.
///
/// A struct must have one field, and sorts as that field does. An enum must have no fields, and sorts
/// by its discriminants. They are stored, so each variant must declare one, as in `Open = 1`.
///
/// If akt has another name in your crate, add `#[ordered_key(crate = path)]`.
#[proc_macro_derive(OrderedKey, attributes(ordered_key))]
pub fn ordered_key(item: TokenStream) -> TokenStream {
    akt_codegen::ordered_key_derive(item.into()).into()
}

#[doc = include_str!("../docs/main.md")]
#[proc_macro_attribute]
pub fn main(args: TokenStream, item: TokenStream) -> TokenStream {
    akt_codegen::main(args.into(), item.into()).into()
}

/// Marks a method as a message handler.
///
/// Valid only inside a [`macro@handlers`] block. See that macro for the options.
#[proc_macro_attribute]
pub fn handler(_args: TokenStream, item: TokenStream) -> TokenStream {
    akt_codegen::lone_helper("handler", item.into()).into()
}

/// Marks a method as a lifecycle hook.
///
/// Valid only inside a [`macro@handlers`] block. See that macro for the events.
#[proc_macro_attribute]
pub fn on(_args: TokenStream, item: TokenStream) -> TokenStream {
    akt_codegen::lone_helper("on", item.into()).into()
}

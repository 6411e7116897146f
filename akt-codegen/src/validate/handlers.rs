//! Validates a `#[handlers]` block and detects conflicts between its handlers.

use syn::ext::IdentExt;

use crate::diagnostic::{Code, Diagnostics, source};
use crate::model::handlers::{Handler, Handlers};
use crate::parse::specialization::{concrete_argument, for_all_types};
use crate::validate::argument::arguments;
use crate::validate::http::http;
use crate::validate::options::dispatch_options;
use crate::validate::returns;
use crate::validate::signature::{MethodKind, signature};
use crate::validate::wire::wire;

/// Standard trait methods of the reference type, which a handler must not shadow.
const RESERVED: &[&str] = &[
    "as_ref",
    "borrow",
    "borrow_mut",
    "clone",
    "clone_from",
    "clone_into",
    "cmp",
    "deref",
    "deref_mut",
    "drop",
    "eq",
    "fmt",
    "from",
    "hash",
    "into",
    "into_future",
    "ne",
    "partial_cmp",
    "to_owned",
    "to_string",
    "try_from",
    "try_into",
    "type_id",
];

/// Reserved names that callers commonly use, as in `reference.clone()`. They get no stub, because
/// it would capture those calls.
const CALLED: &[&str] = &[
    "as_ref",
    "borrow",
    "clone",
    "from",
    "into",
    "to_owned",
    "to_string",
    "try_from",
    "try_into",
];

/// Validates the block and returns whether each handler is valid.
pub(crate) fn block(model: &Handlers, diagnostics: &mut Diagnostics) -> Vec<bool> {
    is_inherent(model, diagnostics);
    is_of_a_named_type(model, diagnostics);
    owns_its_state(model, diagnostics);
    is_for_all_types(model, diagnostics);
    let mut valid = Vec::new();
    for (index, handler) in model.handlers.iter().enumerate() {
        let before = diagnostics.count();
        let earlier = model.handlers.get(..index).unwrap_or_default();
        name_is_free(handler, diagnostics);
        name_is_new(handler, earlier, diagnostics);
        is_no_hook(handler, diagnostics);
        signature(&handler.method, MethodKind::Handler, diagnostics);
        returns::handler(handler, diagnostics);
        arguments(&handler.method, diagnostics);
        takes_one_message(handler, diagnostics);
        dispatch_options(handler, diagnostics);
        wire(handler, earlier, diagnostics);
        http(handler, diagnostics);
        message_is_new(handler, earlier, diagnostics);
        valid.push(diagnostics.count() == before);
    }
    valid
}

fn is_inherent(model: &Handlers, diagnostics: &mut Diagnostics) {
    if let Some(trait_) = &model.trait_ {
        let ty = source(&model.self_ty);
        let name = source(trait_);
        diagnostics.report(
            &Code::TRAIT_IMPL,
            trait_,
            "`#[handlers]` cannot be applied to a trait impl",
            format!("add `#[handlers] impl {ty} {{ … }}` and call the trait's methods from it; if `{name}` is a protocol, write `#[handlers({name})] impl {ty} {{ … }}` instead"),
        );
    }
}

fn is_of_a_named_type(model: &Handlers, diagnostics: &mut Diagnostics) {
    if model.names.is_none() {
        diagnostics.report(
            &Code::NOT_AN_ACTOR_TYPE,
            &model.self_ty,
            "`#[handlers]` requires a named struct or enum",
            "name the type that is marked `#[actor]`: `impl Account { … }`",
        );
    }
}

fn owns_its_state(model: &Handlers, diagnostics: &mut Diagnostics) {
    for lifetime in model.generics.lifetimes() {
        diagnostics.report(
            &Code::ACTOR_LIFETIME,
            &lifetime.lifetime,
            "an actor cannot have a lifetime parameter",
            "use owned types: `String` for `&str`, `Arc<T>` for `&T`",
        );
    }
}

/// Checks that the block covers every instantiation of the actor, as the reference type does.
fn is_for_all_types(model: &Handlers, diagnostics: &mut Diagnostics) {
    if let Some(concrete_argument) = concrete_argument(model) {
        let (all, generics) = for_all_types(&model.self_ty, &model.generics);
        diagnostics.report(
            &Code::SPECIALIZED_IMPL,
            &concrete_argument,
            format!(
                "handlers of a generic actor cannot be specialized for `{}`",
                source(&model.self_ty)
            ),
            format!(
                "write `impl<{}> {}`, with the same bounds as the struct",
                source(&generics.params),
                source(&all)
            ),
        );
    }
}

/// Returns `true` if a call with this name probably refers to a standard trait method.
pub(crate) fn shadows_common_method(handler: &Handler) -> bool {
    CALLED.contains(&handler.name.as_str())
}

pub(crate) fn name_is_free(handler: &Handler, diagnostics: &mut Diagnostics) {
    let name = &handler.name;
    if RESERVED.contains(&name.as_str()) {
        diagnostics.report(
            &Code::RESERVED_NAME,
            handler.method.ident(),
            format!("handler `{name}` would shadow a standard method of the actor reference"),
            format!("rename it, for example `{name}_state`"),
        );
    }
}

/// Two handlers may share a name when `cfg` picks one of them.
fn both_conditional(left: &Handler, right: &Handler) -> bool {
    !left.method.forwarded.conditions.is_empty() && !right.method.forwarded.conditions.is_empty()
}

pub(crate) fn name_is_new(handler: &Handler, earlier: &[Handler], diagnostics: &mut Diagnostics) {
    let ident = handler.method.ident();
    let Some(first) = earlier
        .iter()
        .find(|first| first.variant == handler.variant)
    else {
        return;
    };
    if both_conditional(first, handler) {
        return;
    }
    let first = first.method.ident();
    if first.unraw() == ident.unraw() {
        let message = format!("duplicate handler `{ident}`");
        diagnostics.report(
            &Code::DUPLICATE_HANDLER,
            ident,
            message,
            "rename one of them",
        );
    } else {
        diagnostics.report(
            &Code::VARIANT_COLLISION,
            ident,
            format!(
                "handlers `{first}` and `{ident}` both generate the variant `{}`",
                handler.variant
            ),
            "rename one of them, so that they differ in more than underscores",
        );
    }
}

fn is_no_hook(handler: &Handler, diagnostics: &mut Diagnostics) {
    if let Some(attribute) = &handler.also_hook {
        let ident = handler.method.ident();
        diagnostics.report(
            &Code::HANDLER_AND_HOOK,
            attribute,
            format!("`{ident}` cannot be both a handler and a hook"),
            format!("remove one of the attributes; a handler may call the hook `{ident}`"),
        );
    }
}

fn takes_one_message(handler: &Handler, diagnostics: &mut Diagnostics) {
    let count = handler.method.sent().count();
    let borrowed = handler.method.sent().find(|sent| sent.borrow.is_some());
    if let (true, Some(borrowed)) = (handler.message, borrowed) {
        let message = "`#[handler(message)]` cannot borrow its message";
        let help = "take it by value, or write `#[handler]`";
        diagnostics.report(&Code::BORROWED_ARGUMENT, &borrowed.ty, message, help);
    }
    if handler.message && count != 1 {
        diagnostics.report(
            &Code::MESSAGE_ARITY,
            handler.method.ident(),
            format!(
                "`#[handler(message)]` takes one message, but `{}` takes {count}",
                handler.method.ident()
            ),
            "take exactly one `#[message]` type, or write `#[handler]`",
        );
    }
}

fn message_is_new(handler: &Handler, earlier: &[Handler], diagnostics: &mut Diagnostics) {
    let Some(message) = the_message(handler) else {
        return;
    };
    let same = |first: &&Handler| {
        the_message(first).is_some_and(|ty| ty.to_string() == message.to_string())
            && !both_conditional(first, handler)
    };
    if let Some(first) = earlier.iter().find(same) {
        diagnostics.report(
            &Code::MESSAGE_TWICE,
            message,
            format!(
                "`{message}` is already handled by `{}`",
                first.method.ident()
            ),
            "keep one handler for each message type",
        );
    }
}

/// Returns the message type of a `#[handler(message)]`.
fn the_message(handler: &Handler) -> Option<&proc_macro2::TokenStream> {
    if handler.message {
        handler
            .method
            .sent()
            .next()
            .map(|parameter| &parameter.sent_ty)
    } else {
        None
    }
}

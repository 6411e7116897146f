//! Parses `#[handlers]`, classifying methods as handlers, hooks or ordinary methods.

use proc_macro2::{TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::ext::IdentExt;
use syn::{Attribute, Meta, Path, Type, Visibility};

use crate::diagnostic::{Code, Diagnostics, nearest, source};
use crate::model::handlers::{
    DispatchOptions, Handler, Handlers, Hook, HookEvent, Names, WireOptions,
};
use crate::model::item::ForwardedAttrs;
use crate::model::name;
use crate::model::parts::BlockRole;
use crate::parse::args::{Options, Spec, guess, listed, split_at_commas};
use crate::parse::attributes::{Helper, conditional_helper, fits_argument, meant};
use crate::parse::head::{expected, wrong_item};
use crate::parse::impl_block::{ImplBlock, Item, Other, RawMethod};
use crate::parse::method::method;
use crate::parse::options::{applied, dispatch_options, wire};
use crate::parse::reply::answer;
use crate::syntax::peeled;

const HANDLERS: Spec = Spec {
    attribute: "`#[handlers]`",
    known: &["part", "parts", "crate"],
    foreign: &[],
};
const HANDLER: Spec = Spec {
    attribute: "`#[handler]`",
    known: &[
        "message",
        "in",
        "otherwise",
        "blocking",
        "reentrant",
        "priority",
        "timeout",
        "boxed",
        "inline",
        "name",
        "alias",
        "id",
        "idempotent",
        "local",
        "http",
        "transient",
        "commit_on_error",
        "result",
        "via",
    ],
    foreign: &[(
        "states",
        "declare states with `#[actor(states(Locked, Open))]`, and use `in = Locked` on the handler",
    )],
};

const DECLARED: Spec = Spec {
    attribute: "`#[handler]` in a protocol",
    known: &["name", "alias", "result", "via"],
    foreign: &[],
};

pub(crate) fn handlers(
    args: TokenStream,
    item: &TokenStream,
    diagnostics: &mut Diagnostics,
) -> Option<Handlers> {
    let (protocols, options) = protocols(args, diagnostics);
    let mut options = Options::parse(options, &HANDLERS, diagnostics);
    let akt = options.akt(diagnostics);
    let role = super::parts::role(&mut options, diagnostics);
    let model = block(akt, protocols, item, diagnostics)?;
    Some(Handlers { role, ..model })
}

/// Parses the `impl` block, given the attribute's parsed arguments.
pub(crate) fn block(
    akt: TokenStream,
    protocols: Vec<Path>,
    item: &TokenStream,
    diagnostics: &mut Diagnostics,
) -> Option<Handlers> {
    let block = match syn::parse2::<ImplBlock>(item.clone()) {
        Ok(block) => block,
        Err(error) => {
            wrong_item(
                item,
                &error,
                "`#[handlers]`",
                "an `impl` block",
                &["impl"],
                diagnostics,
            );
            return None;
        }
    };
    let mut model = Handlers {
        akt,
        forwarded: ForwardedAttrs::from(&block.attributes).allow_deprecated(&attributes(&block)),
        generics: block.generics,
        trait_: block.trait_,
        names: names(&block.self_ty),
        scope: None,
        self_ty: block.self_ty,
        protocols,
        handlers: Vec::new(),
        hooks: Vec::new(),
        reads_caller: calls_caller(item.clone()),
        unmarked: Vec::new(),
        indexes: Vec::new(),
        role: BlockRole::Only,
    };
    for item in block.items {
        match item {
            Item::Method(raw) => sort(*raw, &mut model, diagnostics),
            Item::Other(other) => check_other(&other, diagnostics),
        }
    }
    Some(model)
}

/// Returns `true` if the tokens contain `.caller()`, at any depth.
pub(crate) fn calls_caller(tokens: TokenStream) -> bool {
    let tokens = Vec::from_iter(tokens);
    let is_here = tokens.windows(3).any(|window| {
        matches!(
            window,
            [TokenTree::Punct(dot), TokenTree::Ident(name), TokenTree::Group(arguments)]
                if dot.as_char() == '.' && name == "caller" && arguments.stream().is_empty()
        )
    });
    let is_inside = |token: &TokenTree| matches!(token, TokenTree::Group(group) if calls_caller(group.stream()));
    is_here || tokens.iter().any(is_inside)
}

/// All attributes of the block, of its methods and of their arguments.
fn attributes(block: &ImplBlock) -> TokenStream {
    let methods = block.items.iter().filter_map(|item| match item {
        Item::Method(method) => Some(method),
        Item::Other(_) => None,
    });
    let of_methods = methods.flat_map(|method| {
        let inputs = method.signature.inputs.iter();
        let of_arguments = inputs.flat_map(|input| match input {
            syn::FnArg::Receiver(receiver) => &receiver.attrs,
            syn::FnArg::Typed(typed) => &typed.attrs,
        });
        method.attributes.iter().chain(of_arguments)
    });
    let all = block.attributes.iter().chain(of_methods);
    all.map(ToTokens::to_token_stream).collect()
}

/// Separates protocols from options. A qualified path or a capitalized name is a protocol.
fn protocols(args: TokenStream, diagnostics: &mut Diagnostics) -> (Vec<Path>, TokenStream) {
    let mut protocols: Vec<Path> = Vec::new();
    let mut options = TokenStream::new();
    for argument in split_at_commas(args) {
        let argument = without_dyn(argument, diagnostics);
        let Some(path) = protocol(&argument) else {
            options.extend(quote!(#argument,));
            continue;
        };
        let name = source(&path);
        if protocols.iter().any(|first| source(first) == name) {
            let message = format!("duplicate protocol `{name}`");
            diagnostics.report(&Code::OPTION_TWICE, &path, message, "remove the duplicate");
        } else if path.segments.iter().any(|part| !part.arguments.is_none()) {
            let message = format!("invalid protocol `{name}`: protocols cannot be generic");
            diagnostics.report(
                &Code::BAD_VALUE,
                &path,
                message,
                "remove the generic arguments",
            );
        } else {
            protocols.push(path);
        }
    }
    (protocols, options)
}

/// Reports and removes the `dyn` in `dyn Ledger`.
fn without_dyn(argument: TokenStream, diagnostics: &mut Diagnostics) -> TokenStream {
    let mut rest = argument.clone().into_iter();
    let is_dyn = matches!(rest.next(), Some(TokenTree::Ident(word)) if word == "dyn");
    let rest: TokenStream = rest.collect();
    if !is_dyn || protocol(&rest).is_none() {
        return argument;
    }
    let written = source(&argument);
    let name = source(&rest);
    let message = format!("`#[handlers]` expects a protocol name, found the type `{written}`");
    diagnostics.report(
        &Code::BAD_VALUE,
        &argument,
        message,
        format!("write `{name}`"),
    );
    rest
}

fn protocol(argument: &TokenStream) -> Option<Path> {
    let path = syn::parse2::<Path>(argument.clone()).ok()?;
    let last = path.segments.last()?.ident.unraw().to_string();
    let is_name = path.segments.len() > 1 || last.starts_with(char::is_uppercase);
    is_name.then_some(path)
}

fn names(self_ty: &Type) -> Option<Names> {
    let Type::Path(path) = peeled(self_ty) else {
        return None;
    };
    if path.qself.is_some() {
        return None;
    }
    let mut reference = path.path.clone();
    let last = reference.segments.last_mut()?;
    let protocol = name::protocol(&last.ident);
    last.ident = name::reference(&last.ident);
    Some(Names {
        reference: reference.into_token_stream(),
        protocol,
    })
}

/// Adds a method to the handlers or the hooks, according to its attributes.
fn sort(raw: RawMethod, model: &mut Handlers, diagnostics: &mut Diagnostics) {
    unknown_helpers(&raw, diagnostics);
    let index = super::index::of_method(&raw, &model.generics, diagnostics);
    model.indexes.extend(index);
    let handler = the_one(&raw.attributes, Helper::Handler, diagnostics);
    let hook = the_one(&raw.attributes, Helper::On, diagnostics);
    match (handler, hook) {
        (Some(attribute), also_hook) => {
            let (message, wire, dispatch_options) = handler_options(&attribute, diagnostics);
            let handler = Handler {
                message,
                wire,
                dispatch_options,
                also_hook,
                ..plain_handler(raw, &model.self_ty, &model.akt)
            };
            model.handlers.push(applied(handler, diagnostics));
        }
        (None, Some(attribute)) => {
            if let Some(event) = event(&attribute, diagnostics) {
                model.hooks.push(Hook {
                    method: method(raw, &model.self_ty, &model.akt),
                    event,
                    attribute,
                });
            }
        }
        (None, None) => {
            // With `cfg`, several methods can have the same name.
            let name = raw.signature.ident.unraw();
            let is_new = model.unmarked.iter().all(|other| other.unraw() != name);
            if is_new && raw.signature.receiver().is_some() {
                model.unmarked.push(raw.signature.ident);
            }
        }
    }
}

/// Builds a handler with default options.
pub(crate) fn plain_handler(raw: RawMethod, self_ty: &Type, akt: &TokenStream) -> Handler {
    let public = !matches!(raw.vis, Visibility::Inherited) && !is_private(&raw.vis);
    let method = method(raw, self_ty, akt);
    let (answer, reply) = answer(&method, self_ty);
    Handler {
        variant: name::variant(method.ident()),
        name: method.ident().unraw().to_string(),
        wire: WireOptions::default(),
        public,
        message: false,
        dispatch_options: DispatchOptions::default(),
        reply,
        answer,
        also_hook: None,
        method,
    }
}

/// Returns `true` for `pub(self)`, which is equivalent to private.
fn is_private(vis: &Visibility) -> bool {
    matches!(vis, Visibility::Restricted(restricted) if restricted.path.is_ident("self"))
}

fn the_one(
    attributes: &[Attribute],
    helper: Helper,
    diagnostics: &mut Diagnostics,
) -> Option<Attribute> {
    let mut found = attributes
        .iter()
        .filter(|attribute| Helper::of(attribute) == Some(helper));
    let first = found.next()?;
    for second in found {
        let text = match helper {
            Helper::Handler => "duplicate `#[handler]` attribute",
            Helper::On | Helper::Ctx => "duplicate `#[on(…)]` attribute",
        };
        diagnostics.report(&Code::OPTION_TWICE, second, text, "remove the duplicate");
    }
    Some(first.clone())
}

/// Parses the `message` flag, the remoting options and the dispatch options.
fn handler_options(
    attribute: &Attribute,
    diagnostics: &mut Diagnostics,
) -> (bool, WireOptions, DispatchOptions) {
    let example = "#[handler(message)]";
    let Some(mut options) = options_of(attribute, &HANDLER, example, diagnostics) else {
        return Default::default();
    };
    let message = options.flag("message", diagnostics);
    let wire = wire(&mut options, diagnostics);
    (message, wire, dispatch_options(options, diagnostics))
}

fn options_of(
    attribute: &Attribute,
    spec: &Spec,
    example: &str,
    diagnostics: &mut Diagnostics,
) -> Option<Options> {
    match &attribute.meta {
        Meta::Path(_) => None,
        Meta::List(list) => Some(Options::parse(list.tokens.clone(), spec, diagnostics)),
        Meta::NameValue(_) => {
            diagnostics.report(
                &Code::BAD_VALUE,
                attribute,
                "`#[handler]` does not take a value",
                format!("write `#[handler]` or `{example}`"),
            );
            None
        }
    }
}

/// Parses `name`, `alias`, `result` and `via` on a protocol method. Other options belong on the handler.
pub(crate) fn declared_wire(
    attributes: &[Attribute],
    diagnostics: &mut Diagnostics,
) -> WireOptions {
    let example = "#[handler(alias = \"add\")]";
    the_one(attributes, Helper::Handler, diagnostics)
        .and_then(|attribute| options_of(&attribute, &DECLARED, example, diagnostics))
        .map(|mut options| wire(&mut options, diagnostics))
        .unwrap_or_default()
}

fn event(attribute: &Attribute, diagnostics: &mut Diagnostics) -> Option<HookEvent> {
    let tokens = match &attribute.meta {
        Meta::List(list) => list.tokens.clone(),
        Meta::Path(_) | Meta::NameValue(_) => TokenStream::new(),
    };
    let mut words = tokens.clone().into_iter();
    let written = words.next();
    let extra = words.next();
    let name = written
        .as_ref()
        .map(TokenTree::to_string)
        .unwrap_or_default();
    let known = HookEvent::ALL
        .into_iter()
        .find(|known| known.name() == name);
    match (known, extra) {
        (Some(known), None) => return Some(known),
        (Some(_), Some(_)) => {
            let help = format!("write `#[on({name})]`, and add a method for each other event");
            diagnostics.report(
                &Code::UNKNOWN_HOOK,
                &tokens,
                "a hook can handle only one event",
                help,
            );
            return None;
        }
        (None, _) => {}
    }
    let events = HookEvent::ALL.map(HookEvent::name);
    let help = format!("write `#[on(start)]`; the events are {}", listed(&events));
    match written {
        Some(written) => {
            let guess = nearest(&name, &events)
                .map(|guess| format!("; did you mean `{guess}`?"))
                .unwrap_or_default();
            diagnostics.report(
                &Code::UNKNOWN_HOOK,
                &written,
                format!("unknown hook `{name}`{guess}"),
                help,
            );
        }
        None => diagnostics.report(
            &Code::UNKNOWN_HOOK,
            attribute,
            "missing event in `#[on]`",
            help,
        ),
    }
    None
}

/// Reports misspelled helpers and helpers inside `cfg_attr`. They would otherwise be reported as
/// unknown attributes, or as being outside a `#[handlers]` block.
fn unknown_helpers(raw: &RawMethod, diagnostics: &mut Diagnostics) {
    for attribute in &raw.attributes {
        if let Some(helper) = conditional_helper(attribute.meta.to_token_stream()) {
            let helper = source(&helper);
            diagnostics.report(
                &Code::HELPER_OUTSIDE,
                attribute,
                format!("`#[{helper}]` cannot be used inside `cfg_attr`"),
                format!("write `#[{helper}]` directly; use `#[cfg(…)]` to make the whole method conditional"),
            );
        }
        let Some(ident) = attribute.path().get_ident() else {
            continue;
        };
        let name = ident.to_string();
        if let Some(meant) = meant(&name) {
            let message =
                format!("unknown helper attribute `#[{name}]`; did you mean `#[{meant}]`?");
            diagnostics.report(
                &Code::UNKNOWN_HELPER,
                attribute,
                message,
                format!("write `#[{meant}]`"),
            );
        }
    }
    let ours = raw.is_marked();
    let arguments = raw.signature.inputs.iter().filter(|_| ours);
    for argument in arguments {
        let attributes = match argument {
            syn::FnArg::Receiver(receiver) => &receiver.attrs,
            syn::FnArg::Typed(typed) => &typed.attrs,
        };
        for attribute in attributes {
            let name = attribute.path().to_token_stream().to_string();
            if !fits_argument(&name) {
                let guess = guess(
                    &name,
                    &["ctx", "default", "redact", "rename_from", "traced"],
                );
                let message = format!("unknown helper attribute `#[{name}]` on an argument{guess}");
                let help = "use `#[default(…)]`, `#[rename_from]`, `#[redact]`, `#[traced]`, or `#[ctx]` for an alias of `Ctx`";
                diagnostics.report(&Code::UNKNOWN_HELPER, attribute, message, help);
            }
        }
    }
}

fn check_other(other: &Other, diagnostics: &mut Diagnostics) {
    let helper = other
        .attributes
        .iter()
        .find(|attribute| matches!(Helper::of(attribute), Some(Helper::Handler | Helper::On)));
    match (&other.error, helper) {
        (Some(error), Some(_)) => diagnostics.report_at(
            &Code::UNREADABLE,
            error.span(),
            format!(
                "`#[handlers]` cannot parse this method: {}",
                expected(error)
            ),
            "complete the signature",
        ),
        (None, Some(attribute)) => diagnostics.report(
            &Code::HELPER_OUTSIDE,
            attribute,
            "this attribute can only be applied to a method",
            "move it to a method with `&mut self` or `&self`",
        ),
        (_, None) => {}
    }
}

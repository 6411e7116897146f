//! Parses the dispatch and remoting options in `#[handler(…)]`.

use proc_macro2::Ident;
use syn::{LitStr, parse_quote};

use crate::diagnostic::{Code, Diagnostics};
use crate::model::handlers::{
    DispatchOptions, Handler, HttpOptions, Reply, ReplyMode, WireOptions, WrongStatePolicy,
};
use crate::parse::actor::period;
use crate::parse::args::{Options, bad_or_quoted_value, bad_value};
use crate::parse::surrogate::is_serde_option;

/// The values of `otherwise` and their runtime variants.
const OTHERWISE: &[(&str, &str)] = &[
    ("stash", "Stash"),
    ("reject", "Reject"),
    ("dead_letter", "DeadLetter"),
];

/// The options that affect only remote calls.
const REMOTE_OPTIONS: [&str; 4] = ["name", "alias", "id", "http"];

pub(crate) fn dispatch_options(
    mut options: Options,
    diagnostics: &mut Diagnostics,
) -> DispatchOptions {
    let priority_key = options.key("priority");
    DispatchOptions {
        states: states(&mut options, diagnostics),
        otherwise: otherwise(&mut options, diagnostics),
        reentrant: options.marked("reentrant", diagnostics),
        blocking: options.marked("blocking", diagnostics),
        priority: options
            .number("priority", 0..=255, "priority = 3", diagnostics)
            .and_then(|number| Some((priority_key?, u8::try_from(number).ok()?))),
        timeout: options
            .string("timeout", "timeout = \"5s\"", diagnostics)
            .map(period),
        boxed: options.marked("boxed", diagnostics),
        inline: options.marked("inline", diagnostics),
        commits_on_error: options.flag("commit_on_error", diagnostics),
        transient: options.marked("transient", diagnostics),
    }
}

pub(crate) fn wire(options: &mut Options, diagnostics: &mut Diagnostics) -> WireOptions {
    let numbered = options.key("id");
    WireOptions {
        remote_option: REMOTE_OPTIONS.iter().find_map(|key| options.key(key)),
        name: options.string("name", "name = \"add\"", diagnostics),
        aliases: aliases(options, diagnostics),
        id: options
            .number("id", 0..=u32::MAX.into(), "id = 7", diagnostics)
            .and_then(|number| Some((numbered?, u32::try_from(number).ok()?))),
        idempotent: options.marked("idempotent", diagnostics),
        local: options.marked("local", diagnostics),
        http: http(options, diagnostics),
        via: super::via::of_handler(options, diagnostics),
        result: options.marked("result", diagnostics),
    }
}

/// Applies the options that change how a handler's signature is read.
pub(crate) fn applied(mut handler: Handler, diagnostics: &mut Diagnostics) -> Handler {
    for parameter in &mut handler.method.parameters {
        if parameter.default.is_none() && is_serde_option(&parameter.ty, &handler.wire.via) {
            parameter.default = Some(parse_quote!(::core::option::Option::None));
        }
    }
    if let Some(key) = &handler.wire.result {
        match &handler.reply {
            Reply::Plain(ty) if handler.answer != ReplyMode::Token => {
                handler.reply = Reply::Alias(ty.clone());
            }
            Reply::Sides { .. } | Reply::Alias(_) => {}
            Reply::Plain(_) | Reply::Nothing => diagnostics.report(
                &Code::BAD_VALUE,
                key,
                format!("`{}` does not return an alias of `Result`", handler.name),
                "remove `result`; for a deferred reply, write `Reply<T, E>`",
            ),
        }
    }
    handler
}

/// `http` or `http(get, watch)`
fn http(options: &mut Options, diagnostics: &mut Diagnostics) -> Option<HttpOptions> {
    let entry = options.take("http")?;
    let words: Vec<Ident> = entry.listed_as().unwrap_or_default();
    let get = words.iter().find(|word| *word == "get").cloned();
    let watch = words.iter().find(|word| *word == "watch").cloned();
    let known = usize::from(get.is_some()) + usize::from(watch.is_some());
    let is_malformed = words.is_empty() && !entry.arguments().is_empty();
    if entry.assigned().is_some() || is_malformed || known < words.len() {
        let example = "http`, `http(get)` or `http(watch)";
        bad_value(&entry, "takes only `get` and `watch`", example, diagnostics);
    }
    Some(HttpOptions { get, watch })
}

/// `alias = "add"` or `alias("add", "put")`
fn aliases(options: &mut Options, diagnostics: &mut Diagnostics) -> Vec<LitStr> {
    let Some(entry) = options.take("alias") else {
        return Vec::new();
    };
    let names = match entry.assigned() {
        Some(value) => syn::parse2(value.clone()).ok().map(|name| vec![name]),
        None => entry.listed_as().filter(|names| !names.is_empty()),
    };
    if names.is_none() {
        let example = "alias = \"add\"` or `alias(\"add\", \"put\")";
        bad_value(&entry, "expects one or more names", example, diagnostics);
    }
    names.unwrap_or_default()
}

/// `in = Locked` or `in(Locked, Open)`
fn states(options: &mut Options, diagnostics: &mut Diagnostics) -> Option<Vec<Ident>> {
    let entry = options.take("in")?;
    let names = match entry.assigned() {
        Some(value) => syn::parse2(value.clone()).ok().map(|name| vec![name]),
        None => entry.listed_as().filter(|names| !names.is_empty()),
    };
    if names.is_none() {
        let example = "in = Locked` or `in(Locked, Open)";
        let takes = "expects one or more states";
        bad_or_quoted_value::<Ident>(&entry, |_| true, takes, example, diagnostics);
    }
    names
}

fn otherwise(options: &mut Options, diagnostics: &mut Diagnostics) -> Option<WrongStatePolicy> {
    let words: Vec<&str> = OTHERWISE.iter().map(|(word, _)| *word).collect();
    let (key, written) = options.word("otherwise", &words, diagnostics)?;
    let (_, variant) = OTHERWISE.iter().find(|(word, _)| *word == written)?;
    Some(WrongStatePolicy { key, variant })
}

//! Parses `#[actor]` and `#[grain]`: the options and the item's header.

use proc_macro2::TokenStream;
use syn::parse::{ParseStream, Parser};
use syn::{Data, DeriveInput, Ident, LitInt, LitStr, Meta, Type, parenthesized};

use crate::diagnostic::{Code, Diagnostics, source};
use crate::model::actor::{Actor, DurationLit, Kind, Passivation, Requests, States};
use crate::model::item::ForwardedAttrs;
use crate::model::name;
use crate::parse::args::{Options, Spec, bad_value, number_in};
use crate::parse::head::Head;
use crate::parse::mailbox::mailbox;
use crate::syntax::mentions;

const ACTOR: Spec = Spec {
    attribute: "`#[actor]`",
    known: &[
        "remote",
        "name",
        "exact_name",
        "durable",
        "mailbox",
        "stash",
        "states",
        "passivate",
        "requires",
        "reentrancy",
        "in_flight",
        "max_future",
        "fails",
        "crate",
    ],
    foreign: &[
        ("key", "only grains have keys: use `#[grain(key = …)]`"),
        (
            "idle",
            "use `passivate = \"5m\"` for an actor, or `#[grain(key = …, idle = \"5m\")]` for a grain",
        ),
    ],
};
const GRAIN: Spec = Spec {
    attribute: "`#[grain]`",
    known: &[
        "key",
        "name",
        "exact_name",
        "idle",
        "consistency",
        "factory",
        "durable",
        "mailbox",
        "stash",
        "states",
        "reentrancy",
        "in_flight",
        "max_future",
        "fails",
        "crate",
    ],
    foreign: &[
        ("remote", "remove `remote`: grains are always remote"),
        (
            "passivate",
            "use `idle = \"5m\"` to passivate an idle grain",
        ),
        (
            "requires",
            "grains have no spawn call to supply dependencies: read a system extension in `#[on(start)]`",
        ),
    ],
};

/// The upper bound for `usize` options.
const USIZE_MAX: u64 = usize::MAX as u64;

pub(crate) fn actor(
    args: TokenStream,
    item: &TokenStream,
    diagnostics: &mut Diagnostics,
) -> Option<Actor> {
    let mut options = Options::parse(args, &ACTOR, diagnostics);
    let remote = options.flag("remote", diagnostics);
    let passivation = passivation(&mut options, diagnostics);
    let requires = requires(&mut options, diagnostics);
    with_head(
        options,
        Kind::Actor {
            remote,
            passivation: passivation.map(Box::new),
            requires,
        },
        "`#[actor]`",
        item,
        diagnostics,
    )
}

pub(crate) fn grain(
    args: TokenStream,
    item: &TokenStream,
    diagnostics: &mut Diagnostics,
) -> Option<Actor> {
    let before = diagnostics.count();
    let mut options = Options::parse(args, &GRAIN, diagnostics);
    let key = options.ty("key", "key = AccountId", diagnostics);
    // An invalid key is already reported, so do not also report it as missing.
    let key_given = key.is_some() || diagnostics.count() > before;
    let idle = options.string("idle", "idle = \"5m\"", diagnostics);
    let idle = idle.map(|text| Box::new(period(text)));
    let consistency = options.word("consistency", &["available", "strict"], diagnostics);
    let has_factory = options.flag("factory", diagnostics);
    with_head(
        options,
        Kind::Grain {
            key: key.map(Box::new),
            key_given,
            idle,
            has_factory,
            is_strict: consistency.is_some_and(|(_, word)| word == "strict"),
            fields: named_fields(item),
        },
        "`#[grain]`",
        item,
        diagnostics,
    )
}

/// Returns no fields for an enum or a tuple struct, or if the item cannot be parsed.
fn named_fields(item: &TokenStream) -> Vec<(TokenStream, Ident)> {
    let Ok(Data::Struct(data)) = syn::parse2::<DeriveInput>(item.clone()).map(|it| it.data) else {
        return Vec::new();
    };
    let named = |field: &syn::Field| {
        let conditions = ForwardedAttrs::from(&field.attrs).conditions;
        Some((conditions, field.ident.clone()?))
    };
    // Taking the address of a field uses it. One that nothing else uses is not migrated, and needs no name.
    let used = data.fields.iter().filter(|it| !is_expected_unused(it));
    used.filter_map(named).collect()
}

fn is_expected_unused(field: &syn::Field) -> bool {
    field.attrs.iter().any(|attribute| match &attribute.meta {
        Meta::List(list) if list.path.is_ident("expect") => mentions(&list.tokens, &|lint| {
            lint == "dead_code" || lint == "unused"
        }),
        _ => false,
    })
}

fn with_head(
    mut options: Options,
    kind: Kind,
    attribute: &str,
    item: &TokenStream,
    diagnostics: &mut Diagnostics,
) -> Option<Actor> {
    let akt = options.akt(diagnostics);
    let name = options.string("name", "name = \"bank.Account\"", diagnostics);
    let exact_name = exact_name(&mut options, name.as_ref(), diagnostics);
    let mailbox = mailbox(&mut options, diagnostics);
    let stash = options.number("stash", 1..=USIZE_MAX, "stash = 100", diagnostics);
    let requests = requests(&mut options, diagnostics);
    let example = "max_future = 1024";
    let max_future = options.number("max_future", 1..=USIZE_MAX, example, diagnostics);
    let fault = options.ty("fails", "fails = WorkerError", diagnostics);
    let states = options.list(
        "states",
        "expects a list of state names",
        "states(Locked, Open)",
        diagnostics,
    );
    let head = Head::read(item, attribute, diagnostics)?;
    let state = name::states(&head.ident);
    let name = match &exact_name {
        Some(exact) if !head.generics.params.is_empty() => Some(without_arguments(exact)),
        Some(exact) => Some(exact.clone()),
        None => name,
    };
    let durable = options
        .take("durable")
        .and_then(|entry| super::durable::durable(&entry, &akt, item, diagnostics));
    Some(Actor {
        durable: durable.map(Box::new),
        akt,
        forwarded: ForwardedAttrs::from(&head.attributes).allow_deprecated(item),
        vis: head.vis,
        keyword: head.keyword,
        reference: name::reference(&head.ident),
        wire_name: name::wire_name(name.as_ref(), &head.ident),
        name,
        exact_name,
        ident: head.ident,
        generics: head.generics,
        mailbox,
        stash,
        requests,
        max_future,
        fault,
        states: states.map(|(key, names)| States {
            key,
            ident: state,
            names,
        }),
        kind,
    })
}

/// `exact_name = "bank.Account"`
fn exact_name(
    options: &mut Options,
    name: Option<&LitStr>,
    diagnostics: &mut Diagnostics,
) -> Option<LitStr> {
    let exact = options.string("exact_name", "exact_name = \"bank.Account\"", diagnostics)?;
    if let Some(name) = name {
        let message = "`name` and `exact_name` cannot be used together";
        diagnostics.report(&Code::OPTION_TWICE, name, message, "remove `name`");
    }
    Some(exact)
}

/// Returns the `name` that a generic actor had before it got this exact name. The schema of a message
/// that holds the actor's reference includes it, and must stay the same.
fn without_arguments(exact: &LitStr) -> LitStr {
    let text = exact.value();
    let name = text.split('<').next().unwrap_or_default();
    LitStr::new(name, exact.span())
}

/// `passivate = "5m"` or `passivate = after(1000)`
fn passivation(options: &mut Options, diagnostics: &mut Diagnostics) -> Option<Passivation> {
    let entry = options.take("passivate")?;
    let value = entry.assigned().cloned().unwrap_or_default();
    if let Ok(text) = syn::parse2::<LitStr>(value.clone()) {
        return Some(Passivation::Idle(period(text)));
    }
    let example = "passivate = after(1000)";
    if let Ok(literal) = read_after.parse2(value) {
        return number_in(&literal, "after", 1..=u64::MAX, example, diagnostics)
            .map(Passivation::Messages);
    }
    bad_value(
        &entry,
        "expects a duration or a message count",
        &format!("passivate = \"5m\"` or `{example}"),
        diagnostics,
    );
    None
}

/// Parses `after(1000)`.
fn read_after(input: ParseStream<'_>) -> syn::Result<LitInt> {
    let after: Ident = input.parse()?;
    if after != "after" {
        return Err(syn::Error::new(after.span(), "expected `after`"));
    }
    let content;
    parenthesized!(content in input);
    let literal = content.parse()?;
    if content.is_empty() {
        Ok(literal)
    } else {
        Err(content.error("expected one number"))
    }
}

/// `requires(Database, Cache)`
fn requires(options: &mut Options, diagnostics: &mut Diagnostics) -> Vec<Type> {
    let example = "requires(Database, Cache)";
    let listed = options.list::<Type>("requires", "expects a list of types", example, diagnostics);
    let mut required: Vec<Type> = Vec::new();
    for ty in listed.map(|(_, types)| types).unwrap_or_default() {
        if required
            .iter()
            .any(|earlier| source(earlier) == source(&ty))
        {
            let message = format!("duplicate requirement `{}`", source(&ty));
            diagnostics.report(&Code::OPTION_TWICE, &ty, message, "remove the duplicate");
        } else {
            required.push(ty);
        }
    }
    required
}

fn requests(options: &mut Options, diagnostics: &mut Diagnostics) -> Requests {
    let reentrancy = options.word("reentrancy", &["all", "exclusive"], diagnostics);
    let in_flight = options.number(
        "in_flight",
        1..=u64::from(u32::MAX),
        "in_flight = 32",
        diagnostics,
    );
    Requests {
        reentrancy: reentrancy.map(|(_, word)| if word == "all" { "All" } else { "Exclusive" }),
        in_flight,
    }
}

pub(crate) fn period(text: LitStr) -> DurationLit {
    DurationLit {
        millis: millis(&text),
        text,
    }
}

/// `"5m"` → 300 000
fn millis(text: &LitStr) -> Option<u64> {
    let text = text.value();
    let digits = text.find(|letter: char| !letter.is_ascii_digit())?;
    let (number, unit) = text.split_at(digits);
    let factor = match unit {
        "ms" => 1,
        "s" => 1_000,
        "m" => 60_000,
        "h" => 3_600_000,
        _ => return None,
    };
    number
        .parse::<u64>()
        .ok()?
        .checked_mul(factor)
        .filter(|millis| *millis > 0)
}

/// Reports an empty `name` option.
pub(crate) fn check_name(name: Option<&LitStr>, diagnostics: &mut Diagnostics) {
    if let Some(name) = name {
        let help = "omit `name` to use `package.Type`, or write `name = \"bank.Account\"`";
        is_not_empty(name, help, diagnostics);
    }
}

pub(crate) fn is_not_empty(name: &LitStr, help: &str, diagnostics: &mut Diagnostics) {
    if name.value().trim().is_empty() {
        diagnostics.report(&Code::EMPTY_NAME, name, "name cannot be empty", help);
    }
}

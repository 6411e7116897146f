//! Parses the `durable` option and the stored fields of its struct.

use proc_macro2::{TokenStream, TokenTree};
use syn::{Data, DeriveInput, Meta};

use super::actor::period;
use super::args::{Entry, Options, Spec, bad_value};
use super::attributes::strip_named;
use super::message;
use crate::diagnostic::{Code, Diagnostics};
use crate::model::actor::{Durable, MaxAge};
use crate::model::message::{Shape, Writer};

const DURABLE: Spec = Spec {
    attribute: "`durable(…)`",
    known: &[
        "events",
        "snapshot_every",
        "snapshot_version",
        "complete_history",
        "keep_events",
        "changes",
        "idempotency_max_age",
        "version",
        "from",
        "drop_fields",
    ],
    foreign: &[],
};

/// The example in diagnostics.
pub(crate) const IDEMPOTENCY_MAX_AGE: &str = "idempotency_max_age = \"720h\"";

/// The numeric options, with their minimum and whether they need `events`.
const NUMBERS: [(&str, u64, bool); 3] = [
    ("snapshot_every", 1, true),
    ("snapshot_version", 1, true),
    ("keep_events", 0, true),
];

pub(crate) fn durable(
    entry: &Entry,
    akt: &TokenStream,
    item: &TokenStream,
    diagnostics: &mut Diagnostics,
) -> Option<Durable> {
    if entry.assigned().is_some() {
        bad_value(
            entry,
            "takes its options in parentheses",
            "durable` or `durable(events = MyEvent)",
            diagnostics,
        );
    }
    let mut options = Options::parse(entry.arguments(), &DURABLE, diagnostics);
    let has_events = options.key("events").is_some();
    let events = options.ty("events", "events = MyEvent", diagnostics);
    let changes = options.marked("changes", diagnostics);
    if let Some(key) = changes.as_ref().filter(|_| has_events) {
        let text = "`changes` and `events` cannot be used together";
        let help = "remove `changes`; projections can read the events";
        diagnostics.report(&Code::BAD_VALUE, key, text, help);
    }
    let numbers = numbers(&mut options, has_events, diagnostics);
    let idempotency_max_age = options
        .string("idempotency_max_age", IDEMPOTENCY_MAX_AGE, diagnostics)
        .map(|text| match text.value().as_str() {
            "forever" => MaxAge::Forever,
            _ => MaxAge::Limited(period(text)),
        });
    if !has_events {
        report_without_events(&options, "complete_history", diagnostics);
    }
    let has_complete_history = options.flag("complete_history", diagnostics);
    let Data::Struct(data) = syn::parse2::<DeriveInput>(item.clone()).ok()?.data else {
        let help = "put the `#[message]` enum in a field of a struct";
        diagnostics.report(
            &Code::DURABLE_SHAPE,
            &entry.key,
            "only a struct can be durable",
            help,
        );
        return None;
    };
    let mut state = message::with_options(options, akt.clone(), item, diagnostics)?;
    let mut transient = Vec::new();
    let mut caches = Vec::new();
    if let Shape::Struct(fields) = &mut state.shape {
        let mut declared = data.fields.iter();
        transient.extend(fields.extract_if(.., |field| {
            let kind = declared.next().and_then(|it| transience(it, diagnostics));
            if kind == Some(Transient::Cache) {
                caches.push(field.name.clone());
            }
            kind.is_some()
        }));
        fields
            .iter_mut()
            .for_each(|field| field.writer = Writer::Stored);
    }
    Some(Durable {
        events,
        records_changes: changes.is_some(),
        indexes: super::index::of_fields(&data.fields, diagnostics),
        numbers,
        idempotency_max_age,
        has_complete_history,
        transient,
        caches,
        state,
    })
}

/// Parses the numeric options that are present.
fn numbers(
    options: &mut Options,
    has_events: bool,
    diagnostics: &mut Diagnostics,
) -> Vec<(&'static str, u64)> {
    let mut numbers = Vec::new();
    for (name, minimum, needs_events) in NUMBERS {
        if needs_events && !has_events {
            report_without_events(options, name, diagnostics);
        }
        let value = options.number(
            name,
            minimum..=u64::MAX,
            &format!("{name} = 100"),
            diagnostics,
        );
        numbers.extend(value.map(|value| (name, value)));
    }
    numbers
}

/// Reports the option `name`, if it is present, because it requires `events`.
fn report_without_events(options: &Options, name: &str, diagnostics: &mut Diagnostics) {
    if let Some(key) = options.key(name) {
        let text = format!("`{name}` requires `events`");
        let help = format!("add `events = MyEvent`, or remove `{name}`");
        diagnostics.report(&Code::EVENTS_INCOMPLETE, &key, text, help);
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Transient {
    /// `#[transient]`
    Cache,
    /// `#[transient(keep)]`
    Kept,
}

fn transience(field: &syn::Field, diagnostics: &mut Diagnostics) -> Option<Transient> {
    let mut attributes = field.attrs.iter();
    let attribute = attributes.find(|attribute| attribute.path().is_ident("transient"))?;
    if matches!(attribute.meta, Meta::Path(_)) {
        return Some(Transient::Cache);
    }
    if !attribute
        .parse_args()
        .is_ok_and(|it: syn::Ident| it == "keep")
    {
        let text = "the only option of `#[transient]` is `keep`";
        let help = "write `#[transient]` or `#[transient(keep)]`";
        diagnostics.report(&Code::BAD_VALUE, attribute, text, help);
    }
    Some(Transient::Kept)
}

/// Removes the field attributes that the `durable` option reads.
pub(crate) fn without_helpers(item: &TokenStream) -> TokenStream {
    let strip = |token| match token {
        TokenTree::Group(group) => {
            message::regrouped(&group, strip_named(group.stream(), &["transient", "index"]))
        }
        other => other,
    };
    message::without_helpers(item)
        .into_iter()
        .map(strip)
        .collect()
}

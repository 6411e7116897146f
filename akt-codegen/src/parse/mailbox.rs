//! Parses the `mailbox` option, such as `mailbox = bounded(1024, drop_oldest)`.

use syn::parse::{Parse, ParseStream};
use syn::punctuated::Punctuated;
use syn::{Error, Expr, ExprLit, Ident, Lit, Token, parenthesized};

use crate::diagnostic::Diagnostics;
use crate::model::actor::{Capacity, Mailbox};
use crate::parse::args::{Entry, Options, bad_value, known_word};

const KINDS: &[&str] = &[
    "unbounded",
    "bounded",
    "priority",
    "fair",
    "segmented",
    "custom",
];
/// The overflow policies and their runtime variants.
const OVERFLOWS: &[(&str, &str)] = &[
    ("backpressure", "Backpressure"),
    ("reject", "Reject"),
    ("drop_newest", "DropNewest"),
    ("drop_oldest", "DropOldest"),
];
const ORDERS: &[&str] = &["stable", "unstable"];

/// `bounded`, `bounded(1024, reject)`
struct MailboxSyntax {
    kind: Ident,
    arguments: Option<Punctuated<Argument, Token![,]>>,
}

enum Argument {
    Capacity(Capacity),
    /// `drop_oldest`
    Word(Ident),
}

impl Parse for MailboxSyntax {
    fn parse(input: ParseStream<'_>) -> syn::Result<Self> {
        let kind = input.parse()?;
        if input.is_empty() {
            return Ok(Self {
                kind,
                arguments: None,
            });
        }
        let content;
        parenthesized!(content in input);
        let arguments = Some(Punctuated::parse_terminated(&content)?);
        Ok(Self { kind, arguments })
    }
}

impl Parse for Argument {
    fn parse(input: ParseStream<'_>) -> syn::Result<Self> {
        // Keywords are lowercase, unlike constants.
        let ahead = input.fork();
        if let Ok(word) = ahead.parse::<Ident>()
            && (ahead.is_empty() || ahead.peek(Token![,]))
            && word.to_string().starts_with(char::is_lowercase)
        {
            return input.parse().map(Self::Word);
        }
        match input.parse()? {
            Expr::Lit(ExprLit {
                lit: Lit::Int(literal),
                ..
            }) => Ok(Self::Capacity(Capacity::Number {
                value: literal.base10_parse().ok(),
                literal,
            })),
            Expr::Lit(other) => Err(Error::new_spanned(other, "expected a capacity")),
            constant => Ok(Self::Capacity(Capacity::Constant(Box::new(constant)))),
        }
    }
}

pub(crate) fn mailbox(options: &mut Options, diagnostics: &mut Diagnostics) -> Mailbox {
    let Some(entry) = options.take("mailbox") else {
        return Mailbox::Unbounded;
    };
    read(&entry, diagnostics).unwrap_or(Mailbox::Unbounded)
}

fn read(entry: &Entry, diagnostics: &mut Diagnostics) -> Option<Mailbox> {
    let written = entry
        .assigned()
        .and_then(|value| syn::parse2::<MailboxSyntax>(value.clone()).ok());
    let Some(MailboxSyntax { kind, arguments }) = written else {
        let takes = "expects `unbounded`, `bounded(capacity)`, `priority` or `fair`";
        bad_value(entry, takes, "mailbox = bounded(1024)", diagnostics);
        return None;
    };
    let kind = known_word(&kind, "mailbox", KINDS, diagnostics)?;
    let given = arguments.is_some();
    let mut number = None;
    let mut word = None;
    let mut wrong = false;
    for (index, argument) in arguments.into_iter().flatten().enumerate() {
        match argument {
            Argument::Capacity(capacity) if index == 0 => number = Some(capacity),
            Argument::Word(written) if word.is_none() => word = Some(written),
            Argument::Capacity(_) | Argument::Word(_) => wrong = true,
        }
    }
    // Empty parentheses indicate a missing value.
    wrong |= given && number.is_none() && word.is_none();
    let (takes, example) = match (kind, number, word) {
        ("bounded", Some(capacity), word) if !wrong => {
            let overflow = word.map(|word| overflow(&word, diagnostics));
            return Some(Mailbox::Bounded {
                capacity,
                overflow: overflow.flatten(),
            });
        }
        ("priority", capacity, word) if !wrong => {
            let order = word.and_then(|word| known_word(&word, "mailbox", ORDERS, diagnostics));
            return Some(Mailbox::Priority {
                capacity,
                stable: order != Some("unstable"),
            });
        }
        ("fair", capacity, None) if !wrong => return Some(Mailbox::Fair { capacity }),
        ("unbounded" | "segmented", None, None) if !wrong => return Some(Mailbox::Unbounded),
        ("custom", Some(Capacity::Constant(create)), None) if !wrong => {
            return Some(Mailbox::Custom(create));
        }
        _ => usage(kind),
    };
    bad_value(entry, takes, example, diagnostics);
    None
}

/// Returns what a kind of mailbox expects, and an example.
fn usage(kind: &str) -> (&'static str, &'static str) {
    match kind {
        "custom" => (
            "expects an expression that creates a `Mailbox` for `custom`",
            "mailbox = custom(PriorityMailbox::new(priority))",
        ),
        "bounded" => (
            "expects a capacity and an optional overflow policy for `bounded`",
            "mailbox = bounded(1024)` or `mailbox = bounded(1024, drop_oldest)",
        ),
        "priority" => (
            "expects an optional capacity and ordering for `priority`",
            "mailbox = priority` or `mailbox = priority(1024, unstable)",
        ),
        "fair" => (
            "expects an optional per-sender capacity for `fair`",
            "mailbox = fair` or `mailbox = fair(1024)",
        ),
        _ => (
            "expects no arguments for `unbounded` or `segmented`",
            "mailbox = unbounded",
        ),
    }
}

fn overflow(word: &Ident, diagnostics: &mut Diagnostics) -> Option<&'static str> {
    let words: Vec<&str> = OVERFLOWS.iter().map(|(word, _)| *word).collect();
    let known = known_word(word, "mailbox", &words, diagnostics)?;
    let (_, variant) = OVERFLOWS.iter().find(|(word, _)| *word == known)?;
    Some(variant)
}

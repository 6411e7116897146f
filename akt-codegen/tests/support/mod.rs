//! Splits a file into items, expands akt's attributes, and extracts the errors.

use std::fmt;
use std::iter::Peekable;

use proc_macro2::{Delimiter, Group, LineColumn, TokenStream, TokenTree, token_stream};

/// An item and its akt attribute, if any.
#[derive(Clone)]
pub(crate) struct Item {
    macro_: Option<Macro>,
    pub(crate) item: TokenStream,
}

#[derive(Clone)]
struct Macro {
    name: String,
    args: TokenStream,
}

pub(crate) struct Expansion {
    pub(crate) output: TokenStream,
}

pub(crate) struct Error {
    location: LineColumn,
    pub(crate) code: String,
    text: String,
    /// Whether the error has a `#[cfg(…)]` attribute.
    pub(crate) is_conditional: bool,
}

impl fmt::Display for Error {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut lines = self.text.lines();
        let first = lines.next().unwrap_or_default();
        let location = self.location;
        writeln!(
            formatter,
            "{}:{} {} {first}",
            location.line,
            location.column + 1,
            self.code
        )?;
        lines
            .filter(|line| line.starts_with("help"))
            .try_for_each(|line| writeln!(formatter, "    {line}"))
    }
}

impl Item {
    pub(crate) fn tokens(&self) -> String {
        self.item.to_string()
    }

    /// Splits a block or trait into items with a few methods each, because mutating every token
    /// takes quadratic time.
    pub(crate) fn in_parts(&self) -> Vec<Self> {
        const TOGETHER: usize = 4;
        let mut head: Vec<TokenTree> = self.item.clone().into_iter().collect();
        let has_methods = self
            .macro_
            .as_ref()
            .is_some_and(|macro_| ["handlers", "protocol"].contains(&macro_.name.as_str()));
        let Some(TokenTree::Group(body)) = head.pop_if(|_| has_methods) else {
            return vec![self.clone()];
        };
        let methods = split(body.stream());
        let part = |methods: &[Vec<TokenTree>]| {
            let methods = methods.iter().flatten().cloned().collect();
            let body = TokenTree::Group(Group::new(body.delimiter(), methods));
            Self {
                macro_: self.macro_.clone(),
                item: head.iter().cloned().chain([body]).collect(),
            }
        };
        if methods.is_empty() {
            return vec![self.clone()];
        }
        methods.chunks(TOGETHER).map(part).collect()
    }
}

pub(crate) fn items(file: TokenStream) -> Vec<Item> {
    split(file).into_iter().map(item).collect()
}

/// An item ends with a group in braces, or with `;`.
fn split(file: TokenStream) -> Vec<Vec<TokenTree>> {
    let mut items = Vec::new();
    let mut tokens = Vec::new();
    for token in file {
        let ends = match &token {
            TokenTree::Group(group) => group.delimiter() == Delimiter::Brace,
            TokenTree::Punct(punct) => punct.as_char() == ';',
            _ => false,
        };
        tokens.push(token);
        if ends {
            items.push(std::mem::take(&mut tokens));
        }
    }
    assert!(tokens.is_empty(), "the last item is incomplete");
    items
}

fn item(tokens: Vec<TokenTree>) -> Item {
    if let [TokenTree::Ident(name), _, TokenTree::Group(input)] = tokens.as_slice()
        && name == "implement"
    {
        return Item {
            macro_: Some(Macro {
                name: name.to_string(),
                args: input.stream(),
            }),
            item: TokenStream::new(),
        };
    }
    let mut macro_ = None;
    let mut item = TokenStream::new();
    let mut tokens = tokens.into_iter().peekable();
    while let Some(token) = tokens.next() {
        if let (TokenTree::Punct(pound), Some(TokenTree::Group(group))) = (&token, tokens.peek())
            && pound.as_char() == '#'
            && macro_.is_none()
            && let Some(ours) = ours(group)
        {
            let keep = ours.name == "GrainKey";
            macro_ = Some(ours);
            if !keep {
                tokens.next();
                continue;
            }
        }
        item.extend([token]);
    }
    Item { macro_, item }
}

fn ours(attribute: &Group) -> Option<Macro> {
    let mut tokens = attribute.stream().into_iter();
    let name = tokens.next()?.to_string();
    let args = match tokens.next() {
        Some(TokenTree::Group(args)) => args.stream(),
        _ => TokenStream::new(),
    };
    match name.as_str() {
        "actor" | "grain" | "handlers" | "message" | "protocol" | "main" | "handler" | "on" => {
            Some(Macro { name, args })
        }
        "derive" if args.to_string().contains("GrainKey") => Some(Macro {
            name: "GrainKey".to_owned(),
            args,
        }),
        _ => None,
    }
}

pub(crate) fn expand(item: &Item) -> Expansion {
    let tokens = item.item.clone();
    let Some(Macro { name, args }) = item.macro_.clone() else {
        return Expansion { output: tokens };
    };
    let output = match name.as_str() {
        "actor" => akt_codegen::actor(args, tokens),
        "grain" => akt_codegen::grain(args, tokens),
        "handlers" => akt_codegen::handlers(args, tokens),
        "message" => akt_codegen::message(args, tokens),
        "protocol" => akt_codegen::protocol(args, tokens),
        "implement" => akt_codegen::implement(args),
        "main" => akt_codegen::main(args, tokens),
        "handler" | "on" => akt_codegen::lone_helper(&name, tokens),
        _ => {
            let derived = akt_codegen::grain_key_derive(tokens.clone());
            tokens.into_iter().chain(derived).collect()
        }
    };
    Expansion { output }
}

/// Extracts the `compile_error!` calls and their locations.
pub(crate) fn errors(output: &TokenStream) -> Vec<Error> {
    let mut errors = Vec::new();
    let mut tokens = output.clone().into_iter().peekable();
    let mut is_conditional = false;
    while let Some(token) = tokens.next() {
        match token {
            TokenTree::Ident(ident) if ident == "compile_error" => {
                let Some(TokenTree::Group(body)) = tokens.nth(1) else {
                    panic!("compile_error! has a body")
                };
                let literal = syn::parse2::<syn::LitStr>(body.stream()).unwrap();
                let text = literal.value();
                let code = text.rsplit('#').next().unwrap_or_default().to_uppercase();
                errors.push(Error {
                    location: ident.span().start(),
                    code,
                    text,
                    is_conditional,
                });
                is_conditional = false;
            }
            // Only rustc knows whether a derive stands above the macro, so `ui-tests` covers these errors.
            TokenTree::Group(group) if group.to_string() == "[serde]" => break,
            TokenTree::Group(group) => {
                is_conditional = group.delimiter() == Delimiter::Bracket;
                errors.extend(self::errors(&group.stream()));
            }
            // `::core::`
            TokenTree::Punct(punct) if punct.as_char() == ':' => {}
            TokenTree::Ident(ident) if ident == "core" => {}
            _ => is_conditional = false,
        }
    }
    errors
}

/// Returns every variation of the item with one token removed, at any depth.
pub(crate) fn remove_each_token(item: &Item) -> Vec<Item> {
    let mut all = Vec::new();
    for tokens in without_one(&item.item) {
        all.push(Item {
            macro_: item.macro_.clone(),
            item: tokens,
        });
    }
    if let Some(macro_) = &item.macro_ {
        for args in without_one(&macro_.args) {
            let macro_ = Some(Macro {
                name: macro_.name.clone(),
                args,
            });
            all.push(Item {
                macro_,
                item: item.item.clone(),
            });
        }
    }
    all
}

fn without_one(tokens: &TokenStream) -> Vec<TokenStream> {
    let tokens: Vec<TokenTree> = tokens.clone().into_iter().collect();
    let mut all = Vec::new();
    for (index, token) in tokens.iter().enumerate() {
        let before = &tokens[..index];
        let after = &tokens[index + 1..];
        let with = |middle: Option<TokenTree>| {
            before
                .iter()
                .cloned()
                .chain(middle)
                .chain(after.iter().cloned())
                .collect()
        };
        all.push(with(None));
        if let TokenTree::Group(group) = token {
            for inner in without_one(&group.stream()) {
                all.push(with(Some(TokenTree::Group(Group::new(
                    group.delimiter(),
                    inner,
                )))));
            }
        }
    }
    all
}

/// Checks that the output contains the item's tokens in order, except for helper attributes.
pub(crate) fn remaining(item: &Item, output: &TokenStream) -> Result<(), String> {
    let mut output = Flat::of(output);
    match Flat::of(&item.item).find(|wanted| !output.any(|token| is_same(&token, wanted))) {
        None => Ok(()),
        Some(missing) => Err(missing.to_string()),
    }
}

fn is_same(left: &TokenTree, right: &TokenTree) -> bool {
    match (left, right) {
        (TokenTree::Ident(left), TokenTree::Ident(right)) => left == right,
        (TokenTree::Punct(left), TokenTree::Punct(right)) => left.as_char() == right.as_char(),
        (TokenTree::Group(left), TokenTree::Group(right)) => left.delimiter() == right.delimiter(),
        (TokenTree::Literal(left), TokenTree::Literal(right)) => {
            left.to_string() == right.to_string()
        }
        _ => false,
    }
}

/// A pre-order token iterator that skips helper attributes. It is lazy because the user's item is
/// at the start of the output.
struct Flat {
    open: Vec<Peekable<token_stream::IntoIter>>,
}

impl Flat {
    fn of(tokens: &TokenStream) -> Self {
        let open = vec![tokens.clone().into_iter().peekable()];
        Self { open }
    }
}

impl Iterator for Flat {
    type Item = TokenTree;

    fn next(&mut self) -> Option<TokenTree> {
        while let Some(tokens) = self.open.last_mut() {
            match tokens.next() {
                None => {
                    self.open.pop();
                }
                Some(TokenTree::Punct(pound))
                    if pound.as_char() == '#'
                        && matches!(tokens.peek(), Some(TokenTree::Group(group)) if is_helper(group)) =>
                {
                    tokens.next();
                }
                Some(token) => {
                    if let TokenTree::Group(group) = &token {
                        self.open.push(group.stream().into_iter().peekable());
                    }
                    return Some(token);
                }
            }
        }
        None
    }
}

/// The attributes that expansion removes: helpers, their misspellings in the golden cases, and
/// `rkyv`.
const HELPERS: &[&str] = &[
    "handler",
    "Handler",
    "on",
    "ctx",
    "handlr",
    "handle",
    "message",
    "on_start",
    "on_stop",
    "on_terminated",
    "context",
    "default",
    "redact",
    "redcat",
    "rename_from",
    "rkyv",
    "traced",
    "transient",
    "index",
];

fn is_helper(group: &Group) -> bool {
    let words = group.stream().into_iter().filter_map(|token| match token {
        TokenTree::Ident(ident) => Some(ident.to_string()),
        _ => None,
    });
    let words: Vec<String> = words.take(2).collect();
    let helper = match words.as_slice() {
        // A helper inside `cfg_attr` is resolved or reported, and removed.
        [cfg_attr, ..] if cfg_attr == "cfg_attr" => {
            let stream = group.stream().to_string();
            return ["handler", ", default", "redact", "rename_from", ", rkyv"]
                .iter()
                .any(|helper| stream.contains(helper));
        }
        [akt, helper] if akt == "akt" => helper,
        [helper, ..] => helper,
        [] => return false,
    };
    group.delimiter() == Delimiter::Bracket && HELPERS.contains(&helper.as_str())
}

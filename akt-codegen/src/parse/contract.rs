//! Parses `#[protocol]`. The trait's methods are modeled as handlers.

use proc_macro2::{Delimiter, Group, Ident, Span, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::ext::IdentExt;
use syn::parse::{Parse, ParseStream};
use syn::{Attribute, Generics, Token, Visibility};

use crate::diagnostic::{Code, Diagnostics};
use crate::model::contract::{Contract, DeclaredGrain, Unsupported};
use crate::model::handlers::{Handler, Handlers, Names};
use crate::model::item::ForwardedAttrs;
use crate::model::name;
use crate::model::parts::BlockRole;
use crate::parse::actor::{check_name, is_not_empty};
use crate::parse::args::{Entry, Options, Spec, bad_value};
use crate::parse::attributes::{OF_ARGUMENTS, strip_handler, strip_named};
use crate::parse::handlers::{declared_wire, plain_handler};
use crate::parse::head::{expected, wrong_item};
use crate::parse::impl_block;
use crate::parse::impl_block::Item;
use crate::parse::options::applied;

const PROTOCOL: Spec = Spec {
    attribute: "`#[protocol]`",
    known: &["remote", "name", "grain", "crate"],
    foreign: &[],
};
const GRAIN: Spec = Spec {
    attribute: "`grain(…)`",
    known: &["name", "key", "durable"],
    foreign: &[],
};

/// `pub trait Ledger { … }`
struct Trait {
    attributes: Vec<Attribute>,
    vis: Visibility,
    ident: Ident,
    unsupported: Unsupported,
    items: Vec<Item>,
}

impl Parse for Trait {
    fn parse(input: ParseStream<'_>) -> syn::Result<Self> {
        let attributes = input.call(Attribute::parse_outer)?;
        let vis = input.parse()?;
        let safety = input.parse()?;
        let auto = input.parse()?;
        input.parse::<Token![trait]>()?;
        let ident = input.call(Ident::parse_any)?;
        let mut generics: Generics = input.parse()?;
        let mut supertraits = TokenStream::new();
        if input.parse::<Option<Token![:]>>()?.is_some() {
            while !input.peek(Token![where]) && !input.peek(syn::token::Brace) {
                supertraits.extend([input.parse::<TokenTree>()?]);
            }
        }
        generics.where_clause = input.parse()?;
        let body;
        syn::braced!(body in input);
        Ok(Self {
            attributes,
            vis,
            ident,
            items: impl_block::items(body.parse()?),
            unsupported: Unsupported {
                safety,
                auto,
                generics,
                supertraits,
                items: Vec::new(),
                bodies: Vec::new(),
                is_unread: false,
            },
        })
    }
}

pub(crate) fn contract(
    args: TokenStream,
    item: &TokenStream,
    diagnostics: &mut Diagnostics,
) -> Option<Contract> {
    let mut options = Options::parse(args, &PROTOCOL, diagnostics);
    let grain = options.take("grain");
    let remote = options.flag("remote", diagnostics) || grain.is_some();
    let grain = grain.and_then(|entry| declared_grain(&entry, diagnostics));
    let name = options.string("name", "name = \"bank.Ledger\"", diagnostics);
    let akt = options.akt(diagnostics);
    check_name(name.as_ref(), diagnostics);
    let read = match syn::parse2::<Trait>(item.clone()) {
        Ok(read) => read,
        Err(error) => {
            let attribute = "`#[protocol]`";
            let wanted = "a trait";
            wrong_item(item, &error, attribute, wanted, &["trait"], diagnostics);
            return None;
        }
    };
    let Trait {
        attributes,
        vis,
        ident,
        mut unsupported,
        items,
    } = read;
    let reference = name::reference(&ident);
    let wire_name = name::wire_name(name.as_ref(), &ident);
    let mut methods = Handlers {
        akt,
        forwarded: ForwardedAttrs::from(&attributes).allow_deprecated(item),
        generics: Generics::default(),
        trait_: None,
        self_ty: syn::parse_quote!(dyn #ident),
        names: Some(Names {
            reference: reference.to_token_stream(),
            protocol: name::protocol(&ident),
        }),
        protocols: Vec::new(),
        scope: Some(wire_name.clone()),
        handlers: Vec::new(),
        hooks: Vec::new(),
        reads_caller: false,
        unmarked: Vec::new(),
        indexes: Vec::new(),
        role: BlockRole::Only,
    };
    read_methods(items, remote, &mut methods, &mut unsupported, diagnostics);
    Some(Contract {
        macro_name: macro_name("protocol", &ident, item),
        remote,
        grain,
        wire_name,
        vis,
        ident,
        reference,
        unsupported,
        methods,
    })
}

/// `grain(name = "bank.Account", key = u64, durable)`
fn declared_grain(entry: &Entry, diagnostics: &mut Diagnostics) -> Option<DeclaredGrain> {
    let before = diagnostics.count();
    let mut options = Options::parse(entry.arguments(), &GRAIN, diagnostics);
    let name = options.string("name", "name = \"bank.Account\"", diagnostics);
    let key = options.ty("key", "key = AccountId", diagnostics);
    let is_durable = options.flag("durable", diagnostics);
    let (Some(name), Some(key)) = (name, key) else {
        // An invalid value is already reported, so do not also report it as missing.
        if diagnostics.count() == before {
            let example = "grain(name = \"bank.Account\", key = u64)";
            bad_value(
                entry,
                "needs the grain's name and key",
                example,
                diagnostics,
            );
        }
        return None;
    };
    is_not_empty(&name, "write the `name` of the grain", diagnostics);
    Some(DeclaredGrain {
        name,
        key,
        is_durable,
    })
}

/// Sorts the trait's items into methods and unsupported items.
fn read_methods(
    items: Vec<Item>,
    remote: bool,
    methods: &mut Handlers,
    unsupported: &mut Unsupported,
    diagnostics: &mut Diagnostics,
) {
    for item in items {
        match item {
            Item::Method(raw) => {
                if raw.body.to_string() != ";" {
                    unsupported
                        .bodies
                        .push((methods.handlers.len(), raw.body.clone()));
                }
                let handler = Handler {
                    public: remote,
                    wire: declared_wire(&raw.attributes, diagnostics),
                    ..plain_handler(*raw, &methods.self_ty, &methods.akt)
                };
                methods.handlers.push(applied(handler, diagnostics));
            }
            Item::Other(other) => match other.error {
                Some(error) => {
                    unsupported.is_unread = true;
                    diagnostics.report_at(
                        &Code::UNREADABLE,
                        error.span(),
                        format!(
                            "`#[protocol]` cannot parse this method: {}",
                            expected(&error)
                        ),
                        "complete the signature",
                    );
                }
                None => unsupported.items.push(other.tokens),
            },
        }
    }
}

/// Removes helper attributes from the trait's methods and their arguments.
pub(crate) fn without_helpers(item: TokenStream) -> TokenStream {
    inside(item, Delimiter::Brace, &|body| {
        inside(strip_handler(body), Delimiter::Parenthesis, &|arguments| {
            strip_named(arguments, &OF_ARGUMENTS)
        })
    })
}

/// Applies `change` to the contents of each top-level group with this delimiter.
fn inside(
    tokens: TokenStream,
    delimiter: Delimiter,
    change: &dyn Fn(TokenStream) -> TokenStream,
) -> TokenStream {
    let changed = tokens.into_iter().map(|token| match token {
        TokenTree::Group(group) if group.delimiter() == delimiter => {
            let mut changed = Group::new(delimiter, change(group.stream()));
            changed.set_span(group.span());
            TokenTree::Group(changed)
        }
        other => other,
    });
    changed.collect()
}

/// Returns a macro name that is unique in the crate, because exported macros share one namespace.
///
/// A user's macro can generate several protocols with the same tokens and location. They differ
/// only in the call site's expansion ID, which only the span's `Debug` output exposes. The ID is a
/// counter, so it is stable across builds of the same source.
pub(crate) fn macro_name(prefix: &str, ident: &Ident, item: &TokenStream) -> Ident {
    let mut text = item.to_string();
    if proc_macro::is_available() {
        let span = Span::call_site().unwrap();
        text.push_str(&format!(
            "{}:{}:{}:{span:?}",
            span.file(),
            span.line(),
            span.column()
        ));
    }
    let name = format!("__{prefix}_{}_{:016x}", ident.unraw(), fnv(&text));
    Ident::new(&name, Span::call_site())
}

/// Computes the FNV-1a hash, which is stable across builds.
pub(super) fn fnv(text: &str) -> u64 {
    text.bytes().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
    })
}

/// Returns the trait's signatures as input for `implement`, marked `#[remote]` for a remote
/// protocol.
pub(crate) fn signatures(model: &Contract) -> TokenStream {
    let ident = &model.ident;
    let remote = model.remote.then(|| quote!(#[remote]));
    let signatures = model
        .methods
        .handlers
        .iter()
        .map(|method| &method.method.signature);
    quote!(#remote trait #ident { #(#signatures;)* })
}

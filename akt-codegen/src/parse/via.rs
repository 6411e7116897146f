//! Parses `via(Url = text, IndexMap = map)`, on a field or a handler.

use quote::ToTokens;
use syn::parse::{Parse, ParseStream};
use syn::punctuated::Punctuated;
use syn::{Attribute, MetaList, Token, Type};

use crate::diagnostic::Diagnostics;
use crate::model::via::{Via, Way};
use crate::parse::args::Options;

impl Parse for Via {
    fn parse(input: ParseStream<'_>) -> syn::Result<Self> {
        let name = input.parse()?;
        input.parse::<Token![=]>()?;
        let ty: Type = input.parse()?;
        let way = match ty.to_token_stream().to_string().as_str() {
            "text" => Way::Text,
            "serde" => Way::Serde,
            "list" => Way::List,
            "set" => Way::Set,
            "map" => Way::Map,
            "usize" | "isize" => Way::Alias(Box::new(ty)),
            // Any other lowercase word is a mistyped way.
            word if word.chars().all(char::is_lowercase) => return Err(input.error("unknown way")),
            _ => Way::Alias(Box::new(ty)),
        };
        Ok(Self { name, way })
    }
}

/// Parses a field's `#[message(via(…))]`. Returns `None` for any other attribute.
pub(crate) fn of_field(attribute: &Attribute) -> Option<Vec<Via>> {
    let option: MetaList = attribute.parse_args().ok()?;
    let list = option.parse_args_with(Punctuated::<Via, Token![,]>::parse_terminated);
    let list = list.ok()?.into_iter().collect();
    option.path.is_ident("via").then_some(list)
}

/// Takes a handler's `via(…)`.
pub(crate) fn of_handler(options: &mut Options, diagnostics: &mut Diagnostics) -> Vec<Via> {
    let takes = "expects names of types, each with `text`, `serde`, `list`, `set` or `map`";
    let list = options.list("via", takes, "via(Url = text)", diagnostics);
    list.map(|(_, list)| list).unwrap_or_default()
}

//! Lists a message's `#[serde(…)]` options. serde itself reports those that are malformed.

use proc_macro2::{TokenStream, TokenTree};
use quote::quote;
use syn::ext::IdentExt;
use syn::{Attribute, Data, DeriveInput, Fields, LitStr, Meta};

use crate::model::item::ForwardedAttrs;
use crate::model::serde::{
    DERIVES_DESERIALIZE, DERIVES_SERIALIZE, OPT_OUT, PRESUMED, SerdeOmission, SerdeOption,
};
use crate::parse::args::split_at_commas;

/// The options whose value is the type through which serde converts the message.
const PROXIES: [&str; 3] = ["from", "into", "try_from"];

/// `is_ignored` is set by `#[message(serde = false)]`.
pub(crate) fn options(item: &TokenStream, is_ignored: bool) -> Vec<SerdeOption> {
    let Ok(input) = syn::parse2::<DeriveInput>(item.clone()) else {
        return Vec::new();
    };
    let mut found = Vec::new();
    let container = Place::default();
    container.read(&input.attrs, &mut found);
    match &input.data {
        Data::Struct(data) => container.read_fields(&data.fields, &mut found),
        Data::Enum(data) => {
            for variant in &data.variants {
                let place = Place {
                    variant: variant.ident.unraw().to_string(),
                    ..container.within(&variant.attrs)
                };
                place.read(&variant.attrs, &mut found);
                place.read_fields(&variant.fields, &mut found);
            }
        }
        Data::Union(_) => {}
    }

    // A derive above `#[message]` is not visible, but an attribute does not compile without one.
    let is_own = |option: &SerdeOption| option.key.starts_with("akt.");
    let sees_derive = found.iter().any(|it| it.key.starts_with("akt.derive."));
    if !sees_derive && !found.iter().all(is_own) {
        found.push(container.option(DERIVES_SERIALIZE, PRESUMED));
        found.push(container.option(DERIVES_DESERIALIZE, PRESUMED));
    }
    if is_ignored {
        found.push(container.option(OPT_OUT, ""));
    }
    found
}

/// Reads the attributes of a field, and of the type that has it.
pub(super) fn omission(field: &[Attribute], container: &[Attribute]) -> SerdeOmission {
    let read = |attributes| {
        let mut found = Vec::new();
        Place::default().read(attributes, &mut found);
        found
    };
    let options = read(field);
    let always_skips = |option: &SerdeOption| {
        matches!(&*option.key, "skip" | "skip_serializing") && option.conditions.is_empty()
    };
    // serde then writes another type, and ignores the attributes of these fields.
    let has_proxy = || read(container).iter().any(|option| option.key == "into");
    SerdeOmission {
        is_secret: options.iter().any(|it| it.key == "skip_serializing"),
        is_never_served: options.iter().any(always_skips) && !has_proxy(),
    }
}

/// The container, a variant or a field.
#[derive(Default, Clone)]
struct Place {
    conditions: TokenStream,
    variant: String,
    field: String,
}

impl Place {
    fn within(&self, attributes: &[Attribute]) -> Self {
        let mut inner = self.clone();
        let conditions = ForwardedAttrs::from(attributes).conditions;
        inner.conditions.extend(conditions);
        inner
    }

    fn option(&self, key: &str, value: &str) -> SerdeOption {
        SerdeOption {
            conditions: self.conditions.clone(),
            variant: self.variant.clone(),
            field: self.field.clone(),
            key: key.to_owned(),
            value: value.to_owned(),
            proxy: None,
        }
    }

    fn read_fields(&self, fields: &Fields, found: &mut Vec<SerdeOption>) {
        // Unlike akt's encodings, serde tells these from a unit.
        match fields {
            Fields::Named(_) if fields.is_empty() => found.push(self.option("akt.empty", "{}")),
            Fields::Unnamed(_) if fields.is_empty() => found.push(self.option("akt.empty", "()")),
            _ => {}
        }
        for (index, field) in fields.iter().enumerate() {
            let name = field.ident.as_ref().map(|ident| ident.unraw().to_string());
            let place = Self {
                field: name.unwrap_or_else(|| index.to_string()),
                ..self.within(&field.attrs)
            };
            place.read(&field.attrs, found);
        }
    }

    fn read(&self, attributes: &[Attribute], found: &mut Vec<SerdeOption>) {
        for attribute in attributes {
            self.read_meta(&attribute.meta, found);
        }
    }

    fn read_meta(&self, meta: &Meta, found: &mut Vec<SerdeOption>) {
        if meta.path().is_ident("redact") {
            found.push(self.option("akt.redact", ""));
        }
        let Meta::List(list) = meta else { return };
        let mut parts = split_at_commas(list.tokens.clone()).into_iter();
        if list.path.is_ident("cfg_attr") {
            let predicate = parts.next();
            let mut conditional = self.clone();
            conditional.conditions.extend(quote!(#[cfg(#predicate)]));
            for inner in parts.filter_map(|part| syn::parse2(part).ok()) {
                conditional.read_meta(&inner, found);
            }
        } else if list.path.is_ident("derive") {
            // `#[derive(GrainKey)]` sees the item after `#[message]` has wrapped serde's derives.
            for last in parts.filter_map(|path| path.into_iter().last()) {
                match last.to_string().as_str() {
                    "Serialize" | "WrappedSerialize" => {
                        found.push(self.option(DERIVES_SERIALIZE, ""));
                    }
                    "Deserialize" | "WrappedDeserialize" => {
                        found.push(self.option(DERIVES_DESERIALIZE, ""));
                    }
                    _ => {}
                }
            }
        } else if list.path.is_ident("serde") {
            parts.for_each(|part| self.read_option("", part, found));
        }
    }

    /// Reads `key`, `key = "value"` or `key(serialize = "value", …)`. A key can be a keyword.
    fn read_option(&self, prefix: &str, tokens: TokenStream, found: &mut Vec<SerdeOption>) {
        let mut tokens = tokens.into_iter();
        let Some(key) = tokens.next() else { return };
        let key = format!("{prefix}{key}");
        if let Some(TokenTree::Group(sides)) = tokens.next() {
            for side in split_at_commas(sides.stream()) {
                self.read_option(&format!("{key}."), side, found);
            }
            return;
        }
        let text = syn::parse2::<LitStr>(tokens.collect()).ok();
        let value = text.as_ref().map(LitStr::value).unwrap_or_default();
        let mut option = self.option(&key, &value);
        // A lifetime would not be declared where the runtime names the type.
        if PROXIES.contains(&key.as_str()) && !value.contains(['&', '\'']) {
            option.proxy = text.and_then(|text| text.parse().ok());
        }
        found.push(option);
    }
}

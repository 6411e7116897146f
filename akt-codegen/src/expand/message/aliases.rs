//! Gives serde's derive the former names of `#[rename_from]`, so that older requests keep their values.

use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use syn::{Attribute, Data, DeriveInput, Fields, LitStr, Meta, parse_quote};

use crate::model::message::{Field, Message, Shape};
use crate::parse::args::split_at_commas;
use crate::syntax::mentions;

/// The options with which an item's name does not occur in the input.
const NAMELESS: [&str; 4] = ["flatten", "skip", "skip_deserializing", "untagged"];

/// A field or a variant.
struct Named<'a> {
    variant: &'a str,
    field: &'a str,
    earlier: &'a [LitStr],
}

/// Returns the item with an `alias` for each former name.
pub(crate) fn item(item: TokenStream, model: &Message) -> TokenStream {
    let Ok(mut input) = syn::parse2::<DeriveInput>(item.clone()) else {
        return item;
    };
    let Some(predicate) = input.attrs.iter().find_map(deserialize_predicate) else {
        return item;
    };
    let mut is_changed = false;
    let mut add = |attributes: &mut Vec<Attribute>, aliases: Vec<String>| {
        for alias in aliases {
            attributes.push(parse_quote!(#[cfg_attr(#predicate, serde(alias = #alias))]));
            is_changed = true;
        }
    };
    let add_to_fields = |add: &mut dyn FnMut(&mut Vec<Attribute>, Vec<String>),
                         written: &mut Fields,
                         aliases: Vec<Vec<String>>| {
        for (field, aliases) in written.iter_mut().zip(aliases) {
            if field.ident.is_some() {
                add(&mut field.attrs, aliases);
            }
        }
    };

    let rename_all = option(model, "", "", "rename_all");
    match (&mut input.data, &model.shape) {
        (Data::Struct(data), Shape::Struct(fields)) => {
            let aliases = field_aliases(model, "", fields, rename_all);
            add_to_fields(&mut add, &mut data.fields, aliases);
        }
        (Data::Enum(data), Shape::Enum(variants)) => {
            let named = variants.iter().map(|variant| Named {
                variant: &variant.name,
                field: "",
                earlier: &variant.earlier,
            });
            let spell = |name: &str| variant_name(name, rename_all.unwrap_or_default());
            let aliases = aliases(model, &Vec::from_iter(named), &spell);
            for ((written, variant), aliases) in data.variants.iter_mut().zip(variants).zip(aliases)
            {
                add(&mut written.attrs, aliases);
                let rule = option(model, &variant.name, "", "rename_all")
                    .or_else(|| option(model, "", "", "rename_all_fields"));
                let aliases = field_aliases(model, &variant.name, &variant.fields, rule);
                add_to_fields(&mut add, &mut written.fields, aliases);
            }
        }
        _ => {}
    }
    if is_changed {
        input.into_token_stream()
    } else {
        item
    }
}

/// Returns the `cfg` predicate under which the attribute derives `Deserialize`.
fn deserialize_predicate(attribute: &Attribute) -> Option<TokenStream> {
    let Meta::List(list) = &attribute.meta else {
        return None;
    };
    if !mentions(&list.tokens, &|ident| ident == "Deserialize") {
        return None;
    }
    if list.path.is_ident("cfg_attr") {
        return split_at_commas(list.tokens.clone()).into_iter().next();
    }
    list.path.is_ident("derive").then(|| quote!(all()))
}

/// Returns the value that an option has for input.
fn option<'a>(model: &'a Message, variant: &str, field: &str, key: &str) -> Option<&'a str> {
    let mut options = model.serde.iter();
    let found = options.find(|it| {
        let own_key = it.key.strip_suffix(".deserialize").unwrap_or(&it.key);
        it.variant == variant && it.field == field && own_key == key
    });
    found.map(|it| it.value.as_str())
}

fn field_aliases(
    model: &Message,
    variant: &str,
    fields: &[Field],
    rule: Option<&str>,
) -> Vec<Vec<String>> {
    let named = fields.iter().map(|field| Named {
        variant,
        field: &field.name,
        earlier: &field.earlier,
    });
    let spell = |name: &str| field_name(name, rule.unwrap_or_default());
    aliases(model, &Vec::from_iter(named), &spell)
}

/// Returns the former JSON names of each item, except those that serde reads already.
fn aliases(
    model: &Message,
    items: &[Named<'_>],
    spell: &dyn Fn(&str) -> String,
) -> Vec<Vec<String>> {
    let mut taken = Vec::new();
    for Named { variant, field, .. } in items {
        let own = if field.is_empty() { variant } else { field };
        let renamed = option(model, variant, field, "rename");
        taken.push(renamed.map_or_else(|| spell(own), str::to_owned));
        let options = model.serde.iter();
        let declared =
            options.filter(|it| it.key == "alias" && it.variant == *variant && it.field == *field);
        taken.extend(declared.map(|it| it.value.clone()));
    }
    let of_item = |item: &Named<'_>| {
        let declares = |key: &&str| option(model, item.variant, item.field, key).is_some();
        if NAMELESS.iter().any(declares) {
            return Vec::new();
        }
        let former = item.earlier.iter().map(|name| spell(&name.value()));
        former.filter(|name| !taken.contains(name)).collect()
    };
    items.iter().map(of_item).collect()
}

/// Applies a `rename_all` rule to a field's name, which serde takes to be in snake case.
fn field_name(name: &str, rule: &str) -> String {
    let pascal_case = || -> String {
        let words = name.split('_');
        words
            .map(|word| with_first(word, char::to_ascii_uppercase))
            .collect()
    };
    match rule {
        "UPPERCASE" | "SCREAMING_SNAKE_CASE" => name.to_ascii_uppercase(),
        "PascalCase" => pascal_case(),
        "camelCase" => with_first(&pascal_case(), char::to_ascii_lowercase),
        "kebab-case" => name.replace('_', "-"),
        "SCREAMING-KEBAB-CASE" => name.to_ascii_uppercase().replace('_', "-"),
        _ => name.to_owned(),
    }
}

/// Applies a `rename_all` rule to a variant's name, which serde takes to be in Pascal case.
fn variant_name(name: &str, rule: &str) -> String {
    match rule {
        "lowercase" => name.to_ascii_lowercase(),
        "UPPERCASE" => name.to_ascii_uppercase(),
        "camelCase" => with_first(name, char::to_ascii_lowercase),
        "snake_case" | "SCREAMING_SNAKE_CASE" | "kebab-case" | "SCREAMING-KEBAB-CASE" => {
            field_name(&snake_case(name), rule)
        }
        _ => name.to_owned(),
    }
}

fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    for (index, letter) in name.char_indices() {
        if index > 0 && letter.is_uppercase() {
            snake.push('_');
        }
        snake.push(letter.to_ascii_lowercase());
    }
    snake
}

fn with_first(word: &str, change: fn(&char) -> char) -> String {
    let mut letters = word.chars();
    let first = letters.next().as_ref().map(change);
    first.into_iter().chain(letters).collect()
}

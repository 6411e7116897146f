//! Decides which messages serde converts, and finds the declarations that have no effect otherwise.

use super::Direction;
use super::shape::{Shape, Shapes};
use crate::wire::schema::Outline;
use crate::wire::serde_info::SerdeOption;
use crate::wire::{SerdeCode, WireType};

/// The key of `#[message(serde = false)]`.
const OPT_OUT: &str = "akt.ignore";

/// The value of a derive's option if the macro has only seen an attribute, which either derive accepts.
const PRESUMED: &str = "presumed";

/// The options that change neither the JSON nor which values are accepted.
const INERT: [&str; 4] = ["borrow", "bound", "crate", "expecting"];
const ONLY_FOR_INPUT: [&str; 10] = [
    "alias",
    "default",
    "deny_unknown_fields",
    "deserialize_with",
    "field_identifier",
    "from",
    "other",
    "skip_deserializing",
    "try_from",
    "variant_identifier",
];
const ONLY_FOR_OUTPUT: [&str; 5] = [
    "getter",
    "into",
    "serialize_with",
    "skip_serializing",
    "skip_serializing_if",
];

/// What a message declares about serde.
#[derive(Debug)]
pub(super) struct MessageSerde {
    ty: WireType,
    code: SerdeCode,
    options: Vec<SerdeOption>,
    has_opted_out: bool,
}

impl MessageSerde {
    pub(super) fn new(ty: WireType, outline: &Outline) -> Self {
        let options = outline.serde.options.clone();
        Self {
            ty,
            code: outline.serde.code,
            has_opted_out: options.iter().any(|option| option.key == OPT_OUT),
            options,
        }
    }

    /// Returns an attribute that has no effect if akt has not found the impl for this direction.
    fn ignored_option(&self, direction: Direction) -> Option<String> {
        if self.has_opted_out {
            return None;
        }
        let option = self.options.iter().find(|it| has_effect(it, direction))?;
        Some(format!(
            "`{}` has {}",
            self.code.rust_name,
            describe(option)
        ))
    }

    /// Returns `true` if this is a generic message whose impl akt finds only if it knows the type arguments.
    fn is_generic_derive(&self, direction: Direction) -> bool {
        let is_found = self.code.read.is_some() || self.code.write.is_some();
        // A presumed derive may not exist if the other one does.
        let is_doubtful = is_found
            && self
                .options
                .iter()
                .any(|it| it.key.starts_with("akt.") && it.value == PRESUMED);
        self.code.rust_name.ends_with('>')
            && is_derived(&self.options, direction)
            && !is_doubtful
            && !self.options.iter().any(|it| it.key == "remote")
    }

    /// Returns a field or variant that serde would skip in this direction.
    pub(super) fn skipped_item(&self, direction: Direction) -> Option<String> {
        let one_way = direction.choose("skip_deserializing", "skip_serializing");
        let mut options = self.options.iter();
        let option = options.find(|it| it.key == "skip" || it.key == one_way)?;
        Some(format!(
            "`{}` has {}",
            self.code.rust_name,
            describe(option)
        ))
    }
}

/// Returns `true` if the macro has seen that the impl for this direction is derived.
pub(super) fn is_derived(options: &[SerdeOption], direction: Direction) -> bool {
    let key = direction.choose("akt.derive.deserialize", "akt.derive.serialize");
    options.iter().any(|option| option.key == key)
}

fn has_impl(code: SerdeCode, direction: Direction) -> bool {
    match direction {
        Direction::Input => code.read.is_some(),
        Direction::Output => code.write.is_some(),
    }
}

impl Shapes {
    /// Supplies the impls of a generic message.
    pub(crate) fn add_serde_code(&mut self, code: SerdeCode) {
        if code.read.is_some() || code.write.is_some() {
            self.generic_code.insert(code.rust_name, code);
        }
    }

    pub(super) fn message_serde(&self, shape: &Shape) -> Option<&MessageSerde> {
        match shape {
            Shape::Message(index) => self.message(*index).serde.as_ref(),
            _ => None,
        }
    }

    fn known_code(&self, serde: &MessageSerde) -> SerdeCode {
        let generic = self.generic_code.get(serde.code.rust_name);
        generic.copied().unwrap_or(serde.code)
    }

    /// Returns the impls that convert this shape itself.
    pub(super) fn serde_code(&self, shape: &Shape) -> SerdeCode {
        // Operators must see what is stored.
        match self.message_serde(shape) {
            Some(serde) if self.form == super::Form::Http && !serde.has_opted_out => {
                self.known_code(serde)
            }
            _ => SerdeCode::default(),
        }
    }

    /// Returns the type of this shape itself, if serde converts it in this direction.
    pub(crate) fn serde_type(&self, shape: &Shape, direction: Direction) -> Option<WireType> {
        let serde = self.message_serde(shape)?;
        has_impl(self.serde_code(shape), direction).then_some(serde.ty)
    }

    /// Returns `true` if serde converts the shape, or the content of its newtypes.
    pub(crate) fn follows_serde(&self, shape: &Shape, direction: Direction) -> bool {
        let resolved = self.resolve_for(shape, direction);
        self.serde_type(resolved, direction).is_some()
    }

    /// Returns `true` if serde converts a message, or a value with the JSON codec, at any depth of `roots`.
    pub(crate) fn runs_serde(&self, roots: Vec<&Shape>, direction: Direction) -> bool {
        let mut is_found = false;
        self.walk(roots, &mut |shape| {
            is_found |= matches!(shape, Shape::Json) || self.serde_type(shape, direction).is_some();
            !is_found
        });
        is_found
    }

    /// Fails if `roots` contain a generic message that would have akt's JSON, only because akt has not found
    /// its derived impl.
    pub(crate) fn check_generic_impls(
        &self,
        roots: Vec<&Shape>,
        direction: Direction,
    ) -> Result<(), String> {
        let mut found = None;
        self.walk(roots, &mut |shape| {
            if found.is_some() || self.serde_type(shape, direction).is_some() {
                return false;
            }
            if let Some(serde) = self.message_serde(shape)
                && !serde.has_opted_out
                && serde.is_generic_derive(direction)
                && !self.has_part_without_serde(shape, direction)
            {
                found = Some(serde.code.rust_name);
            }
            true
        });
        let Some(name) = found else { return Ok(()) };
        Err(format!(
            "akt cannot find the `{}` impl of `{name}`; give the type's parameters the bound `{}`, or write \
             `#[message(serde = false)]` to use akt's JSON",
            direction.choose("Deserialize", "Serialize"),
            direction.choose("DeserializeOwned", "Serialize"),
        ))
    }

    /// Returns `true` if serde cannot convert the shape, so that akt's JSON is its only form.
    fn has_part_without_serde(&self, shape: &Shape, direction: Direction) -> bool {
        let mut is_found = false;
        self.walk(vec![shape], &mut |part| {
            let Some(serde) = self.message_serde(part) else {
                is_found |= matches!(part, Shape::Bytes | Shape::Opaque);
                return true;
            };
            let is_converted = has_impl(self.known_code(serde), direction);
            is_found |= !is_converted && !serde.is_generic_derive(direction);
            !is_converted
        });
        is_found
    }

    /// Fails if `roots` contain a message whose serde attributes would have no effect, although nobody chose that.
    pub(crate) fn check_ignored_options(
        &self,
        roots: Vec<&Shape>,
        direction: Direction,
    ) -> Result<(), String> {
        let mut found = None;
        self.walk(roots, &mut |shape| {
            if found.is_some() || self.serde_type(shape, direction).is_some() {
                return false;
            }
            let serde = self.message_serde(shape);
            found = serde.and_then(|serde| serde.ignored_option(direction));
            true
        });
        let Some(option) = found else { return Ok(()) };
        Err(format!(
            "{option}, which HTTP {} would ignore; implement `{}` for the type and its type arguments, or write \
             `#[message(serde = false)]` to use akt's JSON",
            direction.choose("requests", "responses"),
            direction.choose("Deserialize", "Serialize"),
        ))
    }
}

fn has_effect(option: &SerdeOption, direction: Direction) -> bool {
    let (key, side) = option.key.split_once('.').unwrap_or((option.key, ""));
    let of_other_direction: &[&str] = match direction {
        Direction::Input => &ONLY_FOR_OUTPUT,
        Direction::Output => &ONLY_FOR_INPUT,
    };
    key != "akt"
        && !INERT.contains(&key)
        && !of_other_direction.contains(&key)
        && side != direction.choose("serialize", "deserialize")
}

fn describe(option: &SerdeOption) -> String {
    let key = option.key.split('.').next().unwrap_or_default();
    match (option.variant, option.field) {
        ("", "") => format!("`{key}`"),
        (item, "") | ("", item) => format!("`{key}` on `{item}`"),
        (variant, field) => format!("`{key}` on `{variant}.{field}`"),
    }
}

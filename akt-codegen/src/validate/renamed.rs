//! Detects conflicts between `#[rename_from]` names and other names.

use syn::LitStr;

use crate::diagnostic::{Code, Diagnostics};

/// Checks sibling fields, variants or arguments, given as their current and former names.
pub(crate) fn names_are_unique(parts: &[(String, &[LitStr])], diagnostics: &mut Diagnostics) {
    for (index, (name, earlier)) in parts.iter().enumerate() {
        for earlier in *earlier {
            let value = earlier.value();
            let is_taken = parts.iter().enumerate().any(|(other, (present, before))| {
                let was = before.iter().any(|before| before.value() == value);
                other != index && (*present == value || was)
            });
            if is_taken {
                diagnostics.report(
                    &Code::NAME_AGAIN,
                    earlier,
                    format!("previous name `{value}` of `{name}` is already in use"),
                    "give the other field, variant or argument a name that has not been used",
                );
            }
        }
    }
}

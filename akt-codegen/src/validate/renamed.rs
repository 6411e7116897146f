//! What was renamed is known by its earlier names as well, so nothing else may have them.

use syn::LitStr;

use crate::diagnostic::{Code, Diagnostics};

/// Compares the parts of one thing, or its variants: the present name of each, and its earlier ones.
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
                    format!("`{name}` was called `{value}` before, as another one is or was"),
                    "give the other one a name that nothing had before",
                );
            }
        }
    }
}

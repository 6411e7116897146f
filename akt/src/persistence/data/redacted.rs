//! Carries the redacted fields of a state over to its edited copy.

use serde_json::Value;

use super::DataError;
use crate::wire::json::{Converter, HIDDEN};

pub(super) fn has_placeholder(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().any(has_placeholder),
        Value::Object(fields) => fields.values().any(has_placeholder),
        value => value == HIDDEN,
    }
}

/// Returns `edited` with the values of its placeholders in `current`, which is encoded.
pub(super) fn restore(
    typed: &Converter,
    edited: &Value,
    current: &[u8],
) -> Result<Value, DataError> {
    let restore_by = |converter: &Converter| {
        let shown = converter.render_redacted(current)?;
        let full = converter.render(current)?;
        let mut restored = edited.clone();
        restore_part(&mut restored, &shown, &full)?;
        Some(restored)
    };
    // A request does not say in which form the state was shown.
    let restored = restore_by(&typed.untyped()).or_else(|| restore_by(typed));
    restored.ok_or_else(|| {
        DataError::Invalid(format!(
            "invalid state: a {HIDDEN:?} has no current value at its place, or is in an element of \
             a list that was changed or is not unique; give the value instead"
        ))
    })
}

/// `shown` and `full` have the same shape, up to the placeholders.
fn restore_part(edited: &mut Value, shown: &Value, full: &Value) -> Option<()> {
    if !has_placeholder(edited) {
        return Some(());
    }
    if edited == shown {
        edited.clone_from(full);
        return Some(());
    }
    match edited {
        Value::Object(fields) => fields
            .iter_mut()
            .filter(|(_, field)| has_placeholder(field))
            .try_for_each(|(name, field)| restore_part(field, shown.get(name)?, full.get(name)?)),
        // Elements may have moved, so their positions would give one the secret of another.
        Value::Array(items) => {
            let candidates = shown.as_array()?.iter().zip(full.as_array()?);
            for item in items.iter_mut().filter(|item| has_placeholder(item)) {
                let mut equal = candidates.clone().filter(|(shown, _)| *shown == item);
                let (_, full) = equal.next().filter(|_| equal.next().is_none())?;
                item.clone_from(full);
            }
            Some(())
        }
        _ => None,
    }
}

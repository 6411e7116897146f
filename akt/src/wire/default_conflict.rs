//! What the macros record about a field that has two different defaults. It is not part of a fingerprint.

#![cfg_attr(
    not(all(feature = "cluster", feature = "persistence")),
    allow(dead_code)
)]

/// A field whose default for stored values is probably not the value that it gets elsewhere.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DefaultConflict {
    /// Empty in a struct.
    pub(crate) variant: &'static str,
    pub(crate) field: &'static str,
    pub(crate) cause: ConflictCause,
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum ConflictCause {
    /// serde uses this expression, and akt the default of the field's type.
    Serde(&'static str),
    /// akt uses this expression, and `#[derive(Default)]` the default of the field's type.
    Underived(&'static str),
}

/// Defines the methods that generated code calls, on a type with a method `add_conflict`.
macro_rules! conflict_annotations {
    () => {
        /// Records that serde has a default for a field which akt does not use.
        #[doc(hidden)]
        pub fn annotate_serde_default(
            &mut self,
            variant: &'static str,
            field: &'static str,
            value: &'static str,
        ) {
            let cause = $crate::wire::ConflictCause::Serde(value);
            self.add_conflict($crate::wire::DefaultConflict {
                variant,
                field,
                cause,
            });
        }

        /// Records that a field has a `#[default(…)]` which the derived `Default` does not use.
        #[doc(hidden)]
        pub fn annotate_underived_default(&mut self, field: &'static str, value: &'static str) {
            let cause = $crate::wire::ConflictCause::Underived(value);
            self.add_conflict($crate::wire::DefaultConflict {
                variant: "",
                field,
                cause,
            });
        }
    };
}
pub(crate) use conflict_annotations;

//! What the macros record about a field that has two different defaults. It is not part of a fingerprint.

/// A field whose default for stored values is probably not the value that it gets elsewhere.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DefaultConflict {
    /// Empty in a struct.
    pub(crate) variant: &'static str,
    pub(crate) field: &'static str,
    /// The expression that serde uses, whereas akt uses the default of the field's type.
    pub(crate) value: &'static str,
}

/// Defines the method that generated code calls, on a type with a method `add_conflict`.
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
            self.add_conflict($crate::wire::DefaultConflict {
                variant,
                field,
                value,
            });
        }
    };
}
pub(crate) use conflict_annotations;

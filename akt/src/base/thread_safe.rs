//! States that a struct is `Send` and `Sync`, so that the compiler does not derive it again and again.
//!
//! Each future that is spawned or boxed must be `Send`. The compiler proves that by visiting every type
//! that the future can reach, and does not cache the result for a type that reaches a lifetime, such as
//! that of a `&'static str` or of a trait object. A future that holds a system reaches thousands of types.
//! The search ends at an explicit impl, so the structs through which most types are reached have one. That
//! shortens the builds of akt's users too.
//!
//! # Soundness
//!
//! The macro applies the compiler's own rule once: a struct is `Send` and `Sync` if all of its fields are.
//! Its pattern has no `..`, so it does not compile if a field is missing from the list.

/// Compiles only for a value that is `Send` and `Sync`.
pub(crate) fn require_thread_safe<T: Send + Sync>(_: &T) {}

/// Implements `Send` and `Sync` for a struct without generic parameters, and checks each field for both.
macro_rules! thread_safe {
    ($name:ident { $($(#[$condition:meta])* $field:ident),+ $(,)? }) => {
        #[allow(unsafe_code, reason = "the impls are checked field by field")]
        const _: () = {
            const _: fn(&$name) = |$name { $($(#[$condition])* $field),+ }| {
                $($(#[$condition])* $crate::base::thread_safe::require_thread_safe($field);)+
            };
            // SAFETY: the function above compiles only if every field is `Send`.
            unsafe impl Send for $name {}
            // SAFETY: the function above compiles only if every field is `Sync`.
            unsafe impl Sync for $name {}
        };
    };
}

pub(crate) use thread_safe;

//! States once that a widely shared struct is `Send` and `Sync`, which shortens builds.
//!
//! The compiler proves an auto trait by visiting every type that a value can reach. It repeats that for each
//! future that holds the value, in akt and in its users' crates, because it does not reuse a result that
//! involves a lifetime, even `'static`. The state of a system or a node reaches thousands of types. An explicit
//! implementation ends the search.
//!
//! # Soundness
//!
//! The macro declares a second struct with the same fields, and fails to compile unless the compiler finds
//! that one to be `Send` and `Sync`. It therefore implements only what the compiler would have derived. Structs
//! that reach each other assume each other's implementations, as the compiler does for recursive types.

/// Declares a struct that has named fields and no generic parameters, and implements `Send` and `Sync` for it.
macro_rules! thread_safe {
    ($(#[$attribute:meta])* $visibility:vis struct $name:ident { $($fields:tt)* }) => {
        $(#[$attribute])*
        $visibility struct $name { $($fields)* }

        #[allow(unsafe_code)]
        const _: () = {
            #[allow(dead_code, reason = "only its auto traits are used")]
            struct SameFields { $($fields)* }

            $crate::base::thread_safe::require::<SameFields>();

            // SAFETY: every field is `Send`, or the call above would not compile.
            unsafe impl Send for $name {}

            // SAFETY: every field is `Sync`, or the call above would not compile.
            unsafe impl Sync for $name {}
        };
    };
}

pub(crate) use thread_safe;

/// Compiles only if `T` is `Send` and `Sync`.
pub(crate) const fn require<T: Send + Sync>() {}

//! The list of macro [`errors`], and pointers to the manual.
//!
//! The manual is in the `docs` directory of the repository, starting at `docs/README.md`.

/// For an introduction, see `docs/getting-started.md` in the repository.
///
/// The [`actor`](macro@crate::actor), [`handlers`](macro@crate::handlers),
/// [`message`](macro@crate::message) and [`protocol`](macro@crate::protocol) attributes document
/// their options, with examples.
pub mod tour {}

#[cfg_attr(
    any(not(doctest), feature = "http"),
    doc = include_str!("../docs/errors.md")
)]
pub mod errors {}

/// For delivery, ordering and failure guarantees, see `docs/guarantees.md` in the repository.
///
/// Defaults and limits are listed in `docs/limits.md`.
pub mod guarantees {}

/// For a map of GoAkt's concepts to akt, see `docs/coming-from-goakt.md` in the repository.
pub mod coming_from_goakt {}

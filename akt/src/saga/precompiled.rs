//! Compiles the generic code that all kinds of saga share, so that users' crates do not.
//!
//! An unoptimized build reuses the instances of generic functions that its dependencies contain. Most of
//! what a saga's host needs, such as the codecs of its journal and its replies, does not depend on the
//! kind, but is generic all the same. Naming one kind here puts those instances in akt. It never runs.

use akt_macros::message;

use super::{Saga, SagaCtx};
use crate::grain::GrainsBuilder;

#[message(name = "akt.saga.Empty")]
struct Empty;

#[diagnostic::do_not_recommend]
impl Saga for Empty {
    const NAME: &'static str = "akt.saga.Empty";
    type Output = ();
    type Error = String;

    async fn run(self, _: &mut SagaCtx) -> Result<(), String> {
        Ok(())
    }
}

/// rustc compiles a static even if it is unused, and the linker then discards it.
static _REGISTER: fn(GrainsBuilder) -> GrainsBuilder = GrainsBuilder::register_saga::<Empty>;

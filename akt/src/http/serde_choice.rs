//! Whether an API follows the serde impls of its types, and the warnings if it does not.

use std::collections::BTreeSet;

use parking_lot::Mutex;

use super::Api;
use crate::base::defaults::Switches;
use crate::system::ActorSystem;
use crate::wire::WireType;
use crate::wire::json::{Direction, Shape, Shapes};

tokio::task_local! {
    /// The choice for the current request. A response is created without access to its API.
    static SERDE_BY_DEFAULT: Option<bool>;
}

impl Api {
    /// Sets whether a `#[message]` type that implements serde's `Serialize` or `Deserialize` is converted by
    /// that impl, instead of having akt's own JSON form. This is the default under
    /// [`Defaults::V2`](crate::Defaults::V2).
    ///
    /// A type overrides it with `#[message(serde)]` or `#[message(serde = false)]`. Unless one of these
    /// settings says `false`, the API warns of each serde attribute that has no effect.
    ///
    /// ```no_run
    /// # fn routes(system: &akt::system::ActorSystem) -> axum::Router {
    /// // Existing clients expect the JSON that this API had under `Defaults::V1`.
    /// akt::http::Api::new(system).follow_serde(false).public()
    /// # }
    /// ```
    pub fn follow_serde(mut self, follows: bool) -> Self {
        self.shapes.serde_by_default = Some(follows);
        self
    }

    pub(super) fn warn_of_ignored_serde(&self) {
        let mut inputs = Vec::new();
        let mut outputs = Vec::new();
        for kind in self.kinds.values() {
            for operation in kind.operations.values() {
                inputs.extend(operation.input.shapes());
                outputs.push(operation.output.shape());
                outputs.extend(&operation.error);
            }
            outputs.extend(kind.broadcasts.values().map(|broadcast| &broadcast.item));
        }
        warn_of_ignored(&self.shapes, inputs, Direction::Input);
        warn_of_ignored(&self.shapes, outputs, Direction::Output);
    }
}

/// Returns what the system's defaults select. Under V1, nobody has chosen.
pub(super) fn of_defaults(system: &ActorSystem) -> Option<bool> {
    system.switches().follows_serde.then_some(true)
}

/// Applies a choice to the [`Json`](super::Json) values of a hand-written route.
pub(super) fn scope<F: Future>(choice: Option<bool>, route: F) -> impl Future<Output = F::Output> {
    SERDE_BY_DEFAULT.scope(choice, route)
}

/// The shape of a value in a hand-written route.
pub(super) struct RouteShape {
    pub(super) shapes: Shapes,
    pub(super) root: Shape,
}

impl RouteShape {
    /// Fails with the name of a part that has no JSON form.
    pub(super) fn of(ty: WireType, direction: Direction) -> Result<Self, &'static str> {
        /// An API does not know the types of its hand-written routes at startup, so each is reviewed when it is
        /// first used. This has a few entries for each type in the program.
        static REVIEWED: Mutex<BTreeSet<(&str, Direction, Option<bool>)>> =
            Mutex::new(BTreeSet::new());

        let mut shapes = Shapes::default();
        // Another server, or a spawned task, must not serve a field that the program's defaults hide.
        let of_process = |_| Switches::any_system_follows_serde().then_some(true);
        let of_request = SERDE_BY_DEFAULT.try_with(|choice| *choice);
        shapes.serde_by_default = of_request.unwrap_or_else(of_process);
        let root = shapes.add(ty)?;
        let is_first_use =
            REVIEWED
                .lock()
                .insert((ty.rust_name, direction, shapes.serde_by_default));
        if is_first_use {
            warn_of_ignored(&shapes, vec![&root], direction);
        }
        Ok(Self { shapes, root })
    }
}

fn warn_of_ignored(shapes: &Shapes, roots: Vec<&Shape>, direction: Direction) {
    let (place, needed) = match direction {
        Direction::Input => ("requests", "Deserialize"),
        Direction::Output => ("responses", "Serialize"),
    };
    if direction == Direction::Input {
        for item in shapes.unaliased_renames(roots.clone()) {
            tracing::warn!(
                item,
                "serde does not read `#[rename_from]`, so an HTTP request that uses the former name is \
                 refused, or silently gets a default; add `#[serde(alias = \"…\")]` with the former JSON name"
            );
        }
    }
    for ignored in shapes.ignored_serde(roots, direction) {
        let fix = if ignored.lacks_impl {
            format!(
                "implement `{needed}` for it; if it is generic, write it out in the handler's \
                 signature, or give its parameters serde bounds"
            )
        } else {
            "select `Defaults::V2` or write `#[message(serde)]`".to_owned()
        };
        tracing::warn!(
            r#type = ignored.rust_name,
            ignored = ignored.declarations.join(", "),
            "HTTP {place} ignore what this type declares for serde; {fix}. \
             To keep akt's JSON, write `#[message(serde = false)]`"
        );
    }
}

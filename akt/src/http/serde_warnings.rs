//! Refuses the types whose skipped fields a route would carry or whose serde impls it would miss, and warns of
//! serde declarations for a direction in which a type has no impl.

use std::collections::BTreeSet;

use parking_lot::Mutex;

use super::Api;
use super::problem::Problem;
use super::response::not_plain_data;
use crate::wire::WireType;
use crate::wire::json::{Direction, Shape, Shapes};

impl Api {
    #[allow(clippy::panic, reason = "a programming error, found at startup")]
    pub(super) fn review_serde(&self) {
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
        for (roots, direction) in [(inputs, Direction::Input), (outputs, Direction::Output)] {
            if let Err(reason) = check_serde(&self.shapes, &roots, direction) {
                panic!("{reason}");
            }
            warn_of_ignored(&self.shapes, roots, direction);
        }
    }
}

/// The shape of a value in a hand-written route.
pub(super) struct RouteShape {
    pub(super) shapes: Shapes,
    pub(super) root: Shape,
}

impl RouteShape {
    /// Fails if a part has no JSON form, or if that form would wrongly differ from serde's.
    pub(super) fn of(ty: WireType, direction: Direction) -> Result<Self, Problem> {
        /// An API does not know the types of its hand-written routes at startup, so each is reviewed when it is
        /// first used. This has a few entries for each type in the program.
        static REVIEWED: Mutex<BTreeSet<(&str, Direction)>> = Mutex::new(BTreeSet::new());

        let mut shapes = Shapes::default();
        let root = shapes.add(ty).map_err(not_plain_data)?;
        let checked = check_serde(&shapes, &[&root], direction);
        checked.map_err(Problem::internal)?;

        let is_first_use = REVIEWED.lock().insert((ty.rust_name, direction));
        if is_first_use {
            warn_of_ignored(&shapes, vec![&root], direction);
        }
        Ok(Self { shapes, root })
    }
}

fn check_serde(shapes: &Shapes, roots: &[&Shape], direction: Direction) -> Result<(), String> {
    shapes.check_skipped_items(roots.to_vec(), direction)?;
    shapes.check_generic_impls(roots.to_vec(), direction)
}

fn warn_of_ignored(shapes: &Shapes, roots: Vec<&Shape>, direction: Direction) {
    let (place, needed) = match direction {
        Direction::Input => ("requests", "Deserialize"),
        Direction::Output => ("responses", "Serialize"),
    };
    for ignored in shapes.ignored_serde(roots, direction) {
        tracing::warn!(
            r#type = ignored.rust_name,
            ignored = ignored.declarations.join(", "),
            "HTTP {place} ignore what this type declares for serde; implement `{needed}` for it and its \
             type arguments. To keep akt's JSON, write `#[message(serde = false)]`"
        );
    }
}

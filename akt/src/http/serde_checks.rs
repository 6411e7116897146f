//! Refuses the types whose serde impls or attributes a route would ignore.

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
        let mut shapes = Shapes::default();
        let root = shapes.add(ty).map_err(not_plain_data)?;
        let checked = check_serde(&shapes, &[&root], direction);
        checked.map_err(Problem::internal)?;
        Ok(Self { shapes, root })
    }
}

fn check_serde(shapes: &Shapes, roots: &[&Shape], direction: Direction) -> Result<(), String> {
    shapes.check_skipped_items(roots.to_vec(), direction)?;
    shapes.check_generic_impls(roots.to_vec(), direction)?;
    shapes.check_ignored_options(roots.to_vec(), direction)
}

//! Projections that copy the shops' events to one grain.

use std::collections::BTreeMap;

use akt::prelude::*;
use akt::projection::{Feed, Projection};

use super::{BAD_NEIGHBOR, Entry, Shop};
use crate::plan::Feature;
use crate::world::{World, pass};

#[grain(key = u64, name = "market.Report", durable)]
#[derive(Default)]
pub struct Report {
    by_projection: BTreeMap<String, Vec<Entry>>,
}

#[handlers]
impl Report {
    #[handler]
    pub fn add(&mut self, projection: String, entry: Entry) {
        self.by_projection
            .entry(projection)
            .or_default()
            .push(entry);
    }

    #[handler]
    pub fn clear(&mut self, projection: String) {
        self.by_projection.remove(&projection);
    }

    #[handler]
    pub fn entries(&self, projection: String) -> Vec<Entry> {
        self.by_projection
            .get(&projection)
            .cloned()
            .unwrap_or_default()
    }
}

pub fn projection_names(world: &World) -> &'static [&'static str] {
    if !world.uses(Feature::Projections) {
        &[]
    } else if world.uses(Feature::SecondProjection) {
        &["sales", "taxes"]
    } else {
        &["sales"]
    }
}

pub fn projection(name: &'static str) -> Projection<u64, Entry> {
    let projection = Projection::new(
        name,
        Feed::events::<Shop>(),
        move |event, system| async move {
            if event.key == BAD_NEIGHBOR {
                let world = World::of(&system);
                let until = world.facts().neighbor_until;
                pass(until.saturating_sub(world.now())).await;
                return Ok(());
            }
            let report = system.grain::<Report>(0);
            let add = report.add(name.to_owned(), event.value);
            Ok(add.idempotency_key(event.idempotency_key()).await?)
        },
    );
    projection.setup(move |system| async move {
        Ok(system.grain::<Report>(0).clear(name.to_owned()).await?)
    })
}

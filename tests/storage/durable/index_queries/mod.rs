//! Querying, building and dropping indexes.

mod builds;
mod changes;
mod cluster;
mod postgres;
mod reads;
mod uniqueness;
mod values;

use akt::grain::GrainSpec;
use akt::grain::index::IndexError;

use crate::durable::fixtures::*;

/// The release of [`Room`] that has no indexes.
#[grain(key = u64, name = "Room", durable)]
#[derive(Default)]
struct OldRoom {
    slug: Option<String>,
}

#[handlers]
impl OldRoom {
    #[handler]
    pub fn set_slug(&mut self, slug: String) {
        self.slug = Some(slug);
    }
}

#[grain(key = u64, name = "Room", durable)]
#[derive(Default)]
struct Room {
    #[index(unique)]
    slug: Option<String>,
}

#[handlers]
impl Room {
    #[handler]
    pub fn set_slug(&mut self, slug: String) {
        self.slug = Some(slug);
    }

    #[handler]
    pub fn clear_slug(&mut self) {
        self.slug = None;
    }

    #[handler]
    pub async fn find(&self, slug: String, ctx: &mut Ctx<Self>) -> Option<u64> {
        let rooms = ctx.index(Self::by_slug());
        rooms.get(&slug).await.unwrap()
    }
}

#[grain(key = u64, name = "Player", durable)]
#[derive(Default)]
struct Player {
    #[index]
    team: u64,
    score: u64,
}

#[handlers]
impl Player {
    #[handler]
    pub fn enroll(&mut self, team: u64, score: u64) {
        self.team = team;
        self.score = score;
    }

    #[index]
    fn rank(&self) -> (u64, u64) {
        (self.team, self.score)
    }

    #[on(call)]
    fn check(&self, call: &akt::actor::CallInfo) -> bool {
        call.caller().is_internal()
    }
}

async fn deploy<G: GrainSpec>(store: &MemoryStore) -> Node {
    builder(store.clone()).grain::<G>().start().await.unwrap()
}

async fn find(node: &Node, slug: &str) -> Result<Option<u64>, IndexError> {
    node.index(Room::by_slug()).get(slug).await
}

const INCOMPLETE: Result<Option<u64>, IndexError> = Err(IndexError::Incomplete {
    kind: "Room",
    index: "slug",
});

//! Merges the periodic reads whose number grows with the projections: those of heads, and those of
//! offsets. The other reads are skipped, because each needs another index or only one shard.

use akt::persistence::StoreError;
use akt::persistence::store::{PollRead, PollResult};
use mongodb::bson::doc;

use crate::backend::Backend;

impl Backend {
    pub(crate) async fn poll(&self, reads: &[PollRead]) -> Result<Vec<PollResult>, StoreError> {
        let mut kinds = Vec::new();
        let mut names = Vec::new();
        for read in reads {
            match read {
                PollRead::Heads(kind) => kinds.push(kind.as_str()),
                PollRead::Projection(name) => names.push(name.as_str()),
                _ => {}
            }
        }

        let heads = self.heads_of(&kinds).await?;
        let projections = if names.is_empty() {
            Vec::new()
        } else {
            self.find_projections(doc! { "_id": { "$in": names } })
                .await?
        };

        let result = |read: &PollRead| match read {
            PollRead::Heads(kind) => heads
                .get(kind.as_str())
                .map_or(PollResult::Skipped, |heads| {
                    PollResult::Heads(Box::new(*heads))
                }),
            PollRead::Projection(name) => {
                let found = projections.iter().find(|stored| stored.name == *name);
                PollResult::Projection(found.cloned().map(Box::new))
            }
            _ => PollResult::Skipped,
        };
        Ok(reads.iter().map(result).collect())
    }
}

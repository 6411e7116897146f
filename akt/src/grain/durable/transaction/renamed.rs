//! Refuses a transaction whose key another of its grains stored before a [rename](renamed_keys).

use tokio::sync::OnceCell;

use super::proto::GrainCall;
use crate::actor::{AskFault, StoreError};
use crate::persistence::entity::transaction::Part;
use crate::persistence::journal::Journal;
use crate::persistence::keys::renamed_keys;
use crate::persistence::store::EntityId;
use crate::system::ActorSystem;
use crate::wire::KindId;

pub(super) fn fault() -> AskFault {
    AskFault::reply_not_sent(
        "this idempotency key was handled before a kind was renamed; read the grains for the outcome",
    )
}

/// The kinds that may hold such keys. They are read once, because no node runs during a rename.
#[derive(Default)]
pub(super) struct FormerHolders(OnceCell<Vec<String>>);

impl FormerHolders {
    pub(super) async fn check(
        &self,
        system: &ActorSystem,
        part: &Part,
        others: &[GrainCall],
    ) -> Result<(), AskFault> {
        if !part.has_key() {
            return Ok(());
        }
        // The order within a kind is the same under any name.
        let own = KindId::of(&part.entity().kind);
        if others.iter().all(|call| call.kind == own) {
            return Ok(());
        }
        let unwritten = |error: StoreError| AskFault::Store(error.unwritten());
        let journal = Journal::of(system);
        let kinds = self.0.get_or_try_init(|| renamed_keys::kinds(&journal));
        let mut holders = Vec::new();
        for kind in kinds.await.map_err(unwritten)? {
            let id = KindId::of(kind);
            let first = others.iter().find(|call| call.kind == id && id != own);
            holders.extend(first.map(|call| EntityId::new(kind.as_str(), call.key.clone())));
        }
        if holders.is_empty() {
            return Ok(());
        }
        for name in part.key_names() {
            let is_held = renamed_keys::is_held(&journal, holders.clone(), &name).await;
            if is_held.map_err(unwritten)? {
                return Err(fault());
            }
        }
        Ok(())
    }
}

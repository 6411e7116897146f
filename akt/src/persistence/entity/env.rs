//! An activation's identity, and its view of the node: the clock, the lease, the log and the metrics.

use std::sync::Arc;

use super::proto::Context;
use crate::actor::meter::Measure;
use crate::actor::step::methods::MethodTable;
use crate::actor::{ActorPath, AnyRef, AskFault, StoreError, StoreErrorKind};
use crate::base::limits::GRAIN_KEY_BYTES;
use crate::base::time;
use crate::persistence::DurableOptions;
use crate::persistence::index::build_request;
use crate::persistence::jobs::key_sweep;
use crate::persistence::journal::Journal;
use crate::persistence::journal::restore::Confirmed;
use crate::persistence::store::{EntityId, IndexId, Loaded, Write, unix_millis};
use crate::system::ActorSystem;
use crate::wire::MethodId;

pub(crate) struct Env {
    pub(crate) id: EntityId,
    pub(super) actor: AnyRef,
    pub(super) system: ActorSystem,
    pub(super) journal: Arc<Journal>,
    pub(super) options: &'static DurableOptions,
    pub(super) methods: &'static MethodTable,
    /// A handler that changes nothing needs no write. Only a write tells an actor that is not a grain that it is
    /// superseded, and only a write postpones a grain's expiry.
    pub(super) may_skip_write: bool,
    pub(super) has_indexes: bool,
    pub(super) is_grain: bool,
    /// The actor runs under a lease.
    pub(super) is_strict: bool,
}

impl Env {
    /// Returns `None` if the log already has enough recent lines about such failures.
    pub(super) fn line_for_failure(&self, topic: &'static str) -> Option<crate::system::Line> {
        let kind = self.actor.type_name();
        self.system
            .line_for_failure(topic, kind, self.path().as_str())
    }

    pub(super) fn new(
        actor: AnyRef,
        options: &'static DurableOptions,
        methods: &'static MethodTable,
    ) -> Result<Self, StoreError> {
        let invalid = |detail| StoreError::new(StoreErrorKind::Config, detail);
        let key = match actor.base().owner() {
            Some(owner) => owner.stored_key(),
            None => actor.path().as_str().into(),
        };
        // The path of an unnamed actor or ancestor differs on every run.
        if actor.base().owner().is_none() && (key.contains(&b'$') || key.len() > GRAIN_KEY_BYTES) {
            return Err(invalid(
                "spawn a durable actor and its ancestors with `.name(…)`, and keep its path within 1,024 bytes",
            ));
        }
        let system =
            ActorSystem::of_services(actor.services()).ok_or_else(|| invalid("no actor system"))?;
        let journal = Journal::of(&system);
        Ok(Self {
            id: EntityId::new(journal.share_kind(actor.type_name()), key),
            may_skip_write: actor.base().owner().is_some_and(|owner| !owner.expires()),
            has_indexes: options.indexes().next().is_some(),
            is_grain: actor.base().owner().is_some(),
            is_strict: cfg_select! {
                feature = "cluster" => actor.base().grant().is_some(),
                _ => false,
            },
            actor,
            journal,
            system,
            options,
            methods,
        })
    }

    pub(super) fn path(&self) -> ActorPath {
        self.actor.base().log_path()
    }

    pub(super) fn time(&self, measure: Measure, start: time::Instant) {
        self.system.time(measure, self.actor.type_name(), start);
    }

    /// For an actor that runs under a lease, returns whether it is still the only activation.
    pub(super) fn is_exclusive(&self) -> Option<bool> {
        #[cfg(feature = "cluster")]
        if let Some(grant) = self.actor.base().grant() {
            return Some(grant.lease.is_valid() && !self.actor.is_stopped());
        }
        None
    }

    /// Counts the occasions on which the store may have stopped matching the state.
    #[inline]
    pub(super) fn contests(&self) -> u32 {
        let contests = if self.is_strict {
            self.journal.sharing.contests()
        } else if self.is_grain {
            self.journal.sharing.general_contests()
        } else {
            0
        };
        contests.wrapping_add(self.journal.restore_detector.restores())
    }

    /// Returns `true` if another activation may have taken this one's place.
    pub(super) fn has_ended(&self) -> bool {
        self.actor.is_stopped() || self.actor.base().is_superseded()
    }

    /// Must precede the raising of a grain's epoch, which is what makes another node's state stale.
    pub(super) async fn until_free_to_take(&self) -> Result<(), StoreError> {
        match self.actor.base().owner() {
            Some(owner) if !self.is_strict => {
                let sharing = &self.journal.sharing;
                sharing.until_free_to_take(|| owner.must_delay_load()).await
            }
            _ => Ok(()),
        }
    }

    /// Raises the entity's epoch and reads its row, if it has one.
    pub(super) async fn load_row(&self) -> Result<Option<Loaded>, StoreError> {
        let loads = &self.journal.connect().await?.loads;
        loads.submit(self.id.clone(), self.id.clone(), 0).await
    }

    /// Returns the row that `write` expects.
    pub(super) fn row_of(&self, write: &Write) -> Confirmed {
        Confirmed {
            entity: self.id.clone(),
            epoch: write.epoch,
            sequence: write.sequence,
        }
    }

    #[inline]
    pub(super) fn lost_lease(&self) -> Option<AskFault> {
        #[cfg(feature = "cluster")]
        if self.is_strict
            && let Some(grant) = self.actor.base().grant()
            && !grant.lease.is_valid()
        {
            return Some(crate::actor::grant::lease_lost());
        }
        None
    }

    /// Adds the entity's name to an error.
    pub(super) fn named(&self, error: &StoreError) -> StoreError {
        error.with_detail(format!("{:?}: {}", self.path().as_str(), error.detail()))
    }

    pub(crate) fn now(&self) -> u64 {
        unix_millis(self.system.wall_time())
    }

    pub(super) fn context(&self) -> Context<'_> {
        Context {
            id: &self.id,
            expires_keys: key_sweep::max_age(self.options).is_some(),
            now: self.now(),
        }
    }

    pub(super) fn method_name(&self, method: MethodId) -> String {
        let handler = self.methods.find(method);
        handler.map_or_else(|| format!("{method:?}"), |handler| handler.name.to_owned())
    }

    /// Has the kind's unique indexes built, unless they are complete.
    pub(super) fn request_index_builds(&self) {
        for index in self.options.indexes().filter(|index| index.is_unique) {
            let id = IndexId::new(&*self.id.kind, index.stored_name());
            build_request(&self.system, id).notify_one();
        }
    }
}

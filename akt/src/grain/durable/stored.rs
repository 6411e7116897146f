//! Gives [`persistence::data`](crate::persistence::data) the types of a durable kind, and typed keys
//! to its callers.

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, future};

use super::upgrade::{self, Command, DroppedField};
use crate::actor::step::methods::MethodTable;
use crate::actor::{Durability, StoredSchema, StoredState};
use crate::grain::kind::{Registration, unbox};
use crate::grain::spec::{Shown, kind_of};
use crate::grain::{Grain, Grains};
use crate::persistence::data::{
    self, DataError, DataStream, Instance, KindTypes, KindUsage, Problem, StoredEntity, StoredKind,
    WaitingCall, paged,
};
use crate::persistence::store::Record;
use crate::persistence::{Durable, DurableOptions};
use crate::wire::{GrainKey, KeyBytes};

/// Holds the kind's registration if this node hosts it.
pub(in crate::grain) struct Types<G: Grain>(Option<Arc<Registration>>, PhantomData<fn() -> G>);

impl<G: Grain> Types<G> {
    /// Returns `None` unless the kind is durable.
    pub(in crate::grain) fn of_hosted(kind: &Arc<Registration>) -> Option<Arc<dyn KindTypes>> {
        // The constant keeps this code from being compiled for other kinds.
        if const { G::DURABILITY.is_some() } {
            Some(Arc::new(Self(Some(Arc::clone(kind)), PhantomData)))
        } else {
            None
        }
    }
}

fn durability<G: Grain>() -> Durability<G> {
    let Some(durability) = G::DURABILITY else {
        unreachable!("invariant: only a durable kind has stored types");
    };
    durability
}

struct Value<G>(G);

impl<G: Grain> Instance for Value<G> {
    fn fields(&mut self) -> &mut dyn StoredState {
        (durability::<G>().state)(&mut self.0)
    }
}

impl<G: Grain> KindTypes for Types<G> {
    fn name(&self) -> &'static str {
        kind_of::<G>().text
    }

    fn options(&self) -> &'static DurableOptions {
        let options = durability::<G>().options.downcast_ref();
        options.unwrap_or(&DurableOptions::DEFAULT)
    }

    fn methods(&self) -> MethodTable {
        MethodTable::of::<G::Protocol>()
    }

    fn schema(&self) -> StoredSchema {
        let mut schema = StoredSchema::default();
        (durability::<G>().describe)(&mut schema);
        schema
    }

    fn expiry(&self) -> data::Expiry {
        self.0.as_ref().map(|kind| kind.expiry).unwrap_or_default()
    }

    fn is_hosted(&self) -> bool {
        self.0.is_some()
    }

    fn create(&self, key: &[u8]) -> Result<Box<dyn Instance>, DataError> {
        let kind = self.0.as_ref().ok_or(DataError::NotHosted(self.name()))?;
        let key = (kind.vtable.decode_key)(key)?;
        Ok(Box::new(Value::<G>(unbox((kind.factory)(key.value())))))
    }

    fn format_key(&self, key: &[u8]) -> Option<String> {
        Some(Shown(&KeyBytes::decode::<G::Key>(key).ok()?).to_string())
    }

    fn parse_key(&self, text: &str) -> Option<Bytes> {
        let key = KeyBytes::of(&G::Key::parse_key(text)?).ok()?;
        Some(Bytes::copy_from_slice(key.as_slice()))
    }

    fn embedded(&self) -> Option<data::schema::Embedded> {
        self.0.as_ref()?.embedded
    }

    fn deletion_records(&self, key: &[u8]) -> Vec<Record> {
        match self.0.as_deref() {
            Some(Registration {
                deletion_records: Some(records),
                ..
            }) => records(key),
            _ => Vec::new(),
        }
    }
}

/// The stored grains of one kind, from [`Grains::stored`]. Reading them activates nothing.
pub struct StoredGrains<G> {
    pub(crate) kind: StoredKind,
    grain: PhantomData<fn() -> G>,
}

impl<G: Grain> StoredGrains<G> {
    /// Refers to the stored data of one grain, whether it has any or not.
    ///
    /// # Errors
    /// Fails if the key is too long.
    pub fn entity(&self, key: &G::Key) -> Result<StoredEntity, DataError> {
        let key = Bytes::copy_from_slice(KeyBytes::of(key)?.as_slice());
        Ok(self.kind.entity(key))
    }

    /// Returns the keys of the grains that have a state or events, and whose text in the grain's
    /// path starts with `prefix`. Numbers are in ascending order, and shorter strings come first.
    ///
    /// This reads all keys of the kind, whatever the prefix.
    pub fn keys(&self, prefix: &str) -> DataStream<G::Key> {
        let kind = self.kind.clone();
        let prefix = Arc::<str>::from(prefix);
        let rows = paged(Bytes::new(), move |from: Bytes| {
            let kind = kind.clone();
            let prefix = Arc::clone(&prefix);
            async move { kind.list(&prefix, &from).await }
        });
        rows.map(|row| Ok(KeyBytes::decode(&row?.key)?)).boxed()
    }

    /// Returns the waiting reminders and durable sends of all grains, with their recipients' keys.
    pub fn calls(&self) -> DataStream<(G::Key, WaitingCall)> {
        let kind = self.kind.clone();
        let calls = paged(kind.first_call(), move |after| {
            let kind = kind.clone();
            async move { kind.calls(&after).await }
        });
        let typed = calls.map(|found| {
            let (key, call) = found?;
            Ok((KeyBytes::decode(&key)?, call))
        });
        typed.boxed()
    }

    /// [Checks](StoredEntity::check) every grain, and returns those that cannot be loaded.
    pub fn check(&self) -> DataStream<(StoredEntity, Problem)> {
        let kind = self.kind.clone();
        let all = paged(Bytes::new(), move |from: Bytes| {
            let kind = kind.clone();
            async move { kind.check(&from).await }
        });
        all.try_filter_map(|checked| future::ok(Some(checked.entity).zip(checked.problem)))
            .boxed()
    }

    /// Activates each stored grain in turn, which runs its start hook, and saves its state with the
    /// current types. Returns the number of grains. Call it once all hosts run the new release.
    ///
    /// A grain that is already active is only saved. An event-sourced grain commits what its hook emits.
    /// Collection entries change only if the hook replaces them. The save counts as a write for
    /// `expire_after` and `durable(changes)`, and the grain is passivated as after any other call.
    ///
    /// Like the methods for dropped fields, this covers the grains whose home is this datacenter. It stops
    /// when the future is dropped, and is safe to repeat.
    ///
    /// ```
    /// # use akt::grain::Grain;
    /// # use akt::persistence::{Durable, data::DataError};
    /// # async fn example<Customer: Grain + Durable>(node: akt::Node) -> Result<(), DataError> {
    /// let count = node.stored::<Customer>().migrate().await?;
    /// println!("migrated {count} customers");
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// Fails if the store does, or if this node does not host the kind. A grain is skipped if it does not
    /// start, if its host lacks a field, or if saving it would erase a dropped field. The other grains are
    /// still migrated, and [`DataError::Invalid`] then names the first that was skipped.
    pub async fn migrate(&self) -> Result<u64, DataError> {
        Ok(upgrade::run(&self.kind, Command::Migrate).await?.grains)
    }

    /// Returns the fields in `drop_fields` that stored states and entries still have, sorted by name.
    /// This reads the whole kind.
    ///
    /// # Errors
    /// Fails if the store does, if a value does not decode, if the kind has `events`, or if this node
    /// does not host it.
    pub async fn dropped_fields(&self) -> Result<Vec<DroppedField>, DataError> {
        Ok(upgrade::run(&self.kind, Command::CountDropped)
            .await?
            .dropped)
    }

    /// Erases the fields in `drop_fields` from all stored states and entries. A rollback does not bring
    /// them back. This neither activates nor stops a grain, and does not postpone an idle grain's expiry.
    ///
    /// # Errors
    /// Fails if the store does, while a host of the kind has other `drop_fields`, or if the kind has none,
    /// has `events` or `changes`, or is not hosted on this node. It also fails if a later release has used
    /// a dropped name again.
    ///
    /// A value that is [unmigrated](DroppedField::unmigrated) or does not decode is kept. The other grains
    /// are still erased, and [`DataError::Invalid`] then names the first such grain.
    pub async fn erase_dropped_fields(&self) -> Result<(), DataError> {
        upgrade::run(&self.kind, Command::EraseDropped { is_forced: false })
            .await
            .map(drop)
    }

    /// Like [`erase_dropped_fields`](Self::erase_dropped_fields), but also erases from unmigrated values,
    /// and erases a field whose name a later release has used again.
    ///
    /// # Errors
    /// Fails in the other cases in which that method does.
    pub async fn force_erase_dropped_fields(&self) -> Result<(), DataError> {
        upgrade::run(&self.kind, Command::EraseDropped { is_forced: true })
            .await
            .map(drop)
    }
}

impl<G> fmt::Debug for StoredGrains<G> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.kind.types.name();
        f.debug_tuple("StoredGrains").field(&name).finish()
    }
}

impl Grains {
    /// Refers to the stored grains of a kind, to list, show, repair or purge them.
    ///
    /// Showing, checking and replacing a state, and skipping an event, need a node that hosts the kind.
    #[must_use]
    pub fn stored<G: Grain + Durable>(&self) -> StoredGrains<G> {
        let host = self.service.hosts.get(&kind_of::<G>().kind_id());
        let types = host.and_then(|host| host.stored_types());
        let types = types.unwrap_or_else(|| Arc::new(Types::<G>(None, PhantomData)));
        StoredGrains {
            kind: StoredKind::new(self.cluster().system(), types),
            grain: PhantomData,
        }
    }

    /// Returns the counts and sizes of all kinds in the store. This reads the whole store.
    ///
    /// # Errors
    /// Fails if the store does.
    pub async fn stored_kinds(&self) -> Result<Vec<KindUsage>, DataError> {
        data::usage(self.cluster().system()).await
    }

    /// Returns the durable kinds that this node hosts, by name.
    #[cfg(feature = "metrics")]
    pub(crate) fn hosted_stored_kinds(&self) -> Vec<StoredKind> {
        let mut kinds = super::stored_kinds(&self.service);
        kinds.sort_by_key(|kind| kind.types.name());
        kinds
    }
}

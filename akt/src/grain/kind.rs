//! Registration options of a grain kind: its factory, supervision, limits and state migration.

use std::any::Any;
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use crate::actor::cell::services::AnyFactory;
use crate::actor::grant::Grant;
use crate::actor::spawn::options::{Options, Placed};
use crate::actor::step::undo_check::UndoCheck;
use crate::actor::{AnyRef, SpawnError, TypedRef, WireName, WireNameTaken};
use crate::base::limits;
use crate::grain::client::Home;
use crate::grain::directory::entry::Entry;
use crate::grain::directory::keep_alive::KeptKeys;
use crate::grain::directory::vtable::KindVTable;
use crate::grain::migration::field_labels::{FieldAddresses, memory_of};
use crate::grain::migration::{MigratedField, Migration};
use crate::grain::spec::{Grain, GrainSpec, kind_of};
use crate::grain::subscription::Subscribing;
use crate::remote::Remote;
use crate::schema::{AddToLock, Contracts};
use crate::supervision::{Directive, ErasedFailure, Failure, Restart};
use crate::system::ActorSystem;
use crate::wire::{CodecError, KeyBytes, KeyError, KeyField, Wire, WireType};

/// Creates a grain from its key.
type Factory = dyn Fn(&dyn Any) -> Box<dyn Any> + Send + Sync;
type Spawn = fn(
    &ActorSystem,
    Box<dyn Any>,
    Arc<Entry>,
    Option<Arc<Grant>>,
    &SpawnOptions,
) -> Result<AnyRef, SpawnError>;
type Decider = dyn Fn(&ErasedFailure) -> Directive + Send + Sync;

/// Describes how a node creates grains of one kind, and what they carry along when they move.
///
/// Pass it to [`NodeBuilder::grain_kind`](crate::node::NodeBuilder::grain_kind) or
/// [`GrainsBuilder::register_kind`](crate::grain::GrainsBuilder::register_kind).
///
/// ```
/// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
/// # async fn example<Account: AccountGrain>() -> Outcome {
/// let accounts = akt::grain::GrainKind::<Account>::default().role("ledger").max_active(100_000);
/// let node = Node::builder("bank").roles(["ledger"]).grain_kind(accounts).start().await?;
/// # Ok(()) }
/// ```
#[must_use]
pub struct GrainKind<G: Grain> {
    pub(crate) erased: Registration,
    grain: PhantomData<fn(G) -> G>,
}

/// A [`GrainKind`] with its type erased.
pub(crate) struct Registration {
    pub(super) vtable: &'static KindVTable,
    pub(super) factory: Box<Factory>,
    /// Creates a grain for the checks of a start, if the factory needs no key.
    pub(super) sample: Option<fn() -> Box<dyn Any>>,
    /// Starts an activation from the result of `factory`.
    pub(super) spawn: Spawn,
    pub(super) options: SpawnOptions,
    /// Returns the factory with which an activation restarts.
    pub(super) restart_factory: fn(Arc<Self>, Arc<Entry>) -> AnyFactory,
    pub(super) announce: fn(&Remote),
    pub(super) declare: fn(&ActorSystem) -> Result<(), Box<WireNameTaken>>,
    pub(crate) add_to_lock: AddToLock,
    #[cfg(feature = "persistence")]
    pub(super) stored_types: StoredTypes,
    pub(super) undo_check: Option<UndoCheck>,
    is_declared_strict: bool,
    /// The kind is durable, and has no transient fields.
    pub(super) is_fully_stored: bool,
    pub(super) migration: Option<Migration>,
    pub(super) role: Option<String>,
    pub(super) singletons: Vec<Result<KeyBytes, KeyError>>,
    /// The activations per key and node of a stateless worker, and otherwise 0.
    pub(super) workers: usize,
    /// Set if the grains are grouped.
    first_field: Option<fn() -> Option<KeyField>>,
    /// The grains are placed by the slices of their events, unless they are grouped.
    pub(super) is_by_slice: bool,
    /// Set if grains of this kind can be kept alive.
    pub(super) kept: Option<KeptKeys>,
    pub(super) subscribing: Subscribing,
    pub(super) home: Option<Home>,
    /// Identifies the `home` function and its settings within this executable. It is `None` if the function captures data.
    pub(super) home_id: Option<u64>,
    /// The hash of the settings of `home_with`, which other executables can compare with theirs.
    #[cfg_attr(
        not(feature = "persistence"),
        allow(dead_code, reason = "only durable kinds compare it")
    )]
    pub(super) home_settings: Option<u64>,
    pub(super) max_active: Option<usize>,
    /// `None` leaves it to whether a grain has something to lose.
    pub(super) is_evictable: Option<bool>,
    #[cfg(feature = "persistence")]
    pub(crate) expiry: crate::persistence::data::Expiry,
    /// Returns the records that an operator's deletion of a state must also write.
    #[cfg(feature = "persistence")]
    pub(crate) deletion_records: Option<DeletionRecords>,
    #[cfg(feature = "persistence")]
    pub(crate) embedded: Option<crate::persistence::data::schema::Embedded>,
}

#[cfg(feature = "persistence")]
type StoredTypes = fn(&Arc<Registration>) -> Option<Arc<dyn crate::persistence::data::KindTypes>>;

#[cfg(feature = "persistence")]
type DeletionRecords = fn(&[u8]) -> Vec<crate::persistence::store::Record>;

/// The system's defaults that a kind overrides for its activations.
#[derive(Default)]
pub(super) struct SpawnOptions {
    pub(super) dispatcher: Option<Arc<str>>,
    restart: Option<Restart>,
    decider: Option<Arc<Decider>>,
}

impl SpawnOptions {
    /// Returns `None` for the defaults, which need no allocation.
    fn for_activation(&self) -> Option<Box<Options>> {
        if self.dispatcher.is_none() && self.restart.is_none() && self.decider.is_none() {
            return None;
        }
        let mut options = Box::new(Options {
            placed: self.dispatcher.clone().map_or(Placed::Around, Placed::On),
            restart: self.restart.clone(),
            ..Options::default()
        });
        if let Some(decider) = self.decider.clone() {
            options.decide = Some(Box::new(move |failure| decider(failure)));
        }
        Some(options)
    }
}

impl Registration {
    /// Returns `true` if a sweep deletes the grains that are not written for a while.
    #[cfg_attr(not(feature = "persistence"), allow(clippy::unused_self))]
    pub(super) fn expires(&self) -> bool {
        #[cfg(feature = "persistence")]
        return self.expiry.lifetime.is_some() && !self.expiry.only_removes_rows;
        #[cfg(not(feature = "persistence"))]
        false
    }

    pub(super) fn name(&self) -> WireName {
        (self.vtable.name)()
    }

    pub(super) fn is_strict(&self) -> bool {
        self.is_declared_strict || !self.singletons.is_empty()
    }

    /// Returns the field to group by, or why the kind cannot be grouped.
    pub(super) fn group(&self) -> Result<Option<KeyField>, &'static str> {
        let Some(first_field) = self.first_field else {
            return Ok(None);
        };
        if self.is_strict() || self.workers > 0 {
            return Err("a strict kind, a singleton or a stateless worker cannot be grouped");
        }
        match first_field() {
            None => Err("its key has no field to group by"),
            Some(KeyField::Fixed(bytes)) if bytes > limits::GRAIN_GROUP_FIELD_BYTES => {
                Err("the first field of its key is too wide to group by")
            }
            field => Ok(field),
        }
    }
}

#[cfg(feature = "persistence")]
fn stores_events(options: &(dyn Any + Send + Sync)) -> bool {
    let options = options.downcast_ref::<crate::persistence::DurableOptions>();
    options.is_some_and(|options| options.has_events || options.records_changes)
}

#[cold]
fn wrong_kind() -> ! {
    unreachable!("invariant: a kind's functions get only its own grains and keys")
}

/// Restores the type of a factory's result.
pub(super) fn unbox<G: Grain>(grain: Box<dyn Any>) -> G {
    match grain.downcast() {
        Ok(grain) => *grain,
        Err(_) => wrong_kind(),
    }
}

fn typed<G: Grain>(grain: &mut dyn Any) -> &mut G {
    grain.downcast_mut().unwrap_or_else(|| wrong_kind())
}

/// Spawns an activation. Messages wait in its mailbox until its start hook has run.
fn spawn<G: Grain>(
    system: &ActorSystem,
    grain: Box<dyn Any>,
    entry: Arc<Entry>,
    grant: Option<Arc<Grant>>,
    options: &SpawnOptions,
) -> Result<AnyRef, SpawnError> {
    let spawn = system.spawn(unbox::<G>(grain)).owner(entry).grant(grant);
    let spawn = spawn.with_options(options.for_activation());
    match spawn.start()?.as_actor_ref().local() {
        Some(actor) => Ok(actor),
        None => unreachable!("invariant: a spawned actor is local"),
    }
}

fn restart_factory<G: Grain>(kind: Arc<Registration>, entry: Arc<Entry>) -> AnyFactory {
    let factory = move || {
        // The unknown fields belong to the state that the restart discards.
        entry.set_carried(None);
        unbox((kind.factory)(entry.key.value()))
    };
    Box::new(crate::actor::Factory::<G>(Box::new(factory)))
}

fn field_addresses<G: Grain>(grain: &mut dyn Any) -> FieldAddresses {
    let mut fields = FieldAddresses::default();
    G::list_field_addresses(typed::<G>(grain), &mut fields);
    fields
}

/// Sets a migrated value. A durable grain's stored fields keep their initial values, because
/// recovery replays its events onto them.
fn restore<G: Grain, S: Wire>(
    grain: &mut G,
    field: fn(&mut G) -> &mut S,
    bytes: &[u8],
) -> Result<(), CodecError> {
    let value = S::decode_named(bytes, None)?;
    #[cfg(feature = "persistence")]
    if let Some(durability) = G::DURABILITY {
        use crate::persistence::records::format::{encode_state, load_state};
        let initial = encode_state((durability.state)(grain))?;
        *field(grain) = value;
        return Ok(load_state((durability.state)(grain), &initial)?);
    }
    *field(grain) = value;
    Ok(())
}

impl<G: Grain> GrainKind<G> {
    /// Creates grains with `factory`, on every activation and restart.
    ///
    /// Calls to the same grain wait while the factory runs, so it must not block or call grains.
    /// Do that in the start hook.
    pub fn new(factory: impl Fn(&G::Key) -> G + Send + Sync + 'static) -> Self {
        let erased = Registration {
            vtable: KindVTable::of::<G>(),
            factory: Box::new(move |key| match key.downcast_ref() {
                Some(key) => Box::new(factory(key)),
                None => wrong_kind(),
            }),
            sample: None,
            spawn: spawn::<G>,
            options: SpawnOptions::default(),
            restart_factory: restart_factory::<G>,
            announce: Remote::serve::<G::Protocol>,
            declare: ActorSystem::declare::<G>,
            add_to_lock: Contracts::actor::<G>,
            #[cfg(feature = "persistence")]
            stored_types: super::durable::Types::<G>::of_hosted,
            undo_check: const { UndoCheck::of::<G>() },
            is_declared_strict: G::STRICT,
            #[cfg(feature = "persistence")]
            is_fully_stored: matches!(G::DURABILITY, Some(durable) if !durable.has_transient_fields),
            #[cfg(not(feature = "persistence"))]
            is_fully_stored: false,
            migration: None,
            role: None,
            singletons: Vec::new(),
            workers: 0,
            first_field: None,
            #[cfg(feature = "persistence")]
            is_by_slice: G::DURABILITY.is_some_and(|durable| stores_events(durable.options)),
            #[cfg(not(feature = "persistence"))]
            is_by_slice: false,
            // akt 0.1 has listed durable grains in the control log too.
            kept: G::DURABILITY.map(|_| KeptKeys::default()),
            subscribing: Subscribing::InStartHook,
            home: None,
            home_id: None,
            home_settings: None,
            max_active: None,
            is_evictable: None,
            #[cfg(feature = "persistence")]
            expiry: crate::persistence::data::Expiry::default(),
            #[cfg(feature = "persistence")]
            deletion_records: None,
            #[cfg(feature = "persistence")]
            embedded: None,
        };
        Self {
            erased,
            grain: PhantomData,
        }
    }

    /// Hosts the kind only if this node has `role`, so that all nodes can run the same code.
    pub fn role(mut self, role: impl Into<String>) -> Self {
        self.erased.role = Some(role.into());
        self
    }

    /// Runs the grains and their children on a named dispatcher. A host fails to start unless it has
    /// [added](crate::system::ActorSystemBuilder::dispatcher) that dispatcher.
    pub fn dispatcher(mut self, name: impl Into<Arc<str>>) -> Self {
        self.erased.options.dispatcher = Some(name.into());
        self
    }

    /// Sets the restart limit and backoff of each activation, overriding the system's.
    ///
    /// If the policy stops a grain, its next activation starts with a new count.
    pub fn restart(mut self, restart: Restart) -> Self {
        self.erased.options.restart = Some(restart);
        self
    }

    /// Sets the decider for the grains' failures, overriding the system's. See
    /// [`Spawn::decide`](crate::actor::Spawn::decide).
    ///
    /// [`Directive::Stop`] ends only the activation, so the next call starts another.
    pub fn decide(
        mut self,
        decide: impl Fn(&Failure<G::Fault>) -> Directive + Send + Sync + 'static,
    ) -> Self {
        let decider = move |failure: &ErasedFailure| decide(&failure.typed());
        self.erased.options.decider = Some(Arc::new(decider));
        self
    }

    /// Keeps the grain with this key active on one node without being called, and makes the kind
    /// strict. It is activated again within a second of stopping, and is never passivated.
    pub fn singleton(mut self, key: G::Key) -> Self {
        self.erased.singletons.push(KeyBytes::of(&key));
        self
    }

    /// Lets grains of this kind [stay active](crate::actor::Ctx::keep_alive) without being called.
    /// Set it on every host of the kind. A durable kind does not need it.
    ///
    /// Hosts read the list of such grains every second, so one can be activated for a second after its
    /// removal.
    pub fn allow_keep_alive(mut self) -> Self {
        self.erased.kept = Some(KeptKeys::default());
        self
    }

    /// Makes the subscriptions of a grain's `ctx.this()`, to topics and group routers, end with its activation.
    ///
    /// By default, they outlast passivation, and the grain is activated again after a move or a crash, so that its
    /// start hook can subscribe again.
    pub fn transient_subscriptions(mut self) -> Self {
        self.erased.subscribing = Subscribing::Transient;
        self
    }

    /// Lets any code subscribe a grain's `ctx.this()` to a topic or a group router, by declaring that the start hook
    /// makes each such subscription again, for example from a stored field. This replaces `transient_subscriptions`.
    ///
    /// By default, only a start hook can subscribe it, because a move or a crash ends the subscription.
    pub fn resubscribes_on_start(mut self) -> Self {
        self.erased.subscribing = Subscribing::AgainOnStart;
        self
    }

    /// Makes the kind a stateless worker. Each host runs up to `per_node` activations of a key (1
    /// to 256), and gives its own calls to an idle one, so calls are not ordered.
    pub fn stateless(mut self, per_node: usize) -> Self {
        self.erased.workers = per_node.clamp(1, 256);
        self
    }

    /// Places the grains by the first field of their key, such as the tenant in `(String, u64)`.
    ///
    /// Grains with equal first fields have the same owner. That also holds across grouped kinds, if
    /// the fields have the same type and the kinds have the same hosts. Of a nested key, the first
    /// integer, string or other simple value counts. A strict or stateless kind cannot be grouped.
    ///
    /// It applies once every host of the kind sets it.
    pub fn group_by_first_field(mut self) -> Self {
        self.erased.first_field = Some(KeyField::first_of::<G::Key>);
        self
    }

    /// Places a kind that stores events or changes by key, like other kinds, instead of by
    /// [slice](crate::persistence::store::EntityId::slice).
    ///
    /// That spreads the grains more evenly over many hosts, but the hosts wait for each other's
    /// commits. It applies as soon as one host of the kind sets it.
    ///
    /// By default, each host owns its weighted share of the 64 slices, which are split if there are more
    /// hosts. The hosts of a grouped kind also wait for each other's commits.
    #[cfg(feature = "persistence")]
    pub fn place_by_key(mut self) -> Self {
        self.erased.is_by_slice = false;
        self
    }

    /// Limits the active grains of this kind on each node, by evicting the least recently used.
    ///
    /// Eviction is an early passivation: the stop hook runs and no message is lost, but state that
    /// is not durable, timers and watches end with the activation.
    ///
    /// The limit never delays or refuses a call. It is exceeded while the other grains are
    /// singletons or kept alive, are busy, have children, have paused passivation, or were
    /// [used within the last second](crate::grain::GrainsBuilder::eviction_min_idle).
    pub fn max_active(mut self, limit: usize) -> Self {
        self.erased.max_active = Some(limit);
        self
    }

    /// Sets whether the node's [memory threshold](crate::grain::GrainsBuilder::memory_threshold) and
    /// the system's [`Eviction`](crate::system::Eviction) policy apply to this kind.
    ///
    /// By default, they evict only grains that lose nothing by it: durable ones without
    /// `#[transient]` fields, timers, watches, watchers or a behavior state. With `true`, they
    /// evict the same grains as [`max_active`](Self::max_active), and with `false`, none.
    pub fn evictable(mut self, is_evictable: bool) -> Self {
        self.erased.is_evictable = Some(is_evictable);
        self
    }

    /// [Purges](crate::persistence::data::StoredEntity::purge) each grain that was not written for
    /// `lifetime`, unless it has a reminder or a waiting durable send. Reads do not keep it.
    ///
    /// The hosts read all keys of the kind eight times per
    /// lifetime, so a grain is purged after 1 to about 1.3 lifetimes. For those that are already
    /// stored, the time starts at the first sweep. A shorter `lifetime` in a later release applies to the
    /// time that has already passed.
    ///
    /// Expiry costs one small record per grain. The empty row is removed after another lifetime without an
    /// activation, unless the grain was erased, still has keys of transactions, or
    /// [had events](Self::restart_event_numbers). Its data key remains, so that earlier backups stay readable.
    #[cfg(feature = "persistence")]
    pub fn expire_after(mut self, lifetime: std::time::Duration) -> Self
    where
        G: crate::persistence::Durable,
    {
        self.erased.expiry.lifetime = Some(lifetime);
        self
    }

    /// Lets [expiry](Self::expire_after) remove the row of a grain that had events. If its key is used
    /// again, its events are numbered from 1, so their consumers must not rely on rising numbers.
    #[cfg(feature = "persistence")]
    pub fn restart_event_numbers(mut self) -> Self
    where
        G: crate::persistence::Durable,
    {
        self.erased.expiry.restarts_event_numbers = true;
        self
    }

    /// Gives each grain one home among the datacenters, instead of one activation in each.
    ///
    /// `home` returns the name of the datacenter for a key. It must be fast, and return the same
    /// name on every node of every datacenter. References go to the home from anywhere, and no
    /// other datacenter activates the grain, even if the home is unreachable.
    ///
    /// To detect conflicting functions, a node sends hashes of the kind's last 1,024 activated keys to
    /// trusted datacenters every five refresh intervals. That check only logs warnings.
    ///
    /// The first start of an executable applies the function to all stored keys, and fails if a grain's home has become
    /// a datacenter that does not use this store. The function of a durable kind must not capture data. To give it
    /// data, use [`home_with`](Self::home_with).
    ///
    /// akt cannot compare functions. So while another datacenter runs another executable, a durable grain without a state
    /// is first looked up there, for which that datacenter gets its key. The grain is refused if it is stored there or
    /// belongs there, and starts if that datacenter cannot tell.
    #[cfg(feature = "datacenter")]
    pub fn home<S: Into<String>>(
        self,
        home: impl Fn(&G::Key) -> S + Send + Sync + 'static,
    ) -> Self {
        let mut kind = self.home_with((), move |(), key| home(key));
        kind.erased.home_settings = None;
        kind
    }

    /// Like [`home`](Self::home), for a function that depends on `settings`, such as a table of tenants.
    ///
    /// This declares that the `settings` identify the function, so datacenters compare their hashes instead of their
    /// executables, and a deploy that keeps them sends no key to another datacenter. While they differ, a durable grain
    /// without a state starts only if the other datacenters confirm that it is not theirs, for which they get its key.
    /// So pass the same settings everywhere, and change them along with the function's code, for example by raising a
    /// version number in them.
    #[cfg(feature = "datacenter")]
    pub fn home_with<C, S, F>(mut self, settings: C, home: F) -> Self
    where
        C: std::hash::Hash + Send + Sync + 'static,
        S: Into<String>,
        F: Fn(&C, &G::Key) -> S + Send + Sync + 'static,
    {
        use std::hash::{Hash, Hasher};

        let mut id = xxhash_rust::xxh3::Xxh3::new();
        settings.hash(&mut id);
        self.erased.home_settings = Some(id.finish());
        std::any::TypeId::of::<F>().hash(&mut id);
        self.erased.home_id = (size_of::<F>() == 0).then(|| id.finish());
        self.erased.home = Some(Box::new(move |key| {
            let key = KeyBytes::decode::<G::Key>(key).ok()?;
            Some(home(&settings, &key).into())
        }));
        self
    }

    /// Carries a part of the grain to its next node in a planned handoff.
    ///
    /// `state` selects a field of any message type. It is serialized after the stop hook, and
    /// restored on the new owner between the factory and the start hook. It can evolve like a
    /// message. The node [fails to start](super::GrainsError::MigratedCodec) if a codec, `via(… = serde)` or
    /// `via(… = text)` writes a part of it, because akt can tell neither whether that code keeps every value, nor whether
    /// it reads those of another release. References, `serde_json::Value`, `codec = skip` and the collections of `via`
    /// are allowed. `accept_schema("Kind/codecs")` accepts the risk, and turns off no other check. A handoff then logs an
    /// error for each value that is changed or cannot be read.
    ///
    /// Call this once for each field. Releases match the fields by their names in the grain, so use
    /// [`migrate_as`](Self::migrate_as) for a renamed one. Several parts of one field are matched by the order of their
    /// calls, and so are the fields that are behind a pointer or in a tuple struct. Two such values must not have the
    /// same type, or the node [fails to start](super::GrainsError::MigratedWithoutName). If the kind has a factory,
    /// each activation fails instead. A grain keeps the fields of a later release, at any depth, and takes them along
    /// in its next handoff.
    ///
    /// A node [fails to start](super::GrainsError::MigratedType) if its types cannot read every value of a running host's
    /// types, or if it has both lost and gained a migrated value, unless its release has run in the cluster before. To
    /// learn the names of its fields, a starting node creates one grain and drops it. A factory gets the key of a grain that
    /// has run in the cluster.
    ///
    /// If the factory panics for that key, a new release does not start until each value has a name from `migrate_as`.
    /// If no grain has run yet, the release starts, and the older nodes compare the names before their first grain. If
    /// the release would lose a value, calls to those nodes fail with `GrainNotStarted` until only one of the two
    /// releases runs.
    ///
    /// The running nodes remember the last eight sets of fields that they have replaced, and a node with one of those
    /// starts, which allows a rollback. If that node cannot read a field's value, it logs an error with the grain's
    /// path, and the field keeps the value from the factory. After all nodes have stopped together, nothing remembers
    /// the earlier types, so a rollback is checked like any other change.
    ///
    /// If a change leaves it unclear which value a later release's field belongs to, the handoff drops that field and
    /// logs an error. If a rollback lacks a whole call of `migrate`, any later release restores that value to the field
    /// with the same name. A value without a name of its own is restored only by the executable that has set it. Any
    /// other executable drops it and logs an error, because it may have given the value's position to an unrelated
    /// field.
    ///
    /// A narrower number, another codec, or an `Option` that becomes required counts as unable to read every value. For
    /// a new version of a type, the `from` type is compared. If you accept a kind that has replaced a field, the old
    /// values are dropped, and each is logged as an error. Accepting a kind does not permit two values of the same type
    /// without names.
    ///
    /// If the state exceeds the message size limit, or a field cannot be serialized or deserialized, an error is
    /// logged and the factory's value takes its place. Passivation, failures and crashes do not keep the state.
    #[track_caller]
    pub fn migrate<S: Wire>(self, state: fn(&mut G) -> &mut S) -> Self {
        self.add_migrated(None, state)
    }

    /// Like [`migrate`](Self::migrate), but releases match the value by `name` instead of by its field's name.
    ///
    /// After you rename a field, or move a value to another field, pass the name that it had, and keep that in later
    /// releases. A part of a field had the name of that field. A value behind a pointer or in a tuple struct had the
    /// name `""`.
    #[track_caller]
    pub fn migrate_as<S: Wire>(self, name: &'static str, state: fn(&mut G) -> &mut S) -> Self {
        self.add_migrated(Some(name), state)
    }

    #[track_caller]
    fn add_migrated<S: Wire>(
        mut self,
        name: Option<&'static str>,
        state: fn(&mut G) -> &mut S,
    ) -> Self {
        let new = || Migration::new(field_addresses::<G>);
        let migration = self.erased.migration.get_or_insert_with(new);
        migration.fields.push(MigratedField {
            ty: WireType::of::<S>(),
            name,
            location: std::panic::Location::caller(),
            read: S::check_named,
            locate: Box::new(move |grain| memory_of::<S>(state(typed(grain)))),
            save: Box::new(move |grain, out| state(typed(grain)).encode_named(None, out)),
            restore: Box::new(move |grain, bytes| restore(typed(grain), state, bytes)),
        });
        self
    }
}

impl<G: GrainSpec> Default for GrainKind<G> {
    /// Creates grains with `Default::default()`.
    fn default() -> Self {
        let mut kind = Self::new(|_| G::fresh());
        kind.erased.sample = Some(|| Box::new(G::fresh()));
        kind
    }
}

impl<G: Grain> fmt::Debug for GrainKind<G> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GrainKind")
            .field("name", &kind_of::<G>().text)
            .field("migrates", &self.erased.migration.is_some())
            .finish_non_exhaustive()
    }
}

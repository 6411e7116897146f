//! Versioned sets of default behavior.

use std::sync::atomic::{AtomicBool, Ordering};

/// Selects a set of default behaviors, as an edition does for the Rust language.
///
/// A program that selects none gets [`V1`](Self::V1), so upgrading akt never changes its behavior.
/// A new program should select the latest version. Each version is frozen once it is released, and
/// an explicit setting, such as an attribute of a grain, always overrides it.
///
/// `docs/defaults.md` in the repository lists the differences, and explains how a running service
/// adopts a version.
///
/// ```
/// use akt::Defaults;
/// use akt::system::ActorSystem;
///
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
/// // `Node::builder`, `Client::builder` and `TestKit::builder` have the same method.
/// let system = ActorSystem::builder("shop").defaults(Defaults::V2).start()?;
/// # Ok(()) }) }
/// ```
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Defaults {
    /// The behavior of akt 0.1.4 and earlier.
    V1,
    /// The safer behavior that akt 0.1.5 introduced.
    #[default]
    V2,
}

/// The behaviors that a version of the [`Defaults`] selects.
///
/// The runtime reads these and never the version, so only [`Defaults::switches`] knows what a version
/// means. Each applies only where the program has not made its own choice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(dead_code, reason = "most switches are read by optional features")]
pub(crate) struct Switches {
    /// A durable handler that returns `Err` changes nothing.
    pub(crate) discards_on_error: bool,
    /// An idempotency key that is reused with other arguments is refused.
    pub(crate) checks_key_arguments: bool,
    /// Idempotency keys have a maximum age.
    pub(crate) expires_keys: bool,

    /// The schedules and event subscriptions of a start hook end with the actor's instance.
    pub(crate) ends_setup_with_instance: bool,

    /// The tasks of one key do not take all of their type's capacity.
    pub(crate) reserves_task_capacity: bool,

    /// Sagas derive their idempotency keys with SHA-256.
    pub(crate) uses_sha256_saga_keys: bool,

    /// HTTP routes know only the sagas that exist.
    pub(crate) serves_only_existing_sagas: bool,
    /// An HTTP route responds with an error if its handler returns an `Err` through an alias of `Result`.
    pub(crate) serves_aliased_results: bool,
    /// The status route does not say why a saga is suspended, which can quote an internal error.
    pub(crate) hides_suspension_reasons: bool,
    /// The middleware of an HTTP API also applies to calls over its WebSocket.
    pub(crate) applies_middleware_to_sockets: bool,
    /// Server-sent events end when their caller loses access, also in an API without a WebSocket.
    pub(crate) rechecks_event_streams: bool,
    /// An HTTP API converts a type that has serde impls with those impls.
    pub(crate) follows_serde: bool,

    /// A node refuses to start on a store that an unrelated node is using.
    pub(crate) refuses_shared_store: bool,
    /// A kind does not start empty while the store has its data under other type arguments.
    pub(crate) refuses_orphaned_data: bool,
    /// Grains that are not strict check the store while an unrelated node is using it.
    pub(crate) checks_shared_grains: bool,
    /// An ask to a grain on the caller's node has the same timeout as one to another node.
    pub(crate) times_out_local_grain_asks: bool,
    /// A call that sets an argument which its host does not know is refused.
    pub(crate) refuses_unknown_arguments: bool,

    /// A shutdown lets plain actors finish their work, and a drain includes the actor's children.
    pub(crate) drains_actors: bool,
}

impl Defaults {
    /// Returns the behaviors that this version selects.
    pub(crate) const fn switches(self) -> Switches {
        let since_v2 = match self {
            Self::V1 => false,
            Self::V2 => true,
        };
        Switches {
            discards_on_error: since_v2,
            checks_key_arguments: since_v2,
            expires_keys: since_v2,

            ends_setup_with_instance: since_v2,

            reserves_task_capacity: since_v2,

            uses_sha256_saga_keys: since_v2,

            serves_only_existing_sagas: since_v2,
            serves_aliased_results: since_v2,
            hides_suspension_reasons: since_v2,
            applies_middleware_to_sockets: since_v2,
            rechecks_event_streams: since_v2,
            follows_serde: since_v2,

            refuses_shared_store: since_v2,
            refuses_orphaned_data: since_v2,
            checks_shared_grains: since_v2,
            times_out_local_grain_asks: since_v2,
            refuses_unknown_arguments: since_v2,

            drains_actors: since_v2,
        }
    }
}

/// Whether a system of this process has selected [`Switches::follows_serde`].
static ANY_SYSTEM_FOLLOWS_SERDE: AtomicBool = AtomicBool::new(false);

impl Switches {
    /// Makes the switches of a system known to the code that cannot find its system.
    pub(crate) fn announce(self) {
        ANY_SYSTEM_FOLLOWS_SERDE.fetch_or(self.follows_serde, Ordering::Relaxed);
    }

    #[cfg(feature = "http")]
    pub(crate) fn any_system_follows_serde() -> bool {
        ANY_SYSTEM_FOLLOWS_SERDE.load(Ordering::Relaxed)
    }
}

//! Utilities that do not depend on actors. Only [`backoff`] is public.

// First, so that its `thread_local!` shadows the one of `std` in the modules below.
#[cfg(akt_shuttle)]
#[macro_use]
pub(crate) mod shuttle;

pub mod backoff;
pub(crate) mod catch_up;
pub(crate) mod erased;
pub(crate) mod exposure;
pub(crate) mod id;
pub(crate) mod identity;
pub(crate) mod join;
pub(crate) mod limits;
pub(crate) mod numbered;
pub(crate) mod panic;
pub(crate) mod rng;
#[cfg(all(feature = "testkit", feature = "cluster"))]
pub(crate) mod sim;
pub(crate) mod sync;
pub(crate) mod text;
pub(crate) mod thread_safe;
pub(crate) mod time;
pub(crate) mod wheel;
pub(crate) mod window;
#[cfg(any(feature = "cron", feature = "jiff"))]
pub(crate) mod zones;

/// Returns `true` if this thread is running a node of a simulated cluster.
#[cfg(feature = "cluster")]
pub(crate) fn is_simulated() -> bool {
    cfg_select! {
        feature = "testkit" => sim::machine().is_some(),
        _ => false,
    }
}

//! The jobs that clean up a store in the background. None of them activates an entity.

pub(crate) mod expiry;
pub(crate) mod generations;
pub(crate) mod key_sweep;

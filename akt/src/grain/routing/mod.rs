//! Grain references, and how their messages find the owner.

pub(super) mod protocol;
pub(super) mod reference;
pub(super) mod route;
pub(super) mod route_cache;
pub(super) mod router;
pub(super) mod target;

//! Shuttle scenarios that run the whole local runtime.

#[cfg(akt_shuttle)]
mod shuttle;
#[cfg(akt_shuttle)]
mod shuttle_lifecycle;
#[cfg(akt_shuttle)]
mod shuttle_pending;

//! Names, events, schedules and shutdown.

mod accepted_work;
mod blocked_exit;
mod dead_letters;
mod events;
mod extensions;
mod inspect;
mod names;
mod runtime_drop;
mod scheduler;
mod shutdown;
mod shutdown_faults;
mod shutdown_phases;
mod signals;

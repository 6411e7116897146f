//! Durable maps and logs: stored fields that have a record for each entry.
//!
//! The state holds only a [header]. A collection keeps each change until its step is committed, and
//! reads the other entries from its cache or the store. All of that lives in the field, so whatever
//! restores the fields after an abort or a failed write also discards it.
//!
//! The entity writes the changes when a step ends, and checks each read against its row.

mod cache;
mod field;
mod gaps;
mod header;
mod log;
mod map;
mod raw;
mod scan;
mod values;

pub(crate) use self::field::{CollectionField, EntryTypes, fields_of};
pub use self::field::{
    CollectionProbe, NotCollection, check_recorded_field, check_transient_field,
};
pub(crate) use self::header::{is_header, is_unloaded, mark_if_in_use, prefixes_in};
pub use self::log::DurableLog;
pub use self::map::DurableMap;
pub(crate) use self::raw::{KeyState, StepEntries};

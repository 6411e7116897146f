//! Programs that must compile.
//!
//! Each module sets its own lint levels. The modules are public so that lints on exported items,
//! such as `missing_docs`, apply to the generated code.

pub mod actor_options;
pub mod answers_later;
pub mod async_main;
pub mod attributes;
pub mod behaviors;
pub mod borrowed_arguments;
pub mod boxed_slices;
pub mod cfg;
pub mod codecs;
pub mod contexts_and_hooks;
pub mod crate_path;
pub mod defects_of_kameo;
pub mod duplicates;
pub mod durable;
pub mod evolution;
pub mod field_types;
pub mod forbidden_lints;
pub mod function_body;
pub mod generics;
pub mod grain_keys;
pub mod grains;
pub mod handler_options;
pub mod hints;
pub mod macro_fragments;
pub mod macro_rules;
pub mod message_contexts;
pub mod messages;
pub mod modules;
pub mod names_of_arguments;
pub mod names_of_attributes;
pub mod names_of_handlers;
pub mod no_implicit_prelude;
pub mod other_system_time;
pub mod private_actor;
pub mod private_handlers;
pub mod protocols;
pub mod raw_identifiers;
pub mod references;
pub mod replies;
pub mod shadowed_names;
pub mod states;
pub mod strict_lints;

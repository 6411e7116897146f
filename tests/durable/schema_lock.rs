//! A schema lock covers the stored state and the events.

use std::fs;

use akt::schema::{LockError, SchemaLock};

use crate::durable::fixtures::*;

/// Declares a release of the kind `Profile`.
macro_rules! profile {
    ($module:ident, $field:ident, { $($variant:ident),* }) => {
        mod $module {
            use super::*;

            #[message(name = "Edit")]
            pub enum Edit { $($variant),* }

            #[grain(key = u64, name = "Profile", durable(events = Edit))]
            #[derive(Default)]
            pub struct Profile {
                $field: Option<String>,
                #[transient]
                _cache: usize,
            }

            #[handlers]
            impl Profile {
                #[handler]
                pub fn is_named(&self) -> bool {
                    self.$field.is_some()
                }

                #[on(event)]
                fn apply(&mut self, _edit: Edit) {}
            }

            pub fn lock() -> SchemaLock {
                SchemaLock::new().actor::<Profile>()
            }
        }
    };
}

profile!(released, nickname, { Opened });
profile!(renamed, alias, { Opened });
profile!(extended, nickname, { Opened, Closed });

/// Format 1 has no stored types, and format 2 has no keys.
const FORMAT_1: &str = "compat/schema-lock-1.txt";
const FORMAT_2: &str = "compat/schema-lock-2.txt";
const FORMAT_3: &str = "compat/schema-lock-3.txt";

/// Returns the differences from a lock file. It checks a copy, which `AKT_LOCK=write` may replace.
fn differences(lock: &SchemaLock, file: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("contracts.txt");
    fs::copy(file, &path).unwrap();
    match lock.check(path) {
        Ok(()) => String::new(),
        Err(LockError::Differs { differences, .. }) => differences,
        Err(error) => panic!("{error}"),
    }
}

#[test]
fn lock_is_written_in_format_3() {
    assert_eq!(
        released::lock().text(),
        fs::read_to_string(FORMAT_3).unwrap()
    );
    assert_eq!(differences(&released::lock(), FORMAT_3), "");
}

#[test]
fn format_2_keeps_passing() {
    assert_eq!(differences(&released::lock(), FORMAT_2), "");
}

#[test]
fn format_1_keeps_passing() {
    assert_eq!(differences(&released::lock(), FORMAT_1), "");
    assert_eq!(differences(&renamed::lock(), FORMAT_1), "");
}

#[test]
fn renamed_field_fails_the_lock() {
    let text = differences(&renamed::lock(), FORMAT_2);
    assert!(text.contains("- state Profile: field nickname"), "{text}");
    assert!(text.contains("+ state Profile: field alias"), "{text}");
}

#[test]
fn new_event_variant_fails_the_lock() {
    let text = differences(&extended::lock(), FORMAT_2);
    assert!(text.starts_with("- events Profile types"), "{text}");
}

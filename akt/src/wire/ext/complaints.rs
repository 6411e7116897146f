//! The error of the readers that examine a serde type, and what such errors reveal about the type.
//!
//! An untagged enum discards the errors of its variants, so they are recorded when they are created.

use core::cell::RefCell;
use core::fmt::Display;

use serde::de::{self, Expected, Unexpected};

/// What `Deserialize` impls have said about their input.
#[derive(Default)]
pub(super) struct Complaints {
    /// The fields that the input has set twice.
    pub(super) duplicates: Vec<&'static str>,
    /// What was expected in place of the input, such as `struct Login`.
    pub(super) expected: Vec<String>,
    /// A struct with `deny_unknown_fields` has refused an index after its last field.
    pub(super) is_past_end: bool,
}

thread_local! {
    /// Set during [`Complaints::during`]. serde creates an error without access to the reader.
    static RECORDED: RefCell<Option<Complaints>> = const { RefCell::new(None) };
}

impl Complaints {
    pub(super) fn during(read: impl FnOnce()) -> Self {
        /// Also ends the recording after a panic.
        struct Restore(Option<Complaints>);

        impl Drop for Restore {
            fn drop(&mut self) {
                RECORDED.set(self.0.take());
            }
        }

        let _outer = Restore(RECORDED.replace(Some(Self::default())));
        read();
        RECORDED.take().unwrap_or_default()
    }
}

#[derive(Debug, thiserror::Error)]
#[error("the type refuses the input")]
pub(super) struct Error;

impl Error {
    fn recorded(record: impl FnOnce(&mut Complaints)) -> Self {
        RECORDED.with_borrow_mut(|recorded| {
            if let Some(complaints) = recorded {
                record(complaints);
            }
        });
        Self
    }
}

impl de::Error for Error {
    fn custom<T: Display>(_: T) -> Self {
        Self
    }

    fn duplicate_field(name: &'static str) -> Self {
        Self::recorded(|complaints| complaints.duplicates.push(name))
    }

    fn invalid_type(_: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Self::recorded(|complaints| complaints.expected.push(expected.to_string()))
    }

    fn invalid_value(_: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Self::recorded(|complaints| {
            complaints.is_past_end |= expected.to_string().starts_with("field index");
        })
    }

    fn invalid_length(_: usize, expected: &dyn Expected) -> Self {
        Self::recorded(|complaints| complaints.expected.push(expected.to_string()))
    }
}

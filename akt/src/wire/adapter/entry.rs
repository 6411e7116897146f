//! Chooses the adapter for the entries of a collection, whose methods no macro generates.

use super::{Adapted, Adapter, Leaf};
use crate::wire::Schema;

/// A value in a durable map or log.
///
/// Every type with a [`Schema`] qualifies. So do `usize`, `isize`, `Arc<str>`, `PathBuf`, `SystemTime`,
/// `serde_json::Value`, and the supported dates, times and decimals: alone, or in an `Option`, a `Vec`
/// or a pair.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be an entry of a durable collection",
    label = "not a stored type",
    note = "add `#[message]` to the type, or make it a field of a `#[message]` struct"
)]
pub trait EntryValue: Sized + Send + 'static {
    #[doc(hidden)]
    type Adapter: Adapter<Self>;

    /// The type that describes and serializes the value.
    #[doc(hidden)]
    type Stored: Schema;

    #[doc(hidden)]
    fn into_stored(self) -> Self::Stored;

    #[doc(hidden)]
    fn from_stored(stored: Self::Stored) -> Self;
}

#[diagnostic::do_not_recommend]
impl<T: Schema> EntryValue for T {
    type Adapter = Leaf<false>;
    type Stored = T;

    fn into_stored(self) -> T {
        self
    }

    fn from_stored(stored: T) -> T {
        stored
    }
}

macro_rules! adapted {
    ($([$($generics:tt)*] $type:ty => $adapter:ty;)+) => {$(
        #[diagnostic::do_not_recommend]
        impl<$($generics)*> EntryValue for $type {
            type Adapter = $adapter;
            type Stored = Adapted<Self, $adapter>;

            fn into_stored(self) -> Self::Stored {
                Adapted::new(self)
            }

            fn from_stored(stored: Self::Stored) -> Self {
                stored.0
            }
        }
    )+};
}

/// Each impl names its foreign type. One for any `Vec<T>` would overlap with the one for `Schema`.
macro_rules! foreign {
    ($($type:ty),+) => {$(
        adapted! {
            [] $type => Leaf<true>;
            [] Option<$type> => (Leaf<true>,);
            [] Vec<$type> => (Leaf<true>,);
            [T: EntryValue] ($type, T) => (Leaf<true>, T::Adapter);
            [T: Schema] (T, $type) => (Leaf<false>, Leaf<true>);
        }
    )+};
}

foreign!(
    std::time::SystemTime,
    usize,
    isize,
    std::sync::Arc<str>,
    std::path::PathBuf
);
#[cfg(feature = "json")]
foreign!(serde_json::Value);
#[cfg(feature = "rust_decimal")]
foreign!(rust_decimal::Decimal);
#[cfg(feature = "jiff")]
foreign!(
    jiff::Timestamp,
    jiff::ZonedDateTime,
    jiff::civil::Date,
    jiff::civil::Time,
    jiff::civil::DateTime
);
#[cfg(feature = "chrono")]
foreign!(
    chrono::DateTime<chrono::Utc>,
    chrono::NaiveDate,
    chrono::NaiveTime,
    chrono::NaiveDateTime
);

//! SQL statements and values that work on both SQLite and PostgreSQL.

use std::sync::Arc;

/// An SQL statement with its parameters, which it refers to as `$1`, `$2` and so on.
#[derive(Debug, Clone, PartialEq)]
pub struct Statement {
    /// The text of one statement.
    pub sql: &'static str,
    /// The values of its parameters.
    pub parameters: Arc<[Value]>,
    /// Set if the statement upserts one row, whose values are the parameters.
    pub(crate) upsert: Option<UpsertClauses>,
}

/// The text of an upsert before and after its `VALUES` clause, for a store that combines rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct UpsertClauses {
    pub(crate) insert: &'static str,
    pub(crate) on_conflict: &'static str,
    /// The number of leading parameters that are the row's key.
    pub(crate) key_columns: usize,
}

impl Statement {
    /// Creates a statement.
    pub fn new(sql: &'static str, parameters: impl Parameters) -> Self {
        Self {
            sql,
            parameters: parameters.into_values(),
            upsert: None,
        }
    }

    /// Checks that there are as many values as the database found parameters.
    #[cfg(any(feature = "sqlite", feature = "postgres"))]
    pub(in crate::persistence) fn check_count(&self, expected: usize) -> Result<(), String> {
        match self.parameters.len() {
            given if given == expected => Ok(()),
            given => Err(format!("expected {expected} parameters, got {given}")),
        }
    }
}

/// An SQL value.
///
/// PostgreSQL converts a parameter to the type that the statement expects, so text can fill a
/// `UUID`, `JSONB` or `TIMESTAMPTZ` column. Times, dates, UUIDs, decimals and JSON values convert to
/// such text. A `bool` is the integer 0 or 1.
#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    /// `NULL`.
    Null,
    /// An integer.
    Integer(i64),
    /// A floating-point number.
    Real(f64),
    /// A string.
    Text(String),
    /// A `BLOB` or `BYTEA`.
    Bytes(Vec<u8>),
}

impl Value {
    /// Returns the value if it is an integer.
    #[must_use]
    pub fn as_i64(&self) -> Option<i64> {
        match self {
            Self::Integer(number) => Some(*number),
            _ => None,
        }
    }

    /// Returns the value if it is a floating-point number.
    #[must_use]
    pub fn as_f64(&self) -> Option<f64> {
        match self {
            Self::Real(number) => Some(*number),
            _ => None,
        }
    }

    /// Returns the value if it is a string.
    #[must_use]
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text),
            _ => None,
        }
    }
}

macro_rules! values {
    ($($variant:ident: $($ty:ty),+;)+) => {$($(
        impl From<$ty> for Value {
            fn from(value: $ty) -> Self {
                Self::$variant(value.into())
            }
        }
    )+)+};
}

values! {
    Integer: bool, i8, i16, i32, i64, u8, u16, u32;
    Real: f32, f64;
    Text: &str, &String, String;
    Bytes: &[u8], Vec<u8>;
}

/// A number above `i64::MAX` becomes decimal text.
impl From<u64> for Value {
    fn from(number: u64) -> Self {
        i64::try_from(number).map_or_else(|_| Self::Text(number.to_string()), Self::Integer)
    }
}

impl From<usize> for Value {
    fn from(number: usize) -> Self {
        (number as u64).into()
    }
}

impl<T: Into<Self>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}

/// The parameters of a [`Statement`]: a tuple of up to 12 values, or a `Vec<Value>`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a list of SQL parameters",
    note = "pass a tuple, such as `()`, `(id,)` or `(id, name)`"
)]
pub trait Parameters {
    /// Returns the values in order.
    fn into_values(self) -> Arc<[Value]>;
}

impl Parameters for Vec<Value> {
    fn into_values(self) -> Arc<[Value]> {
        self.into()
    }
}

macro_rules! tuples {
    () => {
        impl Parameters for () {
            fn into_values(self) -> Arc<[Value]> {
                Arc::default()
            }
        }
    };
    ($first:ident $($rest:ident)*) => {
        impl<$first: Into<Value>, $($rest: Into<Value>),*> Parameters for ($first, $($rest),*) {
            #[allow(non_snake_case, reason = "the variables are named after their types")]
            fn into_values(self) -> Arc<[Value]> {
                let ($first, $($rest),*) = self;
                Arc::new([$first.into(), $($rest.into()),*])
            }
        }
        tuples!($($rest)*);
    };
}

tuples!(A B C D E F G H I J K L);

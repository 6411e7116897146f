//! Tokens and passwords.

use std::fmt;
use std::path::PathBuf;

use crate::integration::provider::Result;

/// A token or password, given as a string or [read from a file](Self::file).
///
/// The `Debug` output omits the value.
#[derive(Clone)]
pub struct Secret(Source);

#[derive(Clone)]
enum Source {
    Value(String),
    File(PathBuf),
}

impl Secret {
    /// Reads the secret from a file on every use, so that it can be rotated.
    ///
    /// Surrounding whitespace is ignored. The file may be up to 1 MiB long.
    pub fn file(path: impl Into<PathBuf>) -> Self {
        Self(Source::File(path.into()))
    }

    pub(crate) async fn read(&self) -> Result<String> {
        match &self.0 {
            Source::Value(value) => Ok(value.clone()),
            Source::File(path) => super::read_file(path).await,
        }
    }
}

impl From<String> for Secret {
    fn from(value: String) -> Self {
        Self(Source::Value(value))
    }
}

impl From<&str> for Secret {
    fn from(value: &str) -> Self {
        value.to_owned().into()
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Source::Value(_) => f.write_str("Secret(..)"),
            Source::File(path) => f.debug_tuple("Secret::file").field(path).finish(),
        }
    }
}

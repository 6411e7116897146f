//! Building blocks for clients of external services.

#[cfg(any(feature = "kafka", all(feature = "nats", feature = "persistence")))]
pub(super) mod broker;
#[cfg(feature = "__http")]
pub(super) mod http;
mod secret;
#[cfg(any(feature = "etcd", feature = "kafka", feature = "nats"))]
pub(super) mod servers;
mod tls;

use std::fmt::Display;
use std::path::Path;
use std::time::Duration;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use tokio::io::AsyncReadExt;

use super::provider::Result;
use crate::cluster::discovery::DiscoveryError;

pub use secret::Secret;
pub use tls::Tls;

/// How long a server may take to accept a connection or to reply.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum size of a credential or PEM file.
const FILE_BYTES: u64 = 1 << 20;

/// Percent-encodes text for use as one segment of a URL, key or subject.
pub(super) fn escape(text: &str) -> impl Display {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_');
    utf8_percent_encode(text, ESCAPED)
}

/// Rejects credentials in a URL, because URLs appear in errors and logs.
pub(super) fn check_no_credentials(url: &str) -> Result<()> {
    if url.contains('@') {
        return Err(DiscoveryError::config(
            "a server URL must not contain credentials; set them separately",
        ));
    }
    Ok(())
}

/// Reads a text file, without surrounding whitespace or a byte order mark.
pub(super) async fn read_file(path: &Path) -> Result<String> {
    let mut text = String::new();
    let read = async {
        let file = tokio::fs::File::open(path).await?;
        file.take(FILE_BYTES + 1).read_to_string(&mut text).await
    };
    if read.await.map_err(|error| invalid_file(path, error))? as u64 > FILE_BYTES {
        return Err(invalid_file(
            path,
            format!("larger than {FILE_BYTES} bytes"),
        ));
    }
    Ok(text.trim_start_matches('\u{feff}').trim().to_owned())
}

fn invalid_file(path: &Path, reason: impl Display) -> DiscoveryError {
    DiscoveryError::config(format!("cannot load {}: {reason}", path.display()))
}

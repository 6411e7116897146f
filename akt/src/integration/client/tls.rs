//! TLS settings for connections to external services.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};

use super::{invalid_file, read_file};
use crate::cluster::discovery::DiscoveryError;
use crate::dispatch::task;
use crate::integration::provider::Result;

/// TLS settings for an external service. The files are read again after every failure.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Tls {
    ca: Option<PathBuf>,
    client: Option<(PathBuf, PathBuf)>,
}

impl Tls {
    /// Verifies the server against the system's root certificates.
    pub fn new() -> Self {
        Self::default()
    }

    /// Trusts only the certificates in this PEM file.
    pub fn ca_file(mut self, path: impl Into<PathBuf>) -> Self {
        self.ca = Some(path.into());
        self
    }

    /// Presents a client certificate, given the PEM files of its chain and its private key.
    pub fn client_certificate(
        mut self,
        chain: impl Into<PathBuf>,
        key: impl Into<PathBuf>,
    ) -> Self {
        self.client = Some((chain.into(), key.into()));
        self
    }

    pub(crate) async fn load(&self) -> Result<ClientConfig> {
        let mut roots = RootCertStore::empty();
        if let Some(path) = &self.ca {
            for root in certificates(path).await? {
                roots.add(root).map_err(|error| invalid_file(path, error))?;
            }
        } else {
            let system = task::spawn_blocking(rustls_native_certs::load_native_certs).await;
            roots.add_parsable_certificates(system.map_err(DiscoveryError::unavailable)?.certs);
        }
        #[allow(
            deprecated,
            reason = "newer rustls prefers aws-lc-rs, which is harder to build"
        )]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let builder = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(DiscoveryError::config)?
            .with_root_certificates(roots);
        let Some((chain, key_path)) = &self.client else {
            return Ok(builder.with_no_client_auth());
        };
        let key = PrivateKeyDer::from_pem_slice(read_file(key_path).await?.as_bytes())
            .map_err(|_| invalid_file(key_path, "expected an unencrypted PEM private key"))?;
        builder
            .with_client_auth_cert(certificates(chain).await?, key)
            .map_err(|error| invalid_file(chain, error))
    }
}

async fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>> {
    CertificateDer::pem_slice_iter(read_file(path).await?.as_bytes())
        .map(|certificate| certificate.ok())
        .collect::<Option<Vec<_>>>()
        .filter(|all| !all.is_empty())
        .ok_or_else(|| invalid_file(path, "expected PEM certificates"))
}

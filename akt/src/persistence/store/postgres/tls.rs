//! Reads a URL's TLS parameters, which tokio-postgres leaves to its caller.

use std::sync::Arc;

use percent_encoding::percent_decode_str;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use tokio_postgres::Config;
use tokio_postgres::config::SslMode;
use tokio_postgres_rustls::MakeRustlsConnect;

use super::pool::describe;
use crate::actor::{StoreError, StoreErrorKind};

fn invalid(detail: impl std::fmt::Display) -> StoreError {
    StoreError::new(StoreErrorKind::Config, detail)
}

pub(super) fn parse(url: &str) -> Result<(Config, MakeRustlsConnect), StoreError> {
    let (base, query) = url.split_once('?').unwrap_or((url, ""));
    let mut verifies = false;
    let mut root_file = None;
    let mut others = Vec::new();
    for parameter in query.split('&') {
        match parameter.split_once('=') {
            Some(("sslmode", "verify-ca" | "verify-full") | ("sslrootcert", "system")) => {
                verifies = true
            }
            Some(("sslrootcert", path)) => {
                root_file = Some(percent_decode_str(path).decode_utf8_lossy())
            }
            _ => others.push(parameter),
        }
    }
    let config = format!("{base}?{}", others.join("&")).parse();
    let mut config: Config = config.map_err(|error| invalid(describe(&error)))?;
    if verifies {
        config.ssl_mode(SslMode::Require);
    }
    #[allow(
        deprecated,
        reason = "newer rustls prefers aws-lc-rs, which is harder to build"
    )]
    let provider = Arc::new(crypto::ring::default_provider());
    let unverified = Arc::new(Unverified(provider.signature_verification_algorithms));
    let tls = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(invalid)?;
    let tls = if verifies || root_file.is_some() {
        tls.with_root_certificates(roots(root_file.as_deref())?)
    } else {
        tls.dangerous().with_custom_certificate_verifier(unverified)
    };
    Ok((config, MakeRustlsConnect::new(tls.with_no_client_auth())))
}

fn roots(file: Option<&str>) -> Result<RootCertStore, StoreError> {
    let certificates = match file {
        Some(file) => CertificateDer::pem_file_iter(file)
            .and_then(Iterator::collect)
            .map_err(|error| invalid(format!("sslrootcert {file:?}: {error}")))?,
        None => rustls_native_certs::load_native_certs().certs,
    };
    let mut roots = RootCertStore::empty();
    match roots.add_parsable_certificates(certificates) {
        (0, _) => Err(invalid(
            "no root certificate found; set `sslrootcert` to a PEM file",
        )),
        _ => Ok(roots),
    }
}

/// Accepts any certificate, which is what `sslmode=prefer` and `sslmode=require` specify.
#[derive(Debug)]
struct Unverified(WebPkiSupportedAlgorithms);

impl ServerCertVerifier for Unverified {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls12_signature(message, certificate, signature, &self.0)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls13_signature(message, certificate, signature, &self.0)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}

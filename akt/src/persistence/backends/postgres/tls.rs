//! Builds the TLS configuration of a connection from libpq's `ssl*` parameters.
//!
//! The files are read for each connection, so that they can be renewed while a node runs.

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::crypto::{self, CryptoProvider};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::{TLS12, TLS13};
use rustls::{ClientConfig, RootCertStore, SupportedProtocolVersion};
use tokio_postgres::config::SslMode;
use tokio_postgres_rustls::MakeRustlsConnect;

use super::certificate::{NameCheck, Roots, Verifier};
use super::environment::user_file;
use super::error::invalid;
use super::parameters::Parameters;
use crate::actor::StoreError;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Mode {
    Disable,
    Allow,
    Prefer,
    Require,
    VerifyCa,
    VerifyFull,
}

const MODES: [(&str, Mode); 6] = [
    ("disable", Mode::Disable),
    ("allow", Mode::Allow),
    ("prefer", Mode::Prefer),
    ("require", Mode::Require),
    ("verify-ca", Mode::VerifyCa),
    ("verify-full", Mode::VerifyFull),
];

/// Each version of TLS, and its minor number.
const VERSIONS: [(&str, u8); 4] = [("TLSv1", 0), ("TLSv1.1", 1), ("TLSv1.2", 2), ("TLSv1.3", 3)];

enum Trust {
    Anything,
    System(Arc<Roots>),
    File(PathBuf),
}

/// The parameters that have no effect in plain text.
const TLS_PARAMETERS: [&str; 4] = [
    "sslrootcert",
    "sslcert",
    "sslkey",
    "ssl_min_protocol_version",
];

/// Takes `sslmode`, and strengthens it where plain text would bypass another parameter.
fn take_mode(parameters: &mut Parameters, url_has_roots: bool) -> Result<Mode, StoreError> {
    let asks_for_tls = TLS_PARAMETERS
        .iter()
        .any(|name| parameters.get(name).is_some());
    match parameters.take_choice("sslmode", &MODES)? {
        Some(Mode::Disable) if url_has_roots => Err(invalid(
            "`sslrootcert` cannot be combined with `sslmode=disable` or PGSSLMODE=disable; remove one",
        )),
        Some(Mode::Allow | Mode::Prefer) if asks_for_tls => Ok(Mode::Require),
        Some(mode) => Ok(mode),
        None if asks_for_tls => Ok(Mode::Require),
        None => Ok(Mode::Prefer),
    }
}

pub(super) struct Tls {
    mode: Mode,
    trust: Trust,
    name_check: NameCheck,
    certificate: Option<PathBuf>,
    key: Option<PathBuf>,
    versions: Vec<&'static SupportedProtocolVersion>,
    sends_name: bool,
}

impl Tls {
    /// `url_has_roots` is set if `sslrootcert` is in the URL itself, and not from the environment.
    pub(super) fn new(
        parameters: &mut Parameters,
        url_has_roots: bool,
    ) -> Result<Self, StoreError> {
        let mut mode = take_mode(parameters, url_has_roots)?;
        parameters.take_choice("sslcertmode", &[("allow", ())])?;
        let names_key = parameters.get("sslkey").is_some();
        let wants_system = parameters.get("sslrootcert").as_deref() == Some("system");
        let mut file = |name, default| {
            let default = user_file(&format!(".postgresql/{default}"), default);
            let given = parameters.take(name).map(PathBuf::from);
            given.or(default.filter(|file| file.exists()))
        };
        let roots = file("sslrootcert", "root.crt").filter(|_| !wants_system);
        let certificate = file("sslcert", "postgresql.crt");
        let key = file("sslkey", "postgresql.key");
        if names_key && certificate.is_none() && mode != Mode::Disable {
            return Err(invalid("`sslkey` needs an `sslcert`"));
        }
        // The optional modes accept plain text, so a check of the certificate would protect nothing.
        let trust = match roots.filter(|_| mode >= Mode::Require) {
            Some(file) => Trust::File(file),
            None if wants_system || mode >= Mode::VerifyCa => {
                // A public CA signs a certificate for anyone, so only the name means anything.
                mode = Mode::VerifyFull;
                let certificates = rustls_native_certs::load_native_certs().certs;
                Trust::System(Arc::new(roots_of(certificates, false)?))
            }
            None => Trust::Anything,
        };
        let name_check = match mode {
            Mode::VerifyFull => NameCheck::Requested,
            Mode::Require if url_has_roots => NameCheck::Implied,
            _ => NameCheck::Skipped,
        };
        let min = parameters.take_choice("ssl_min_protocol_version", &VERSIONS)?;
        let max = parameters.take_choice("ssl_max_protocol_version", &VERSIONS)?;
        let allowed = min.unwrap_or(0)..=max.unwrap_or(u8::MAX);
        let versions = [(3, &TLS13), (2, &TLS12)].into_iter();
        let versions =
            versions.filter_map(|(minor, version)| allowed.contains(&minor).then_some(version));
        let sends_name = parameters.take_choice("sslsni", &[("0", false), ("1", true)])?;
        Ok(Self {
            mode,
            trust,
            name_check,
            certificate,
            key,
            versions: versions.collect(),
            sends_name: sends_name.unwrap_or(true),
        })
    }

    /// Returns the modes in which to try a TCP connection, in order.
    pub(super) fn attempts(&self) -> &'static [SslMode] {
        match self.mode {
            Mode::Disable => &[SslMode::Disable],
            Mode::Allow => &[SslMode::Disable, SslMode::Require],
            Mode::Prefer => &[SslMode::Prefer, SslMode::Disable],
            _ => &[SslMode::Require],
        }
    }

    /// Reads the files, which blocks. `host` is the name that the server's certificate should have.
    pub(super) fn connector(&self, host: String) -> Result<MakeRustlsConnect, StoreError> {
        #[allow(
            deprecated,
            reason = "newer rustls prefers aws-lc-rs, which is harder to build"
        )]
        let provider = Arc::new(crypto::ring::default_provider());
        let verifier = Verifier {
            algorithms: provider.signature_verification_algorithms,
            roots: match &self.trust {
                Trust::Anything => None,
                Trust::System(roots) => Some(Arc::clone(roots)),
                Trust::File(file) => Some(Arc::new(roots_of(read("sslrootcert", file)?, true)?)),
            },
            host,
            name_check: self.name_check,
        };
        let identity = self.identity(&provider)?;
        let builder = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&self.versions)
            .map_err(|_| invalid("akt supports only TLSv1.2 and TLSv1.3"))?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier));
        let mut config = match identity {
            Some(identity) => builder.with_client_cert_resolver(Arc::new(identity)),
            None => builder.with_no_client_auth(),
        };
        config.enable_sni = self.sends_name;
        // The server requires this with `sslnegotiation=direct`.
        config.alpn_protocols = vec![b"postgresql".to_vec()];
        Ok(MakeRustlsConnect::new(config))
    }

    fn identity(&self, provider: &CryptoProvider) -> Result<Option<SingleCertAndKey>, StoreError> {
        let Some(certificate) = self
            .certificate
            .as_ref()
            .filter(|_| self.mode != Mode::Disable)
        else {
            return Ok(None);
        };
        let chain = read("sslcert", certificate)?;
        let file = self
            .key
            .as_ref()
            .ok_or_else(|| invalid("`sslcert` needs an `sslkey`"))?;
        let unusable = |error: &dyn Display| {
            invalid(format!(
                "sslkey {file:?}: {error}; it must be an unencrypted PEM key"
            ))
        };
        let key = PrivateKeyDer::from_pem_file(file).map_err(|error| unusable(&error))?;
        let key = provider.key_provider.load_private_key(key);
        let key = key.map_err(|error| unusable(&error))?;
        // `with_client_auth_cert` would parse the certificate, and refuse X.509 version 1.
        Ok(Some(CertifiedKey::new(chain, key).into()))
    }
}

fn read(parameter: &str, file: &Path) -> Result<Vec<CertificateDer<'static>>, StoreError> {
    match CertificateDer::pem_file_iter(file).and_then(Iterator::collect::<Result<Vec<_>, _>>) {
        Ok(certificates) if !certificates.is_empty() => Ok(certificates),
        Ok(_) => Err(invalid(format!(
            "{parameter} {file:?} has no PEM certificate"
        ))),
        Err(error) => Err(invalid(format!("{parameter} {file:?}: {error}"))),
    }
}

fn roots_of(
    certificates: Vec<CertificateDer<'static>>,
    is_private: bool,
) -> Result<Roots, StoreError> {
    let mut anchors = RootCertStore::empty();
    anchors.add_parsable_certificates(certificates.iter().cloned());
    if anchors.is_empty() {
        return Err(invalid(
            "no root certificate found; set `sslrootcert` to a PEM file",
        ));
    }
    let private = if is_private { certificates } else { Vec::new() };
    Ok(Roots { anchors, private })
}

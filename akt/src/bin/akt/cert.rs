//! Creates a certificate authority, and certificates for members and clients.

use std::fs::{self, OpenOptions};
use std::io::Write;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use rcgen::{
    BasicConstraints, Certificate, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose,
};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use serde_json::json;

use crate::args::{CertCommand, Leaf};
use crate::error::{Error, Result};
use crate::output::Output;

/// Certificates are backdated, in case the clock of a peer is behind.
const CLOCK_SKEW: Duration = Duration::from_secs(3600);

pub(crate) fn run(command: &CertCommand, output: Output) -> Result {
    let key = KeyPair::generate().map_err(Error::failed)?;
    let (dir, name, certificate) = match command {
        CertCommand::Ca { dir, days } => {
            fs::create_dir_all(dir).map_err(|error| file_error("create", dir, error))?;
            let certificate = valid_for(authority(&key), *days).self_signed(&key);
            (dir, "ca", certificate.map_err(Error::failed)?)
        }
        CertCommand::Node { leaf, server_name } => (
            &leaf.dir,
            &*leaf.name,
            issue(leaf, Some(server_name), &key)?,
        ),
        CertCommand::Client(leaf) => (&leaf.dir, &*leaf.name, issue(leaf, None, &key)?),
    };
    let key_path = dir.join(format!("{name}.key"));
    let certificate_path = dir.join(format!("{name}.crt"));
    create(&key_path, &key.serialize_pem(), 0o600)?;
    create(&certificate_path, &certificate.pem(), 0o644)
        .inspect_err(|_| drop(fs::remove_file(&key_path)))?;
    let [key, certificate] = [key_path, certificate_path].map(|path| path.display().to_string());
    output.print(&json!({ "certificate": certificate, "key": key }), || {
        vec![format!("wrote {certificate} and {key}")]
    })
}

/// The name derives from the key, so that signing needs only `ca.key`, and so that two authorities
/// differ during a rotation.
fn authority(key: &KeyPair) -> CertificateParams {
    let id = ring::digest::digest(&ring::digest::SHA256, key.public_key_raw());
    let id = hex::encode(id.as_ref().get(..8).unwrap_or_default());
    let mut params = CertificateParams::default();
    params
        .distinguished_name
        .push(DnType::CommonName, format!("akt CA {id}"));
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params
}

fn valid_for(mut params: CertificateParams, days: u16) -> CertificateParams {
    let now = rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(UnixTime::now().as_secs());
    params.not_before = now - CLOCK_SKEW;
    params.not_after = now + Duration::from_secs(u64::from(days) * 86_400);
    params
}

/// Only a member's certificate has a server name and allows server authentication.
fn issue(leaf: &Leaf, server_name: Option<&String>, key: &KeyPair) -> Result<Certificate> {
    let ca_path = leaf.dir.join("ca.crt");
    let key_path = leaf.dir.join("ca.key");
    let ca =
        CertificateDer::from_pem_file(&ca_path).map_err(|error| unreadable(&ca_path, error))?;
    let ca_key = fs::read_to_string(&key_path).map_err(|error| unreadable(&key_path, error))?;
    let ca_key = KeyPair::from_pem(&ca_key).map_err(|error| unreadable(&key_path, error))?;

    let names: Vec<_> = server_name
        .into_iter()
        .chain([&leaf.name])
        .cloned()
        .collect();
    let mut params = valid_for(
        CertificateParams::new(names).map_err(Error::failed)?,
        leaf.days,
    );
    params
        .distinguished_name
        .push(DnType::CommonName, leaf.name.as_str());
    params.use_authority_key_identifier_extension = true;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    params
        .extended_key_usages
        .extend(server_name.map(|_| ExtendedKeyUsagePurpose::ServerAuth));
    let issuer = Issuer::new(authority(&ca_key), ca_key);
    let certificate = params.signed_by(key, &issuer).map_err(Error::failed)?;

    let mut roots = rustls::RootCertStore::empty();
    roots.add(ca).map_err(|error| unreadable(&ca_path, error))?;
    #[allow(
        deprecated,
        reason = "newer rustls prefers aws-lc-rs, which is harder to build"
    )]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let verifier = WebPkiClientVerifier::builder_with_provider(roots.into(), provider).build();
    match verifier.map_err(Error::failed)?.verify_client_cert(
        certificate.der(),
        &[],
        UnixTime::now(),
    ) {
        Ok(_) => Ok(certificate),
        Err(_) => Err(Error::failed(
            "ca.crt and ca.key were not created together by `akt cert ca`",
        )),
    }
}

/// Fails if the path exists, even as a dangling symbolic link.
fn create(path: &Path, text: &str, mode: u32) -> Result {
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, mode);
    #[cfg(not(unix))]
    let _ = mode;
    let file = options.write(true).create_new(true).open(path);
    let mut file = file.map_err(|error| file_error("create", path, error))?;
    file.write_all(text.as_bytes())
        .and_then(|()| file.sync_all())
        .map_err(|error| {
            drop(fs::remove_file(path));
            file_error("write", path, error)
        })
}

fn unreadable(path: &Path, error: impl std::fmt::Display) -> Error {
    file_error(
        "read",
        path,
        format!("{error}; create the authority with `akt cert ca`"),
    )
}

fn file_error(action: &str, path: &Path, error: impl std::fmt::Display) -> Error {
    Error::Failed(format!("cannot {action} {}: {error}", path.display()))
}

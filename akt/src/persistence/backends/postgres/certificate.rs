//! Checks a server's certificate as libpq does.
//!
//! The recipes in PostgreSQL's manual make three kinds of certificate that rustls refuses: X.509
//! version 1, a self-signed CA that the server uses directly, and one that has only a common name.
//! They are accepted under the roots of an `sslrootcert` file, and never under the system's.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::{
    CertificateDer, ServerName, SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer, UnixTime,
};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, DigitallySignedStruct, Error, OtherError, RootCertStore, SignatureScheme,
};
use webpki::RawPublicKeyEntity;
use x509_cert::der::oid::ObjectIdentifier;
use x509_cert::der::oid::db::rfc4519::COMMON_NAME;
use x509_cert::der::oid::db::rfc5280::{ID_CE_NAME_CONSTRAINTS, ID_CE_SUBJECT_ALT_NAME};
use x509_cert::der::{Decode, Encode};
use x509_cert::{Certificate, Version};

#[derive(Debug)]
pub(super) struct Roots {
    pub(super) anchors: RootCertStore,
    /// The same certificates if they are from a file, and otherwise none.
    pub(super) private: Vec<CertificateDer<'static>>,
}

/// What happens if the certificate is for another host.
///
/// libpq checks the name only for `verify-full`. akt also checks it if the URL has `sslrootcert`,
/// unless the mode is `verify-ca`.
#[derive(Clone, Copy, Debug)]
pub(super) enum NameCheck {
    Skipped,
    /// The connection fails, although `psql` would make it.
    Implied,
    /// The connection fails.
    Requested,
}

#[derive(Debug, thiserror::Error)]
#[error(
    "the server's certificate is not valid for {0:?}; with `sslrootcert` in the URL, akt checks the \
     host name unless you set `sslmode=verify-ca`"
)]
struct NameMismatch(String);

#[derive(Debug)]
pub(super) struct Verifier {
    pub(super) algorithms: WebPkiSupportedAlgorithms,
    /// Without roots, any certificate is accepted, as `sslmode=prefer` and `require` specify.
    pub(super) roots: Option<Arc<Roots>>,
    /// The name that the certificate should have.
    pub(super) host: String,
    pub(super) name_check: NameCheck,
}

impl Verifier {
    fn check_issuer(
        &self,
        roots: &Roots,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let algorithms = self.algorithms.all;
        let checked = ParsedCertificate::try_from(leaf).and_then(|leaf| {
            verify_server_cert_signed_by_trust_anchor(
                &leaf,
                &roots.anchors,
                intermediates,
                now,
                algorithms,
            )
        });
        if checked.is_ok() || roots.private.is_empty() {
            return checked;
        }
        let parsed = parse(leaf)?;
        if !roots
            .private
            .iter()
            .any(|root| root.as_ref() == leaf.as_ref())
        {
            if parsed.tbs_certificate().version() != Version::V1 {
                return checked;
            }
            // Version 1 has no extensions to check. Its issuer must be a root itself.
            let mut issuers = roots.private.iter().filter_map(|root| parse(root).ok());
            if !issuers.any(|issuer| self.is_issued_by(&parsed, &issuer).unwrap_or(false)) {
                return Err(CertificateError::UnknownIssuer.into());
            }
        }
        let validity = parsed.tbs_certificate().validity();
        if now.as_secs() < validity.not_before.to_unix_duration().as_secs() {
            Err(CertificateError::NotValidYet.into())
        } else if now.as_secs() > validity.not_after.to_unix_duration().as_secs() {
            Err(CertificateError::Expired.into())
        } else {
            Ok(())
        }
    }

    fn on_other_name(&self, error: Error) -> Result<(), Error> {
        match self.name_check {
            NameCheck::Skipped => Ok(()),
            NameCheck::Implied => Err(OtherError(Arc::new(NameMismatch(self.host.clone()))).into()),
            NameCheck::Requested => Err(error),
        }
    }

    fn is_issued_by(&self, leaf: &Certificate, issuer: &Certificate) -> Result<bool, Error> {
        if leaf.tbs_certificate().issuer() != issuer.tbs_certificate().subject()
            || has_extension(issuer, ID_CE_NAME_CONSTRAINTS)
        {
            return Ok(false);
        }
        // rustls identifies an algorithm by this encoding without its header.
        let used = encode(leaf.signature_algorithm())?;
        let all = self.algorithms.all.iter().copied();
        let algorithms =
            all.filter(|algorithm| used.get(2..) == Some(&*algorithm.signature_alg_id()));
        let signed = encode(leaf.tbs_certificate())?;
        is_signed(issuer, algorithms, &signed, leaf.signature().raw_bytes())
    }
}

fn check_name(
    roots: &Roots,
    leaf: &CertificateDer<'_>,
    intermediates: &[CertificateDer<'_>],
    host: &str,
) -> Result<(), Error> {
    let name = ServerName::try_from(host).map_err(|_| CertificateError::NotValidForName.into());
    let checked =
        name.and_then(|name| verify_server_name(&ParsedCertificate::try_from(leaf)?, &name));
    if checked.is_ok() || roots.private.is_empty() {
        return checked;
    }
    let leaf = parse(leaf)?;
    // rustls has applied a CA's name constraints only to the alternative names.
    let may_constrain = |issuer: &CertificateDer<'_>| match parse(issuer) {
        Ok(issuer) => has_extension(&issuer, ID_CE_NAME_CONSTRAINTS),
        Err(_) => true,
    };
    if has_extension(&leaf, ID_CE_SUBJECT_ALT_NAME)
        || intermediates.iter().any(may_constrain)
        || roots
            .anchors
            .roots
            .iter()
            .any(|root| root.name_constraints.is_some())
    {
        return checked;
    }
    let mut attributes = leaf.tbs_certificate().subject().iter();
    match attributes.find(|attribute| attribute.oid == COMMON_NAME) {
        Some(name) if matches_host(name.value.value(), host) => Ok(()),
        _ => Err(CertificateError::NotValidForName.into()),
    }
}

/// A leading `*` stands for one label.
fn matches_host(pattern: &[u8], host: &str) -> bool {
    match (pattern.strip_prefix(b"*."), host.split_once('.')) {
        (Some(domain), Some((_, rest))) => domain.eq_ignore_ascii_case(rest.as_bytes()),
        _ => pattern.eq_ignore_ascii_case(host.as_bytes()),
    }
}

fn parse(certificate: &CertificateDer<'_>) -> Result<Certificate, Error> {
    Certificate::from_der(certificate).map_err(|_| CertificateError::BadEncoding.into())
}

fn encode(value: &impl Encode) -> Result<Vec<u8>, Error> {
    value
        .to_der()
        .map_err(|_| CertificateError::BadEncoding.into())
}

fn has_extension(certificate: &Certificate, id: ObjectIdentifier) -> bool {
    let mut extensions = certificate
        .tbs_certificate()
        .extensions()
        .into_iter()
        .flatten();
    extensions.any(|extension| extension.extn_id == id)
}

fn public_key(certificate: &Certificate) -> Result<SubjectPublicKeyInfoDer<'static>, Error> {
    encode(certificate.tbs_certificate().subject_public_key_info()).map(Into::into)
}

fn is_signed(
    signer: &Certificate,
    mut algorithms: impl Iterator<Item = &'static dyn SignatureVerificationAlgorithm>,
    message: &[u8],
    signature: &[u8],
) -> Result<bool, Error> {
    let key = public_key(signer)?;
    let key = RawPublicKeyEntity::try_from(&key).map_err(|_| CertificateError::BadEncoding)?;
    Ok(algorithms.any(|algorithm| key.verify_signature(algorithm, message, signature).is_ok()))
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if let Some(roots) = &self.roots {
            self.check_issuer(roots, leaf, intermediates, now)?;
            if let Err(error) = check_name(roots, leaf, intermediates, &self.host) {
                self.on_other_name(error)?;
            }
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        if ParsedCertificate::try_from(certificate).is_ok() {
            return crypto::verify_tls12_signature(message, certificate, signed, &self.algorithms);
        }
        let schemes = self.algorithms.mapping.iter();
        let algorithms = schemes
            .filter(|(scheme, _)| *scheme == signed.scheme)
            .flat_map(|(_, algorithms)| algorithms.iter().copied());
        if is_signed(
            &parse(certificate)?,
            algorithms,
            message,
            signed.signature(),
        )? {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            Err(CertificateError::BadSignature.into())
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = match ParsedCertificate::try_from(certificate) {
            Ok(parsed) => parsed.subject_public_key_info(),
            Err(_) => public_key(&parse(certificate)?)?,
        };
        crypto::verify_tls13_signature_with_raw_key(message, &key, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

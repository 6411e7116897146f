//! TLS identities. Every connection is mutually authenticated, so one identity covers both messages
//! and gossip.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, PKCS_ED25519, SanType,
};
use ring::hmac;
use rustls::CertificateError::{BadSignature, ExpiredContext, UnknownIssuer};
use rustls::Error::InvalidCertificate;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{
    CertificateDer, CertificateRevocationListDer, PrivateKeyDer, PrivatePkcs8KeyDer, ServerName,
    UnixTime,
};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::{CipherSuite, RootCertStore, SignatureScheme};

use crate::remote::PeerCertificate;

/// The name that the certificate of every node carries, unless [`Identity::server_name`] says
/// otherwise.
const DEFAULT_NAME: &str = "akt";
/// Provides domain separation from other uses of the same phrase.
const DERIVATION_SALT: &[u8] = b"akt development identity, version 1";
const DERIVATION_PURPOSE: &[u8] = b"ed25519 certificate authority";
/// An Ed25519 private key in PKCS#8 v1 is this, then the 32 bytes of the seed.
const PKCS8_ED25519: [u8; 16] = [
    0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x04, 0x22, 0x04, 0x20,
];

/// An error returned when creating an identity fails.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum IdentityError {
    /// The phrase of a development identity is empty.
    #[error("the phrase is empty; use a secret that only the nodes of the cluster know")]
    EmptyPhrase,
    /// The input has no PEM section of the expected type.
    #[error("no {what} found; pass the contents of a PEM file")]
    Pem {
        /// The expected section type.
        what: &'static str,
        /// The parser error.
        #[source]
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// The certificate and key do not match, or their type is unsupported.
    #[error(
        "invalid certificate or private key; check that the key belongs to the first certificate"
    )]
    Unusable(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// A file cannot be read.
    #[error("cannot read {path:?}: {error}")]
    File {
        /// The path of the file.
        path: std::path::PathBuf,
        /// The operating system error.
        error: std::io::Error,
    },
    /// Peers would reject this node's certificate, for example because it has expired.
    #[error("this node's certificate is not valid: {0}")]
    Rejected(String),
}

/// A node's TLS identity: its certificate, private key and trusted authorities.
///
/// # Security
/// A node certificate is not bound to an address, so its holder can impersonate any member. Give
/// other programs client certificates: see [`RemoteBuilder::authorize`](crate::remote::RemoteBuilder::authorize).
///
/// ```no_run
/// use akt::remote::Identity;
///
/// let identity = Identity::development("a phrase that all nodes know")?;
/// # Ok::<(), akt::remote::IdentityError>(())
/// ```
#[derive(Clone)]
pub struct Identity {
    parts: Arc<Parts>,
    name: ServerName<'static>,
    crls: Arc<[CertificateRevocationListDer<'static>]>,
    /// The files to reload from.
    pub(super) files: Option<Box<super::reload::Files>>,
}

struct Parts {
    authorities: Vec<CertificateDer<'static>>,
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
    /// A secret that stays the same when the node restarts.
    secret: hmac::Key,
}

impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Identity")
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}

impl Identity {
    /// Creates a development identity whose certificate authority is derived from `phrase`.
    ///
    /// Only processes with the same phrase trust each other. Each call generates a new certificate.
    ///
    /// Anyone who knows the phrase can join the cluster, so use a long random one where that
    /// matters. In production, use [`Identity::from_pem`] with your own certificate authority.
    ///
    /// # Errors
    /// Returns [`IdentityError::EmptyPhrase`] if the phrase is empty.
    pub fn development(phrase: &str) -> Result<Self, IdentityError> {
        Self::derived(phrase, None)
    }

    /// Like [`development`](Self::development), but creates a client certificate with this DNS name,
    /// for testing authorization.
    ///
    /// # Errors
    /// Fails if the phrase is empty or the name is not ASCII.
    pub fn development_client(phrase: &str, name: &str) -> Result<Self, IdentityError> {
        Self::derived(phrase, Some(name))
    }

    fn derived(phrase: &str, client: Option<&str>) -> Result<Self, IdentityError> {
        if phrase.is_empty() {
            return Err(IdentityError::EmptyPhrase);
        }
        let (authority, issuer) = derived_authority(phrase)?;
        let key = KeyPair::generate_for(&PKCS_ED25519).map_err(unusable)?;
        let mut leaf = CertificateParams::new(vec![client.unwrap_or(DEFAULT_NAME).to_owned()])
            .map_err(unusable)?;
        leaf.distinguished_name.push(DnType::CommonName, "akt node");

        leaf.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        leaf.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        if client.is_none() {
            leaf.extended_key_usages
                .push(ExtendedKeyUsagePurpose::ServerAuth);
            let uri = "spiffe://akt/node".try_into().map_err(unusable)?;
            leaf.subject_alt_names.push(SanType::URI(uri));
        }
        let certificate = leaf.signed_by(&key, &issuer).map_err(unusable)?;
        Self::new(
            vec![authority],
            vec![certificate.der().clone()],
            PrivatePkcs8KeyDer::from(key.serialize_der()).into(),
            Some(phrase),
        )
    }

    /// Creates an identity from the PEM-encoded trusted authorities, certificate chain and private
    /// key.
    ///
    /// Node certificates must be valid for both client and server authentication, and for the name
    /// `akt` or the one set with [`server_name`](Self::server_name).
    ///
    /// # Errors
    /// Returns [`IdentityError::Pem`] if an input lacks the expected section, or
    /// [`IdentityError::Unusable`] if the certificates and key do not match.
    pub fn from_pem(
        authorities: &str,
        certificates: &str,
        key: &str,
    ) -> Result<Self, IdentityError> {
        let key =
            PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(|source| IdentityError::Pem {
                what: "private key",
                source: source.into(),
            })?;
        Self::new(
            sections_of(authorities, "authority certificate")?,
            sections_of(certificates, "certificate")?,
            key,
            None,
        )
    }

    /// Sets the name that peer certificates must be valid for. Defaults to `akt`.
    ///
    /// # Errors
    /// Returns [`IdentityError::Unusable`] if `name` is not a valid DNS name.
    pub fn server_name(mut self, name: &str) -> Result<Self, IdentityError> {
        self.name = ServerName::try_from(name.to_owned()).map_err(unusable)?;
        Ok(self)
    }

    /// Rejects the certificates in these PEM-encoded revocation lists, replacing any earlier lists.
    ///
    /// Certificates of an authority without a list are accepted, and an expired list still applies.
    ///
    /// # Errors
    /// Fails if `pem` contains no list, or an invalid one.
    pub fn with_crls(mut self, pem: &str) -> Result<Self, IdentityError> {
        self.crls = sections_of(pem, "certificate revocation list")?.into();
        self.client_verifier()?;
        Ok(self)
    }

    /// Keeps the settings of `previous` that do not come from files.
    pub(super) fn inheriting(self, previous: &Self) -> Self {
        Self {
            parts: self.parts,
            ..previous.clone()
        }
    }

    fn new(
        authorities: Vec<CertificateDer<'static>>,
        chain: Vec<CertificateDer<'static>>,
        key: PrivateKeyDer<'static>,
        phrase: Option<&str>,
    ) -> Result<Self, IdentityError> {
        // A development key is new in every process, so its phrase is the stable secret.
        let secret = hmac::Key::new(
            hmac::HMAC_SHA256,
            phrase.map_or(key.secret_der(), str::as_bytes),
        );
        let name = ServerName::try_from(DEFAULT_NAME).map_err(unusable)?;
        let identity = Self {
            parts: Arc::new(Parts {
                authorities,
                chain,
                key,
                secret,
            }),
            name,
            crls: Arc::default(),
            files: None,
        };
        // Build both configurations to report errors before the first connection.
        identity.server_config()?;
        identity.client_config()?;
        Ok(identity)
    }

    pub(crate) fn expected_name(&self) -> String {
        self.name.to_str().into_owned()
    }

    /// Derives key material that is the same after a restart with this identity.
    pub(crate) fn derive(&self, purpose: &str) -> hmac::Tag {
        hmac::sign(&self.parts.secret, purpose.as_bytes())
    }

    pub(crate) fn server_config(&self) -> Result<rustls::ServerConfig, IdentityError> {
        let mut config = rustls::ServerConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&rustls::version::TLS13])
            .map_err(unusable)?
            .with_client_cert_verifier(self.client_verifier()?)
            .with_single_cert(self.parts.chain.clone(), self.parts.key.clone_key())
            .map_err(unusable)?;
        // A resumed session would skip the check for an expired certificate.
        config.send_tls13_tickets = 0;
        Ok(config)
    }

    pub(crate) fn client_config(&self) -> Result<rustls::ClientConfig, IdentityError> {
        rustls::ClientConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&rustls::version::TLS13])
            .map_err(unusable)?
            .with_webpki_verifier(self.server_verifier()?)
            .with_client_auth_cert(self.parts.chain.clone(), self.parts.key.clone_key())
            .map_err(unusable)
    }

    fn client_verifier(&self) -> Result<Arc<dyn ClientCertVerifier>, IdentityError> {
        WebPkiClientVerifier::builder_with_provider(self.roots()?, provider())
            .with_crls(self.crls.iter().cloned())
            .allow_unknown_revocation_status()
            .build()
            .map_err(unusable)
    }

    fn server_verifier(&self) -> Result<Arc<WebPkiServerVerifier>, IdentityError> {
        WebPkiServerVerifier::builder_with_provider(self.roots()?, provider())
            .with_crls(self.crls.iter().cloned())
            .allow_unknown_revocation_status()
            .build()
            .map_err(unusable)
    }

    /// Checks this node's certificate as its peers would.
    pub(crate) fn check(&self, is_client: bool) -> Result<(), IdentityError> {
        let Some((leaf, rest)) = self.parts.chain.split_first() else {
            return Ok(());
        };
        let as_client = self
            .client_verifier()?
            .verify_client_cert(leaf, rest, UnixTime::now());
        let as_server = self.server_verifier()?.verify_server_cert(
            leaf,
            rest,
            &self.name,
            &[],
            UnixTime::now(),
        );
        match as_client.and(if is_client {
            Ok(())
        } else {
            as_server.map(drop)
        }) {
            // Peers may trust an authority that this node does not.
            Ok(_) | Err(InvalidCertificate(UnknownIssuer | BadSignature)) => Ok(()),
            Err(InvalidCertificate(reason)) => Err(IdentityError::Rejected(reason.to_string())),
            Err(error) => Err(unusable(error)),
        }
    }

    /// Returns `false` if the certificate of a connected peer would no longer be accepted.
    pub(super) fn trusts(&self, chain: &[CertificateDer<'_>]) -> bool {
        let (Some((leaf, rest)), Ok(verifier)) = (chain.split_first(), self.client_verifier())
        else {
            return false;
        };
        verifier
            .verify_client_cert(leaf, rest, UnixTime::now())
            .is_ok()
            || self.accepts_as_node(chain)
    }

    /// Returns the time until the first certificate of `chain` is invalid.
    pub(super) fn time_left(&self, chain: &[CertificateDer<'_>]) -> Duration {
        // rustls reveals the expiry time only in its error.
        let far_future = UnixTime::since_unix_epoch(Duration::from_secs(1 << 40));
        let verdict = chain.first().zip(self.client_verifier().ok());
        match verdict.map(|(leaf, verifier)| verifier.verify_client_cert(leaf, &[], far_future)) {
            Some(Err(InvalidCertificate(ExpiredContext { not_after, .. }))) => Duration::from_secs(
                (not_after.as_secs() + 1).saturating_sub(UnixTime::now().as_secs()),
            ),
            _ => Duration::MAX,
        }
    }

    pub(super) fn chain(&self) -> &[CertificateDer<'static>] {
        &self.parts.chain
    }

    /// Returns this node's certificate as its peers see it.
    pub(in crate::remote) fn certificate(&self) -> Option<PeerCertificate> {
        PeerCertificate::new(self.chain(), self.accepts_as_node(self.chain()))
    }

    /// Signs a message with this node's key. See [`is_signed_by`].
    pub(super) fn sign(&self, message: &[u8]) -> Option<(SignatureScheme, Vec<u8>)> {
        let provider = provider();
        let key = provider
            .key_provider
            .load_private_key(self.parts.key.clone_key());
        let schemes = provider
            .signature_verification_algorithms
            .supported_schemes();
        let signer = key.ok()?.choose_scheme(&schemes)?;
        Some((signer.scheme(), signer.sign(message).ok()?))
    }

    pub(in crate::remote) fn accepts_as_node(&self, chain: &[CertificateDer<'_>]) -> bool {
        let verifier = self.server_verifier().ok();
        chain
            .split_first()
            .zip(verifier)
            .is_some_and(|((leaf, rest), verifier)| {
                verifier
                    .verify_server_cert(leaf, rest, &self.name, &[], UnixTime::now())
                    .is_ok()
            })
    }

    fn roots(&self) -> Result<Arc<RootCertStore>, IdentityError> {
        let mut roots = RootCertStore::empty();
        for authority in &self.parts.authorities {
            roots.add(authority.clone()).map_err(unusable)?;
        }
        Ok(Arc::new(roots))
    }
}

/// Returns `true` if `signature` was made over `message` with the key of `certificate`.
pub(super) fn is_signed_by(
    certificate: &CertificateDer<'_>,
    message: &[u8],
    scheme: SignatureScheme,
    signature: &[u8],
) -> bool {
    let mut known = provider().signature_verification_algorithms.mapping.iter();
    let algorithm = known
        .find(|(known, _)| *known == scheme)
        .and_then(|(_, algorithms)| algorithms.first());
    webpki::EndEntityCert::try_from(certificate).is_ok_and(|leaf| {
        algorithm.is_some_and(|algorithm| {
            leaf.verify_signature(*algorithm, message, signature)
                .is_ok()
        })
    })
}

/// Never the process's default: with two providers compiled in, rustls could not choose.
fn provider() -> Arc<CryptoProvider> {
    #[allow(
        deprecated,
        reason = "newer rustls prefers aws-lc-rs, which is harder to build"
    )]
    let mut provider = rustls::crypto::ring::default_provider();
    // AES-128 is faster than rustls's first choice, and as strong as the key exchange.
    provider
        .cipher_suites
        .sort_by_key(|suite| suite.suite() != CipherSuite::TLS13_AES_128_GCM_SHA256);
    Arc::new(provider)
}

fn unusable(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> IdentityError {
    IdentityError::Unusable(error.into())
}

fn sections_of<T: PemObject>(pem: &str, what: &'static str) -> Result<Vec<T>, IdentityError> {
    let found: Vec<_> = T::pem_slice_iter(pem.as_bytes())
        .collect::<Result<_, _>>()
        .map_err(|source| IdentityError::Pem {
            what,
            source: source.into(),
        })?;
    if found.is_empty() {
        return Err(IdentityError::Pem {
            what,
            source: "no matching PEM section".into(),
        });
    }
    Ok(found)
}

/// Derives a certificate authority deterministically from a phrase.
fn derived_authority(
    phrase: &str,
) -> Result<(CertificateDer<'static>, Issuer<'static, KeyPair>), IdentityError> {
    let mut pkcs8 = PKCS8_ED25519.to_vec();
    pkcs8.extend_from_slice(&derived_seed(phrase)?);
    let key =
        KeyPair::from_pkcs8_der_and_sign_algo(&PrivatePkcs8KeyDer::from(pkcs8), &PKCS_ED25519)
            .map_err(unusable)?;
    let mut authority = CertificateParams::new(Vec::new()).map_err(unusable)?;
    authority
        .distinguished_name
        .push(DnType::CommonName, "akt development authority");
    authority.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    authority.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    let certificate = authority.self_signed(&key).map_err(unusable)?;
    Ok((certificate.der().clone(), Issuer::new(authority, key)))
}

fn derived_seed(phrase: &str) -> Result<[u8; 32], IdentityError> {
    let mut seed = [0; 32];
    ring::hkdf::Salt::new(ring::hkdf::HKDF_SHA256, DERIVATION_SALT)
        .extract(phrase.as_bytes())
        .expand(&[DERIVATION_PURPOSE], ring::hkdf::HKDF_SHA256)
        .and_then(|okm| okm.fill(&mut seed))
        .map_err(|_| unusable("invalid output length for key derivation"))?;
    Ok(seed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_phrase_gives_the_same_authority_everywhere() {
        let golden = derived_seed("a shared phrase").unwrap();
        assert_eq!(golden[..4], [198, 108, 85, 253]);
        assert_ne!(golden, derived_seed("another phrase").unwrap());
        let (a, _) = derived_authority("a shared phrase").unwrap();
        let (b, _) = derived_authority("a shared phrase").unwrap();
        assert_eq!(a, b);
    }

    #[test]
    fn a_signature_is_valid_only_for_its_key_and_message() {
        let [own, other] = ["p"; 2].map(|phrase| Identity::development(phrase).unwrap());
        let (scheme, signature) = own.sign(b"one").unwrap();
        assert!(is_signed_by(&own.chain()[0], b"one", scheme, &signature));
        assert!(!is_signed_by(&own.chain()[0], b"two", scheme, &signature));
        assert!(!is_signed_by(&other.chain()[0], b"one", scheme, &signature));
    }

    #[test]
    fn bad_parts_are_refused_with_a_reason() {
        assert!(matches!(
            Identity::development(""),
            Err(IdentityError::EmptyPhrase)
        ));
        let missing = Identity::from_pem("", "", "");
        assert!(matches!(
            missing,
            Err(IdentityError::Pem {
                what: "private key",
                ..
            })
        ));
        let key = KeyPair::generate_for(&PKCS_ED25519)
            .unwrap()
            .serialize_pem();
        let missing = Identity::from_pem("nothing", "", &key);
        assert!(matches!(
            missing,
            Err(IdentityError::Pem {
                what: "authority certificate",
                ..
            })
        ));
    }

    #[test]
    fn pem_identities_are_checked_as_a_whole() {
        let authority_key = KeyPair::generate_for(&PKCS_ED25519).unwrap();
        let mut authority = CertificateParams::new(Vec::new()).unwrap();
        authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let authority_pem = authority.self_signed(&authority_key).unwrap().pem();
        let issuer = Issuer::new(authority, authority_key);
        let key = KeyPair::generate_for(&PKCS_ED25519).unwrap();
        let leaf = CertificateParams::new(vec!["akt".to_owned()])
            .unwrap()
            .signed_by(&key, &issuer)
            .unwrap();
        assert!(Identity::from_pem(&authority_pem, &leaf.pem(), &key.serialize_pem()).is_ok());
        let other = KeyPair::generate_for(&PKCS_ED25519).unwrap();
        let wrong = Identity::from_pem(&authority_pem, &leaf.pem(), &other.serialize_pem());
        assert!(matches!(wrong, Err(IdentityError::Unusable(_))));
    }
}

//! Keeps a connection open only while the peer's certificate is valid.
//!
//! TLS checks a certificate once, and QUIC cannot repeat the handshake. So that a rotation does not
//! close connections when the old certificate expires, a node presents its new certificate on each
//! one. It proves that it has the key by signing keying material exported from that connection.

use std::time::Duration;

use bytes::Bytes;
use quinn::Side;
use rustls::pki_types::CertificateDer;
use serde::{Deserialize, Serialize};

use crate::base::time;
use crate::remote::authorize::{PeerCertificate, chain_of};
use crate::remote::node_id::restricted_addr;
use crate::remote::quic::connection::Shared;
use crate::remote::quic::endpoint::CLOSE_CODE;
use crate::remote::quic::identity::{self, Identity};
use crate::remote::{Permissions, Remote, Request};

/// The longest time between two checks, since an intermediate certificate can expire first.
const CHECK_INTERVAL: Duration = Duration::from_secs(600);
const EXPORTER_LABEL: &[u8] = b"EXPORTER-akt-certificate-renewal";
/// Keeps the signature from being valid in any other protocol.
const SIGNATURE_CONTEXT: &[u8] = b"akt certificate renewal, version 1\0";

/// Replaces the certificate chain that the sender presented in the handshake.
#[derive(Clone, Serialize, Deserialize)]
pub(in crate::remote) struct Renewal {
    chain: Vec<Bytes>,
    /// A TLS signature scheme.
    scheme: u16,
    signature: Bytes,
}

impl Request for Renewal {
    const NAME: &'static str = "akt.certificate.renewal";
    const REQUIRES: Permissions = Permissions::NONE;
    type Response = ();
}

impl Remote {
    pub(in crate::remote) fn serve_renewals(&self) {
        self.handle_with(|_, caller, renewal: Renewal| {
            caller.renewal.send_replace(Some(renewal));
            async {}
        });
    }
}

impl Shared {
    /// Closes the connection once the peer's certificate has expired or is no longer trusted.
    pub(super) async fn watch_certificates(self) -> Option<()> {
        let mut chain = chain_of(&self.connection)?;
        let mut reloads = self.core.reloads.subscribe();
        let mut renewals = self.caller.renewal.subscribe();
        if renewals.borrow().is_some() {
            renewals.mark_changed();
        }
        if *reloads.borrow() {
            // The handshake may have used the previous identity.
            reloads.mark_changed();
        }
        loop {
            let left = self.core.identity()?.time_left(&chain);
            tokio::select! {
                biased;
                _ = self.connection.closed() => return None,
                Ok(()) = reloads.changed() => {
                    self.present(&self.core.identity()?);
                }
                () = time::sleep(left.min(CHECK_INTERVAL)) => {}
                Ok(()) = renewals.changed() => {}
            }
            // A rejected renewal is verified again, since it can become valid: this node's clock may
            // be behind, or it may not have the new authority yet.
            let renewal = renewals.borrow_and_update().clone();
            match renewal.map(|renewal| self.verify(&renewal)) {
                Some(Some(renewed)) => chain = renewed,
                Some(None) => {
                    tracing::debug!(peer = %self.caller.node, "ignored a renewed certificate")
                }
                None => {}
            }
            if !self.core.identity()?.trusts(&chain) {
                tracing::warn!(peer = %self.caller.node, "closing a connection: certificate expired or no longer trusted");
                self.connection.close(
                    CLOSE_CODE,
                    b"the certificate has expired or is no longer trusted",
                );
                return None;
            }
        }
    }

    /// Returns what `signer` must sign. It differs by side, so a proof cannot be reflected.
    fn challenge(&self, signer: Side) -> Option<Vec<u8>> {
        let mut secret = [0; 32];
        let side = [u8::from(signer.is_client())];
        self.connection
            .export_keying_material(&mut secret, EXPORTER_LABEL, &side)
            .ok()?;
        Some([SIGNATURE_CONTEXT, &secret].concat())
    }

    /// Sends the peer the new certificate chain, with a signature that proves that this node has its key.
    fn present(&self, identity: &Identity) -> Option<()> {
        let (scheme, signature) = identity.sign(&self.challenge(self.connection.side())?)?;
        let renewal = Renewal {
            chain: identity
                .chain()
                .iter()
                .map(|der| der.to_vec().into())
                .collect(),
            scheme: scheme.into(),
            signature: signature.into(),
        };
        let remote = Remote::of_core(self.core.clone());
        drop(remote.request(self.peer.addr, &renewal));
        Some(())
    }

    /// Returns the new chain if a new connection with it would get the same permissions and address.
    fn verify(&self, renewal: &Renewal) -> Option<Vec<CertificateDer<'static>>> {
        let own = self.core.identity()?;
        let caller = &self.caller;
        let chain: Vec<CertificateDer<'static>> = renewal
            .chain
            .iter()
            .map(|der| der.to_vec().into())
            .collect();
        let challenge = self.challenge(!self.connection.side())?;
        if !own.trusts(&chain)
            || !identity::is_signed_by(
                chain.first()?,
                &challenge,
                renewal.scheme.into(),
                &renewal.signature,
            )
        {
            return None;
        }
        let certificate = PeerCertificate::new(&chain, own.accepts_as_node(&chain))?;
        let foreign = self.peer.datacenter();
        let permissions =
            self.core
                .permissions_in(foreign.as_deref(), caller.node.addr, &certificate);
        let keeps_address = caller.permissions == Permissions::MEMBER
            || foreign.is_some()
            || self.connection.side().is_client()
            || restricted_addr(certificate.holder(), caller.node.addr) == caller.node.addr;
        (keeps_address && permissions == Ok(caller.permissions)).then_some(chain)
    }
}

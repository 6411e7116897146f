//! Verifies JWTs against an issuer's key set (JWKS), which is refreshed in the background.
//!
//! To rotate a key, the issuer publishes the new one at least one refresh before it signs with it, and
//! removes the old one once its tokens have expired. An unknown key ID causes no fetch, so callers
//! cannot overload the issuer.

use std::sync::Arc;
use std::time::Duration;

use akt::actor::Caller;
use akt::http::Api;
use arc_swap::ArcSwap;
use axum::Router;
use axum::http::request::Parts;
use jsonwebtoken::jwk::JwkSet;
use jsonwebtoken::{Algorithm, DecodingKey, Validation, decode, decode_header};

const FETCH_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(serde::Deserialize)]
struct Claims {
    sub: String,
}

pub struct Verifier {
    keys: ArcSwap<JwkSet>,
    validation: Validation,
}

impl Verifier {
    pub fn new(issuer: &str, audience: &str, keys: JwkSet) -> Arc<Self> {
        // Name the issuer's algorithm here. Never take it from the token.
        let mut validation = Validation::new(Algorithm::ES256);
        validation.set_issuer(&[issuer]);
        validation.set_audience(&[audience]);
        validation.set_required_spec_claims(&["exp", "iss", "aud", "sub"]);
        validation.validate_nbf = true;
        let keys = ArcSwap::from_pointee(keys);
        Arc::new(Self { keys, validation })
    }

    /// Spawn this with a function that gets the issuer's `jwks_uri` over HTTPS.
    pub async fn refresh<F>(self: Arc<Self>, interval: Duration, fetch: impl Fn() -> F)
    where
        F: Future<Output = anyhow::Result<JwkSet>>,
    {
        loop {
            tokio::time::sleep(interval).await;
            match tokio::time::timeout(FETCH_TIMEOUT, fetch()).await {
                Ok(Ok(keys)) => self.keys.store(Arc::new(keys)),
                failure => tracing::warn!(?failure, "keeping the previous JWT keys"),
            }
        }
    }

    fn authenticate(&self, request: &Parts) -> Option<Caller> {
        let header = request.headers.get("authorization")?.to_str().ok()?;
        let token = header.strip_prefix("Bearer ")?;
        let id = decode_header(token).ok()?.kid?;
        let key = DecodingKey::from_jwk(self.keys.load().find(&id)?).ok()?;
        let claims: Claims = decode(token, &key, &self.validation).ok()?.claims;
        Some(Caller::new(claims.sub))
    }
}

/// Lets users call the grains whose key is their token's subject.
pub fn protect(api: Api, verifier: Arc<Verifier>) -> Router {
    api.authorize(
        move |request| verifier.authenticate(request),
        |call| call.caller().user() == Some(call.key()),
    )
}

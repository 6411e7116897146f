//! The bearer tokens of the API.

use axum::http::{HeaderMap, header};
use ring::hmac;
use ring::rand::{SecureRandom, SystemRandom};

use crate::admin::error::AdminError;

pub(super) struct Token {
    text: String,
    /// Tokens are compared through their MACs, in constant time and independently of their length.
    key: hmac::Key,
    tag: hmac::Tag,
}

impl Token {
    /// Generates a token if there is none.
    pub(super) fn new(text: Option<String>) -> Result<Self, AdminError> {
        let random = SystemRandom::new();
        let mut bytes = [0; 16];
        random.fill(&mut bytes).map_err(|_| AdminError::Random)?;
        let text = text.unwrap_or_else(|| format!("{:032x}", u128::from_le_bytes(bytes)));
        if !(16..=512).contains(&text.len()) || !text.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(AdminError::InvalidToken);
        }
        let key =
            hmac::Key::generate(hmac::HMAC_SHA256, &random).map_err(|_| AdminError::Random)?;
        let tag = hmac::sign(&key, text.as_bytes());
        Ok(Self { text, key, tag })
    }

    pub(super) fn expose(&self) -> &str {
        &self.text
    }

    pub(super) fn authorizes(&self, headers: &HeaderMap) -> bool {
        let credentials = headers.get(header::AUTHORIZATION);
        let parts = credentials.and_then(|value| value.to_str().ok()?.split_once(' '));
        parts.is_some_and(|(scheme, token)| {
            scheme.eq_ignore_ascii_case("bearer")
                && hmac::verify(&self.key, token.trim().as_bytes(), self.tag.as_ref()).is_ok()
        })
    }
}

/// The tokens of the routes that read and change stored data. The admin token opens none of them.
pub(super) struct DataTokens {
    pub(super) read: Option<Token>,
    pub(super) write: Option<Token>,
}

impl DataTokens {
    pub(super) fn new(
        admin: &Token,
        read: Option<String>,
        write: Option<String>,
    ) -> Result<Self, AdminError> {
        let is_admin = |text: &String| *text == admin.text;
        if read.iter().chain(&write).any(is_admin) || (read.is_some() && read == write) {
            return Err(AdminError::SharedToken);
        }
        let token = |text: Option<String>| {
            let token = text.map(|text| Token::new(Some(text))).transpose();
            token.map_err(|error| match error {
                AdminError::InvalidToken => AdminError::InvalidDataToken,
                error => error,
            })
        };
        Ok(Self {
            read: token(read)?,
            write: token(write)?,
        })
    }
}

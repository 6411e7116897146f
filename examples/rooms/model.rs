//! A client for OpenAI-compatible chat completions, and the script that replaces it by default.

use std::env;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, BodyDataStream, to_bytes};
use axum::http::Request;
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt, TryStreamExt};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::{Client, connect::HttpConnector};
use hyper_util::rt::TokioExecutor;
use serde_json::{Value, json};

use crate::Error;
use crate::grains::Post;

const MAX_LINE_BYTES: usize = 1 << 20;
const MAX_REASON_CHARS: usize = 300;
const MAX_DELAY: Duration = Duration::from_mins(2);
const WORD_DELAY: Duration = Duration::from_millis(90);
const SCRIPT: &str = "This is a scripted reply, not a language model. A durable task sends it word by \
    word to everyone in the room. If its node is killed, the task starts again on a running node, \
    and you are still charged only once. You can keep posting meanwhile, or press Stop. To use a \
    real model, set ROOMS_MODEL_URL and ROOMS_MODEL, and start the example again.";

type Tokens = BoxStream<'static, Result<String, Failure>>;

/// Why there is no answer, and whether another request may get one.
#[derive(Debug)]
pub enum Failure {
    Final(String),
    Transient(String),
    Throttled { delay: Duration, reason: String },
}

impl<E: std::fmt::Display> From<E> for Failure {
    fn from(error: E) -> Self {
        Self::Transient(error.to_string())
    }
}

fn setting(name: &str) -> Option<String> {
    env::var(name).ok().filter(|value| !value.is_empty())
}

/// Returns the author of the answers.
pub fn name() -> String {
    match setting("ROOMS_MODEL_URL") {
        Some(_) => setting("ROOMS_MODEL").unwrap_or_else(|| "Assistant".to_owned()),
        None => "Scripted responder".to_owned(),
    }
}

/// Streams the reply to a conversation. `key` lets the server recognize a repeated request.
pub async fn complete(posts: &[Post], key: &str) -> Result<Tokens, Failure> {
    let Some(url) = setting("ROOMS_MODEL_URL") else {
        return Ok(script());
    };
    let request = request(&url, posts, key)?;
    let client = Client::builder(TokioExecutor::new()).build::<_, String>(connector()?);
    let response = client.request(request).await;
    let response =
        response.map_err(|error| format!("cannot reach the model: {}", cause(&error)))?;
    let (head, body) = response.map(Body::new).into_parts();
    if head.status.is_success() {
        return Ok(tokens(body));
    }
    let body = to_bytes(body, MAX_LINE_BYTES).await.unwrap_or_default();
    let reason = reason_in(&serde_json::from_slice(&body).unwrap_or_default());
    let reason = reason.unwrap_or_else(|| format!("the model responded with {}", head.status));
    let seconds = head.headers.get("retry-after");
    let seconds = seconds.and_then(|seconds| seconds.to_str().ok()?.parse().ok());
    Err(
        match (head.status.as_u16(), seconds.map(Duration::from_secs)) {
            (429 | 500.., None) => Failure::Transient(reason),
            (429 | 500.., Some(delay)) if delay <= MAX_DELAY => {
                Failure::Throttled { delay, reason }
            }
            _ => Failure::Final(reason),
        },
    )
}

/// hyper's own message names only the phase, such as "client error (Connect)".
fn cause(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), cause)
}

/// Returns the API's own message, if this is an error.
fn reason_in(body: &Value) -> Option<String> {
    let error = body.get("error").filter(|error| !error.is_null())?;
    let message = error.get("message").unwrap_or(error).as_str();
    let message = message
        .unwrap_or("the model reported an error")
        .trim_end_matches('.');
    Some(message.chars().take(MAX_REASON_CHARS).collect())
}

fn script() -> Tokens {
    let words: Vec<String> = SCRIPT.split_inclusive(' ').map(str::to_owned).collect();
    Box::pin(stream::iter(words).then(|word| async move {
        tokio::time::sleep(WORD_DELAY).await;
        Ok(word)
    }))
}

fn request(url: &str, posts: &[Post], key: &str) -> Result<Request<String>, Error> {
    let message = |post: &Post| {
        if post.is_answer {
            json!({ "role": "assistant", "content": post.text })
        } else {
            json!({ "role": "user", "content": format!("{}: {}", post.author, post.text) })
        }
    };
    let posts = posts.iter().filter(|post| !post.is_error);
    let messages: Vec<Value> = posts.map(message).collect();
    let model = setting("ROOMS_MODEL").unwrap_or_default();
    let body = json!({ "model": model, "messages": messages, "stream": true });
    let mut request = Request::post(format!("{}/chat/completions", url.trim_end_matches('/')))
        .header("content-type", "application/json")
        .header("idempotency-key", key);
    if let Some(secret) = setting("ROOMS_MODEL_KEY") {
        request = request.header("authorization", format!("Bearer {secret}"));
    }
    Ok(request.body(body.to_string())?)
}

fn connector() -> Result<HttpsConnector<HttpConnector>, Error> {
    let mut roots = rustls::RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    #[allow(deprecated, reason = "aws-lc-rs is harder to build")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let tls = rustls::ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();
    let builder = HttpsConnectorBuilder::new().with_tls_config(tls);
    Ok(builder.https_or_http().enable_http1().build())
}

fn tokens(body: Body) -> Tokens {
    let events = Events {
        body: body.into_data_stream(),
        buffer: Vec::new(),
    };
    Box::pin(stream::try_unfold(events, |mut events| async move {
        let token = events.next_token().await?;
        Ok(token.map(|token| (token, events)))
    }))
}

/// The server-sent events of a completion.
struct Events {
    body: BodyDataStream,
    buffer: Vec<u8>,
}

impl Events {
    async fn next_token(&mut self) -> Result<Option<String>, Failure> {
        loop {
            let line = self.next_line().await?;
            let event: Value = match line.strip_prefix("data:").map(str::trim) {
                None | Some("") => continue,
                Some("[DONE]") => return Ok(None),
                Some(data) => serde_json::from_str(data)?,
            };
            if let Some(reason) = reason_in(&event) {
                return Err(Failure::Transient(reason));
            }
            if event.pointer("/choices/0/finish_reason") == Some(&json!("content_filter")) {
                return Err(Failure::Final("the answer was filtered".to_owned()));
            }
            if let Some(Value::String(token)) = event.pointer("/choices/0/delta/content") {
                return Ok(Some(token.clone()));
            }
        }
    }

    async fn next_line(&mut self) -> Result<String, Error> {
        while self.buffer.len() <= MAX_LINE_BYTES {
            if let Some(end) = self.buffer.iter().position(|byte| *byte == b'\n') {
                return Ok(String::from_utf8(self.buffer.drain(..=end).collect())?);
            }
            let chunk = self.body.try_next().await?;
            let chunk = chunk.ok_or("the model's response is incomplete")?;
            self.buffer.extend_from_slice(&chunk);
        }
        Err("the model sent an event that is too large".into())
    }
}

#[cfg(test)]
mod tests {
    use super::{Body, Error, Failure, TryStreamExt, stream, tokens};

    const TOKEN: &str = r#"data: {"choices":[{"delta":{"content":"né"}}]}"#;

    /// Delivers the response one byte at a time.
    async fn read(response: String) -> Result<String, Failure> {
        let bytes = response.into_bytes().into_iter();
        let chunks = stream::iter(bytes.map(|byte| Ok::<_, Error>(vec![byte])));
        tokens(Body::from_stream(chunks)).try_collect().await
    }

    #[tokio::test]
    async fn events_can_be_split_anywhere() {
        let response = format!(": ping\n\n{TOKEN}\r\n\r\ndata:{{}}\n\n{TOKEN}\n\ndata: [DONE]\n\n");
        assert_eq!(read(response).await.unwrap(), "néné");
    }

    #[tokio::test]
    async fn incomplete_or_failed_response_is_an_error() {
        for end in ["", "data: {\"error\":{}}\n\ndata: [DONE]\n\n"] {
            assert!(read(format!("{TOKEN}\n\n{end}")).await.is_err());
        }
    }
}

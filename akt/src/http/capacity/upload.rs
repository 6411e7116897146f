//! Reads a request's body within the memory budget.

use std::sync::Arc;

use axum::body::{Body, HttpBody};
use futures_util::StreamExt;

use super::SMALL_BYTES;
use super::budget::{Budget, Charge};
use crate::http::problem::{Class, Problem};
use crate::wire::nested_json::outside_strings;

/// The memory that is reserved for a request's input. It is kept until the reply, because the call's
/// arguments take the place of the body.
#[derive(Default)]
pub(in crate::http) struct Upload {
    body: Option<Charge>,
    parsed: Option<Charge>,
}

impl Upload {
    /// Reads a body of up to `limit` bytes, and reserves the memory to parse it.
    pub(in crate::http) async fn read(
        &mut self,
        budget: &Arc<Budget>,
        body: Body,
        limit: usize,
    ) -> Result<Vec<u8>, Problem> {
        let bytes = self.receive(budget, body, limit).await?;
        self.parsed = reserve_parsed(budget, &bytes).await?;
        Ok(bytes)
    }

    /// Reads a body of up to `limit` bytes, which need not be JSON.
    pub(in crate::http) async fn receive(
        &mut self,
        budget: &Arc<Budget>,
        body: Body,
        limit: usize,
    ) -> Result<Vec<u8>, Problem> {
        let too_large = || Problem::new(Class::TOO_LARGE, format!("the limit is {limit} bytes"));
        let hint = body.size_hint();
        let length = usize::try_from(hint.lower()).unwrap_or(usize::MAX);
        if length > limit {
            return Err(too_large());
        }
        let expected = hint.exact().map_or(limit, |_| length);
        let mut chunks = body.into_data_stream();
        let mut bytes = Vec::new();
        loop {
            let next = budget.unless_stalled(chunks.next()).await;
            let Some(chunk) = next.ok_or(Class::SLOW_BODY)? else {
                break;
            };
            let chunk = chunk.map_err(|_| Problem::invalid("", "the body is incomplete"))?;
            let received = bytes.len() + chunk.len();
            if received > limit {
                return Err(too_large());
            }
            // Uploads that reserved chunk by chunk could all be waiting for each other.
            if received > SMALL_BYTES && self.body.is_none() {
                self.body = Some(budget.reserve_upload(expected).await?);
            }
            bytes.extend_from_slice(&chunk);
        }
        if let Some(charge) = &mut self.body {
            charge.shrink_to(bytes.len());
        }
        Ok(bytes)
    }

    /// Releases the memory of the parsed JSON.
    pub(in crate::http) fn finish_parsing(&mut self) {
        drop(self.parsed.take());
    }
}

/// Reserves the memory to parse `json`, unless it is small.
pub(in crate::http) async fn reserve_parsed(
    budget: &Arc<Budget>,
    json: &[u8],
) -> Result<Option<Charge>, Problem> {
    // Parsing does not yield, so there is at most one small body per thread in parsed form.
    if json.len() <= SMALL_BYTES {
        return Ok(None);
    }
    budget.reserve_parsed(parsed_size(json)).await.map(Some)
}

/// Estimates the memory that it takes to convert `json` to the named encoding.
fn parsed_size(json: &[u8]) -> usize {
    /// An entry in the index of an object, or in the set that finds duplicates.
    const FIELD: usize = 48;
    /// The tag and length of a value, in a buffer that may be half empty.
    const VALUE: usize = 16;

    let overheads = outside_strings(json).map(|(_, byte)| match byte {
        b':' => FIELD,
        b',' | b'[' => VALUE,
        _ => 0,
    });
    2 * json.len() + overheads.sum::<usize>()
}

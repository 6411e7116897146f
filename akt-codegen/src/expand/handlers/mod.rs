//! Expands `#[handlers]`. `#[protocol]` reuses the generators for messages and calls.

mod accepts;
mod caches;
pub(crate) mod calls;
pub(crate) mod context;
mod dispatch;
mod futures;
mod hints;
mod http;
pub(crate) mod implement;
pub(crate) mod options;
mod private;
pub(crate) mod protocol;
pub(crate) mod stub;
mod surrogate;
pub(crate) mod wire;

use proc_macro2::TokenStream;

use crate::expand::handlers::context::{Block, enclosed};
use crate::expand::handlers::wire::Identity;
use crate::model::handlers::Handlers;

pub(crate) fn block(model: &Handlers) -> TokenStream {
    let Some(names) = &model.names else {
        return TokenStream::new();
    };
    let block = Block::new(model, names);
    enclosed(
        &block,
        [
            wire::checks(&block),
            wire::methods(&block),
            wire::defaults(&block),
            protocol::declaration(&block, &model.handlers),
            protocol::implementation(&block, &model.handlers),
            calls::calls(&block),
            hints::hints(&block),
            dispatch::actor(&block),
            dispatch::apply(&block, true),
            futures::limits(&block),
            options::priority_checks(&block),
            options::otherwise_checks(&block),
            caches::checks(&block),
            wire::implementation(&block, &Identity::of_actor(&block)),
            wire::unique(&block),
            http::implementation(&block),
            accepts::accepts(&block),
            implement::calls(&block),
        ],
    )
}

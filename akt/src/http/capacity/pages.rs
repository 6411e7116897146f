//! Reads a grain's events within the memory budget.
//!
//! A live query does not show whether it is reading a page or waiting for events, and an idle stream
//! must reserve nothing. So a stream first reserves a page and reads the history, which ends. It then
//! follows the live query without a reservation. If that yields more than a few events at once, the
//! stream reserves a page, or else drops the one that it has read and returns to the history.

use std::sync::Arc;

use futures_util::StreamExt;
use futures_util::future::poll_fn;
use futures_util::stream::{self, BoxStream};

use super::SMALL_BYTES;
use super::budget::{Budget, Charge};
use crate::base::limits::STORE_PAGE_BYTES;
use crate::http::operation::Item;
use crate::http::problem::Problem;

type Items = BoxStream<'static, Result<Item, Problem>>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::http) enum Query {
    History,
    Live,
}

/// Streams the events that follow `after`. `open` starts a query after the given event.
pub(in crate::http) fn paged(
    budget: Arc<Budget>,
    after: u64,
    open: impl Fn(Query, u64) -> Items + Send + 'static,
) -> Items {
    let reader = Reader {
        budget,
        after,
        open: Box::new(open),
        source: None,
    };
    let items = stream::unfold(reader, |mut reader| async move {
        let item = reader.next().await?;
        Some((item, reader))
    });
    items.boxed()
}

struct Reader {
    budget: Arc<Budget>,
    after: u64,
    open: Box<dyn Fn(Query, u64) -> Items + Send>,
    source: Option<Source>,
}

impl Reader {
    async fn next(&mut self) -> Option<Result<Item, Problem>> {
        let mut source = if let Some(source) = self.source.take() {
            source
        } else {
            let page = self.budget.reserve_page().await;
            self.start(Query::History, Some(page))
        };
        let mut item = source.next().await;
        if item.is_none() && source.query == Query::History {
            source = self.start(Query::Live, None);
            item = source.next().await;
        }
        if let Some(Ok(Item::Value {
            id: Some(id),
            value,
        })) = &item
        {
            self.after = *id;
            source.bytes = source.bytes.saturating_add(value.as_slice().len());
        }
        self.source = source.keep_page(&self.budget).then_some(source);
        item
    }

    fn start(&self, query: Query, page: Option<Charge>) -> Source {
        Source {
            query,
            items: (self.open)(query, self.after),
            page,
            bytes: 0,
        }
    }
}

struct Source {
    query: Query,
    items: Items,
    page: Option<Charge>,
    /// The size of the events so far. A live query starts again from zero whenever it waits.
    bytes: usize,
}

impl Source {
    async fn next(&mut self) -> Option<Result<Item, Problem>> {
        poll_fn(|cx| {
            let item = self.items.poll_next_unpin(cx);
            // A query waits only after the last event of its page.
            if item.is_pending() && self.query == Query::Live {
                self.page = None;
                self.bytes = 0;
            }
            item
        })
        .await
    }

    /// Reserves the current page if necessary. Returns `false` if the page must be dropped.
    fn keep_page(&mut self, budget: &Arc<Budget>) -> bool {
        if self.page.is_none() && self.bytes > SMALL_BYTES {
            self.page = budget.try_reserve_page();
            return self.page.is_some();
        }
        // The reader of a long history must not keep other streams waiting until its end.
        self.bytes < STORE_PAGE_BYTES || !budget.is_exhausted()
    }
}

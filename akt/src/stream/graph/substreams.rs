//! Substreams by position. `groups` has those by key.
//!
//! Each operator takes the substream's flow and joins the results itself. A caller therefore cannot
//! deadlock the stream by leaving a substream unread.

use std::sync::Arc;

use futures_util::TryStreamExt;

use crate::stream::engine::producer::with_output;
use crate::stream::engine::queue::{Capacity, Routed, Sender, queue};
use crate::stream::engine::task::catch_panic;
use crate::stream::error::Error;
use crate::stream::source::{Elements, Links, Source};

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    /// Starts a new substream at each element that matches a predicate. Runs the substreams through
    /// `flow`, one at a time, and concatenates the results.
    ///
    /// Substreams are never empty. If a flow ends early, the rest of its substream is dropped.
    pub fn split_when<U: Send + 'static, R: Elements<U>>(
        self,
        mut is_first: impl FnMut(&T) -> bool + Send + 'static,
        flow: impl FnMut(Source<T>) -> Source<U, R> + Send + 'static,
    ) -> Source<U> {
        let marked = self.map(move |element| (is_first(&element).then_some(Cut::Before), element));
        with_output(marked.boxed(), Capacity::Exact(1), split)
            .flat_map_concat(flow)
            .boxed()
    }

    /// Like [`split_when`](Self::split_when), but a matching element ends its substream.
    pub fn split_after<U: Send + 'static, R: Elements<U>>(
        self,
        mut is_last: impl FnMut(&T) -> bool + Send + 'static,
        flow: impl FnMut(Source<T>) -> Source<U, R> + Send + 'static,
    ) -> Source<U> {
        let marked = self.map(move |element| (is_last(&element).then_some(Cut::After), element));
        with_output(marked.boxed(), Capacity::Exact(1), split)
            .flat_map_concat(flow)
            .boxed()
    }
}

/// The position of a split, relative to an element.
#[derive(PartialEq)]
enum Cut {
    Before,
    After,
}

fn open<T: Send + 'static>(links: &Links) -> (Sender<T>, Source<T>) {
    let (sender, receiver) = queue(Capacity::Batched, links.recorder.clone());
    (sender, receiver.into_source(links.clone(), || ()))
}

async fn split<T: Send + 'static>(
    mut source: Source<(Option<Cut>, T)>,
    output: Arc<Sender<Source<T>>>,
) -> Result<(), Error> {
    let mut current: Option<Sender<T>> = None;
    let outcome = catch_panic(async {
        while let Some((cut, element)) = source.try_next().await? {
            let element = Routed::new(element, &source.links.recorder);
            if let Some(sender) = current.take_if(|_| cut == Some(Cut::Before)) {
                sender.finish(&Ok(()));
            }
            let sender = match &mut current {
                Some(sender) => sender,
                none => {
                    let (sender, substream) = open(&source.links);
                    output.send(substream).await;
                    none.insert(sender)
                }
            };
            element.send(sender).await;
            if let Some(sender) = current.take_if(|_| cut == Some(Cut::After)) {
                sender.finish(&Ok(()));
            }
        }
        Ok(())
    })
    .await;
    if let Some(sender) = current {
        sender.finish(&outcome);
    }
    outcome
}

//! Junctions with one input and several outputs.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;

use futures_util::TryStreamExt;

use crate::base::limits::STREAM_SIZE_MAX;
use crate::stream::engine::producer::with_outputs;
use crate::stream::engine::queue::{Capacity, Routed, Sender, Unread};
use crate::stream::error::{Error, ErrorKind};
use crate::stream::source::{Elements, Source};

type Outputs<T> = Vec<Arc<Sender<T>>>;

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    /// Sends each element to every output: `let [a, b] = source.broadcast()`.
    ///
    /// The slowest output sets the pace once its queue of 512 elements is full, so read the outputs
    /// concurrently or drop them. The source is canceled when all are dropped, and its failure
    /// reaches all of them.
    pub fn broadcast<const N: usize>(self) -> [Source<T>; N]
    where
        T: Clone,
    {
        array(self.broadcast_n(N))
    }

    /// Like [`broadcast`](Self::broadcast), with the number of outputs chosen at run time. An
    /// invalid number gives one output that fails.
    pub fn broadcast_n(mut self, outputs: usize) -> Vec<Source<T>>
    where
        T: Clone,
    {
        let outputs = self.checked("number of outputs", outputs);
        with_outputs(
            self.boxed(),
            outputs,
            Capacity::Batched,
            Unread::Discard,
            broadcast,
        )
    }

    /// Sends each element to one of the outputs that have demand, round-robin. No elements queue up
    /// behind a slow output.
    ///
    /// If an output is dropped before it reads an element that it requested, another output emits
    /// that element, possibly after later ones.
    pub fn balance<const N: usize>(self) -> [Source<T>; N] {
        array(self.balance_n(N))
    }

    /// Like [`balance`](Self::balance), with the number of outputs chosen at run time.
    pub fn balance_n(mut self, outputs: usize) -> Vec<Source<T>> {
        let outputs = self.checked("number of outputs", outputs);
        with_outputs(
            self.boxed(),
            outputs,
            Capacity::OnDemand,
            Unread::Redistribute,
            balance,
        )
    }

    /// Sends each element to the output with the index that `select` returns, or fails with
    /// [`ErrorKind::NoSuchOutput`]. Elements for a dropped output are discarded.
    ///
    /// Backpressure works as in [`broadcast`](Self::broadcast).
    pub fn partition<const N: usize>(
        self,
        select: impl FnMut(&T) -> usize + Send + 'static,
    ) -> [Source<T>; N] {
        array(self.partition_n(N, select))
    }

    /// Like [`partition`](Self::partition), with the number of outputs chosen at run time.
    pub fn partition_n(
        mut self,
        outputs: usize,
        mut select: impl FnMut(&T) -> usize + Send + 'static,
    ) -> Vec<Source<T>> {
        let outputs = self.checked("number of outputs", outputs);
        let indexed = self.map(move |element| (select(&element), element));
        with_outputs(
            indexed.boxed(),
            outputs,
            Capacity::Batched,
            Unread::Count,
            partition,
        )
    }
}

impl<A: Send + 'static, B: Send + 'static, S: Elements<(A, B)>> Source<(A, B), S> {
    /// Splits pairs into two outputs. Backpressure works as in [`broadcast`](Self::broadcast).
    pub fn unzip(self) -> (Source<A>, Source<B>) {
        let halves = self.flat_map(|(a, b)| [(Some(a), None), (None, Some(b))]);
        let [left, right] = halves.partition(|(a, _)| usize::from(a.is_none()));
        (
            left.filter_map(|(a, _)| a).boxed(),
            right.filter_map(|(_, b)| b).boxed(),
        )
    }
}

fn array<T, const N: usize>(outputs: Vec<Source<T>>) -> [Source<T>; N] {
    const { assert!(N > 0 && N <= STREAM_SIZE_MAX, "invalid number of outputs") };
    outputs.try_into().expect("invariant: there are N outputs")
}

async fn broadcast<T: Clone + Send + 'static>(
    mut source: Source<T>,
    outputs: Outputs<T>,
) -> Result<(), Error> {
    let (last, others) = outputs.split_last().expect("invariant: there is an output");
    while let Some(element) = source.try_next().await? {
        let mut delivered = false;
        for output in others {
            delivered |= output.send(element.clone()).await;
        }
        if !last.send(element).await && !delivered {
            break;
        }
    }
    Ok(())
}

async fn balance<T: Send + 'static>(
    mut source: Source<T>,
    outputs: Outputs<T>,
) -> Result<(), Error> {
    let mut rotation = outputs.iter().cycle();
    while let Some(element) = source.try_next().await? {
        let mut element = Routed::new(element, &source.links.recorder);
        poll_fn(|cx| {
            let mut round = rotation.by_ref().take(outputs.len());
            if round.any(|output| element.poll_send(output, cx) == Poll::Ready(true)) {
                Poll::Ready(())
            } else {
                Poll::Pending
            }
        })
        .await;
    }
    Ok(())
}

async fn partition<T: Send + 'static>(
    mut source: Source<(usize, T)>,
    outputs: Outputs<T>,
) -> Result<(), Error> {
    while let Some((index, element)) = source.try_next().await? {
        let output = outputs.get(index).ok_or(ErrorKind::NoSuchOutput(index))?;
        Routed::new(element, &source.links.recorder)
            .send(output)
            .await;
    }
    Ok(())
}

//! Async boundaries and buffers, which run their upstream in its own task.

use std::sync::Arc;

use futures_util::TryStreamExt;

use crate::dispatch::task::yield_now;
use crate::stream::engine::producer;
use crate::stream::engine::queue::{Capacity, Sender};
use crate::stream::error::{Error, ErrorKind};
use crate::stream::source::{Elements, Source};

/// The overflow policy of a [`buffer`](Source::buffer).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub enum Overflow {
    /// Waits for capacity.
    #[default]
    Backpressure,
    /// Drops the oldest buffered element.
    DropOldest,
    /// Drops the new element.
    DropNewest,
    /// Cancels the source. [`ErrorKind::BufferOverflow`] follows the buffered elements.
    Fail,
}

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    /// Runs the preceding stages in their own task, up to 512 elements ahead of the following ones.
    pub fn async_boundary(self) -> Source<T> {
        producer::with_output(self.boxed(), Capacity::Batched, forward)
    }

    /// Runs the preceding stages in their own task, and buffers up to `capacity` elements.
    /// Buffering starts with the first demand.
    pub fn buffer(mut self, capacity: usize, overflow: Overflow) -> Source<T> {
        let capacity = self.checked("buffer capacity", capacity);
        buffer(self.boxed(), capacity, overflow)
    }
}

async fn forward<T: Send + 'static>(
    mut source: Source<T>,
    output: Arc<Sender<T>>,
) -> Result<(), Error> {
    while let Some(element) = source.try_next().await? {
        if !output.send(element).await {
            break;
        }
    }
    Ok(())
}

fn buffer<T: Send + 'static>(source: Source<T>, capacity: usize, overflow: Overflow) -> Source<T> {
    if overflow == Overflow::Backpressure {
        return producer::with_output(source, Capacity::Exact(capacity), forward);
    }
    producer::with_output(
        source,
        Capacity::Exact(capacity),
        |mut source, output| async move {
            let mut full = false;
            while let Some(element) = source.try_next().await? {
                // The consumer may only be waiting for this thread, so let it run first.
                if !full && output.is_full() {
                    yield_now().await;
                }
                full = output.is_full();
                match overflow {
                    Overflow::Fail if full => {
                        return Err(ErrorKind::BufferOverflow(capacity).into());
                    }
                    Overflow::DropNewest if full => {
                        source.links.recorder.dropped();
                        continue;
                    }
                    _ if full && output.evict().is_some() => source.links.recorder.dropped(),
                    _ => {}
                }
                if !output.send(element).await {
                    break;
                }
            }
            Ok(())
        },
    )
}

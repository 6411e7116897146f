//! A task that reads a source and feeds queues.
//!
//! It starts when any output is first polled, and is aborted when the last one is dropped. Its
//! result, or its panic, ends every output.

use std::sync::{Arc, LazyLock};

use futures_util::future::BoxFuture;

use crate::stream::engine::queue::{Capacity, Sender, Unread, queues};
use crate::stream::engine::stop::{StopCause, StopSignals, Truncation};
use crate::stream::engine::task::{Task, catch_panic};
use crate::stream::error::Error;
use crate::stream::source::Source;

/// Returns the output of `produce`.
pub(crate) fn with_output<T, U, F>(
    source: Source<T>,
    capacity: Capacity,
    produce: impl FnOnce(Source<T>, Arc<Sender<U>>) -> F,
) -> Source<U>
where
    U: Send + 'static,
    F: Future<Output = Result<(), Error>> + Send + 'static,
{
    with_outputs(
        source,
        1,
        capacity,
        Unread::Discard,
        |source, mut outputs| produce(source, outputs.remove(0)),
    )
    .remove(0)
}

/// Returns the `count` outputs of `produce`.
pub(crate) fn with_outputs<T, U, F>(
    mut source: Source<T>,
    count: usize,
    capacity: Capacity,
    unread: Unread,
    produce: impl FnOnce(Source<T>, Vec<Arc<Sender<U>>>) -> F,
) -> Vec<Source<U>>
where
    U: Send + 'static,
    F: Future<Output = Result<(), Error>> + Send + 'static,
{
    let truncation = Truncation::new(&mut source.links);
    let links = source.links.clone();
    let (senders, receivers) = queues(count, capacity, unread, &links.recorder);
    let senders: Vec<_> = senders.into_iter().map(Arc::new).collect();
    let start = lazy_task(finishing(
        Box::pin(produce(source, senders.clone())),
        truncation,
        links.stops.clone(),
        senders,
    ));
    let receivers = receivers.into_iter();
    receivers
        .map(|receiver| receiver.into_source(links.clone(), start.clone()))
        .collect()
}

fn finishing<U: Send + 'static>(
    produce: BoxFuture<'static, Result<(), Error>>,
    truncation: Truncation,
    stops: StopSignals,
    outputs: Vec<Arc<Sender<U>>>,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let outcome = truncation.clone().scope(catch_panic(produce)).await;
        let is_shared = outputs.len() > 1;
        let is_cut_short = truncation.check_shared_stop().is_err()
            || (is_shared && stops.has_ended_by(StopCause::Request));
        for output in outputs {
            if is_cut_short {
                output.cut_short();
            }
            output.finish(&outcome);
        }
    })
}

/// Returns a function that starts the task once. Its clones own the task.
fn lazy_task(future: BoxFuture<'static, ()>) -> impl Fn() + Clone {
    let task = Arc::new(LazyLock::new(|| Task::spawn(future)));
    move || {
        LazyLock::force(&task);
    }
}

//! Stream references, which connect a source and a sink through a message.
//!
//! A source reference is a [`Streaming`]. A sink reference is the address of an actor that accepts
//! one `Streaming` of elements, and replies with an empty one that finishes when all were read.

use std::any::type_name;
use std::fmt;

use futures_util::{StreamExt, TryFutureExt, stream};
use tokio::sync::oneshot;

use crate::actor::{ActorRef, Streaming};
use crate::base::limits::{REMOTE_STREAM_CLAIM, STREAM_BUFFER};
use crate::base::time;
use crate::stream::actors::OwnedActor;
use crate::stream::error::{Error, ErrorKind};
use crate::stream::refs::endpoint::{SinkEndpoint, SinkEndpointRef};
use crate::stream::sink::{self, Sink};
use crate::stream::source::{Elements, Source};
use crate::system::ActorSystem;
use crate::wire::Schema;

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    /// Runs the source and returns a reference to its elements, which can be sent to any node. Read
    /// it with [`try_from_stream`](Source::try_from_stream).
    ///
    /// The source runs up to 512 elements ahead, and is canceled when the reader is dropped. If it
    /// fails, the error is logged here and the reader sees
    /// [`Unfinished`](crate::actor::StreamError::Unfinished). For a handle, use
    /// [`sink::streaming`].
    #[must_use]
    pub fn into_streaming(self, system: &ActorSystem) -> Streaming<T> {
        let (sender, streaming) = Streaming::channel(STREAM_BUFFER);
        self.run(system, sink::streaming(sender));
        streaming
    }
}

/// A single-use [`Sink`] that can be sent to any node.
///
/// A stream that runs into it succeeds only after the receiving source has read every element. If
/// either end fails, cancels or loses its node, the other fails.
#[crate::message(name = "akt.stream.SinkRef")]
pub struct SinkRef<T: Schema> {
    endpoint: SinkEndpointRef<T>,
}

impl<T: Schema> SinkRef<T> {
    /// Creates a sink reference and the source of the elements written to it.
    ///
    /// The source fails with [`ErrorKind::Unclaimed`] if it waits 30 seconds for a writer.
    ///
    /// # Errors
    /// Fails if the system has shut down.
    pub fn channel(system: &ActorSystem) -> Result<(Self, Source<T>), Error> {
        let (sender, attached) = oneshot::channel();
        let spawn = system.spawn(SinkEndpoint(Some(sender)));
        let endpoint: SinkEndpointRef<T> = spawn.start().map_err(Error::new)?;
        let actor = OwnedActor(ActorRef::clone(&endpoint));
        let elements = async move {
            let attached = time::within(REMOTE_STREAM_CLAIM, attached).await;
            let (elements, receipt) = attached
                .ok_or(ErrorKind::Unclaimed)?
                .map_err(|_| ErrorKind::Shutdown)?;
            let confirm = async move {
                receipt.finish();
                drop(actor);
                stream::empty()
            };
            let elements = elements.chain(stream::once(confirm).flatten());
            Ok(elements.map(|element| element.map_err(Error::new)))
        };
        let source = Source::try_from_stream(elements.try_flatten_stream());
        Ok((Self { endpoint }, source.boxed()))
    }
}

impl<T: Schema> Sink<T> for SinkRef<T> {
    type Output = ();

    async fn consume<S: Elements<T>>(self, source: Source<T, S>) -> Result<(), Error> {
        let (sender, elements) = Streaming::channel(STREAM_BUFFER);
        let receipt = self.endpoint.attach(elements).await.map_err(Error::new)?;
        sink::streaming(sender).consume(source).await?;
        receipt
            .collect()
            .await
            .map(drop)
            .map_err(|_| ErrorKind::SinkClosed.into())
    }
}

impl<T: Schema> fmt::Debug for SinkRef<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SinkRef<{}>", type_name::<T>())
    }
}

#[allow(
    misplaced_diagnostic_attributes,
    missing_debug_implementations,
    unreachable_pub,
    reason = "the macros forward the attribute, and only `pub` handlers are remote"
)]
mod endpoint {
    use tokio::sync::oneshot;

    use crate::actor::{StreamSender, Streaming};
    use crate::wire::Schema;

    /// The writer's elements, and the sender of its receipt.
    type Attached<T> = (Streaming<T>, StreamSender<()>);

    #[crate::actor(remote, name = "akt.stream.SinkEndpoint")]
    #[diagnostic::do_not_recommend]
    pub struct SinkEndpoint<T: Schema>(pub(super) Option<oneshot::Sender<Attached<T>>>);

    #[crate::handlers]
    #[diagnostic::do_not_recommend]
    impl<T: Schema> SinkEndpoint<T> {
        /// Accepts the first writer. Any other sees both of its streams fail.
        #[handler]
        pub fn attach(&mut self, elements: Streaming<T>) -> Streaming<()> {
            let (sender, receipt) = Streaming::channel(1);
            if let Some(source) = self.0.take() {
                drop(source.send((elements, sender)));
            }
            receipt
        }
    }
}

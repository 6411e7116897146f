//! Reactive streams: typed pipelines with backpressure that run on an actor system. Requires the `stream` feature.
//!
//! Create a [`Source`], chain operators onto it, and [`run`](Source::run) it into a [`sink`].
//!
//! ```
//! use akt::prelude::*;
//! use akt::stream::{Source, sink};
//!
//! # #[akt::main]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let system = ActorSystem::new("example")?;
//! let sum = Source::iter(["1", "two", "3"])
//!     .map(str::parse::<u32>)
//!     .skip_errors()
//!     .run(&system, sink::fold(0, |sum, n| sum + n));
//! assert_eq!(sum.await?, 4);
//! # system.shutdown().await;
//! # Ok(())
//! # }
//! ```
//!
//! Element types must match:
//!
//! ```compile_fail,E0308
//! # use akt::stream::Source;
//! Source::iter([1_u32]).merge(Source::iter(["one"]).boxed());
//! ```
//!
//! A stage runs only when the next one polls it. Adjacent stages are fused into one task, with no
//! queue between them. Buffers, fan-outs and substreams run their upstream in another task.
//!
//! An [`Error`] is the last item of a stream and cancels everything upstream. Sizes, counts and
//! concurrency limits must be between 1 and 1,048,576, or the stream fails with
//! [`ErrorKind::InvalidSize`].

mod actors;
mod constructors;
mod engine;
mod error;
mod flow;
mod graph;
mod metrics;
mod operators;
mod refs;
mod run;
pub mod sink;
mod source;

pub use error::{BoxError, Error, ErrorKind};
pub use flow::Flow;
pub use metrics::StageMetrics;
pub use operators::buffer::Overflow;
pub use refs::SinkRef;
pub use run::{StreamControl, StreamHandle};
pub use sink::Sink;
pub use source::{Elements, Source};
/// The codecs for [`Source::framed`] and [`sink::framed`].
pub use tokio_util::codec;

//! The telemetry options of a node.

use crate::node::{NodeBuilder, NodeError};
use crate::system::ActorSystem;
use crate::telemetry::Metrics;

#[derive(Clone, Copy, Default)]
pub(super) struct Telemetry {
    collects: bool,
    #[cfg(feature = "opentelemetry")]
    exports: bool,
}

impl NodeBuilder {
    /// Collects metrics from the start. Read them with [`Metrics::of`].
    pub fn metrics(mut self) -> Self {
        self.telemetry.collects = true;
        self
    }

    /// Exports metrics and traces over OTLP, as the standard `OTEL_*` variables specify, and flushes
    /// them at shutdown. See [`otlp::export`](crate::integration::otlp::export).
    #[cfg(feature = "opentelemetry")]
    pub fn opentelemetry(mut self) -> Self {
        self.telemetry.exports = true;
        self
    }
}

impl Telemetry {
    pub(super) async fn start(self, system: &ActorSystem) -> Result<(), NodeError> {
        if self.collects {
            drop(Metrics::of(system));
        }
        #[cfg(feature = "opentelemetry")]
        if self.exports {
            Box::pin(crate::integration::otlp::export(system)).await?;
        }
        Ok(())
    }
}

//! The span of a durable step's commit.

use std::sync::{Arc, OnceLock};

use tracing::Span;
use tracing::field::{Empty, display};

use crate::actor::step::output::Output;
use crate::actor::step::{Gate, StepNumber};
use crate::actor::undo::UndoFlag;
use crate::base::text::Sanitized;

/// The span of a commit that has not started.
pub(super) struct CommitTrace {
    parent: Span,
    span: Arc<OnceLock<Span>>,
}

impl CommitTrace {
    pub(super) fn new(parent: &Span, gate: &dyn Gate, step: StepNumber) -> Self {
        let span = Arc::new(OnceLock::<Span>::new());
        let held = Arc::clone(&span);
        // As the step's first output, this ends the span before its messages are released.
        let end = Output::Run(Box::new(move |verdict| {
            if let (Some(span), Err(fault)) = (held.get(), verdict) {
                span.record("otel.status_description", display(Sanitized(&fault)));
            }
        }));
        gate.hold(step, &UndoFlag::default(), end);
        let parent = parent.clone();
        Self { parent, span }
    }

    /// Starts the span, which lasts until the outcome of the step is known.
    pub(super) fn start(self) {
        self.span.get_or_init(|| {
            tracing::info_span!(
                parent: &self.parent,
                "akt.store.commit",
                otel.kind = "client",
                otel.status_description = Empty,
            )
        });
    }
}

//! The count, timing and span of one handler call.

use std::fmt::{self, Display, Write};

use tracing::Span;
use tracing::field::Empty;
use tracing::span::EnteredSpan;

use crate::actor::call::message_context::MessageContext;
use crate::actor::call::trace::{self, Tracer};
use crate::actor::cell::{Base, log};
use crate::actor::meter::Sample;
use crate::base::limits::TRACE_ARGUMENT_BYTES;
use crate::base::panic::contain;
use crate::base::time::{self, Instant};

/// A handler call that is timed or has a span.
pub(super) struct Handling {
    span: Span,
    is_traced: bool,
    start: Option<Instant>,
    sample: Option<Sample>,
}

/// A handler call whose span is entered.
pub(super) struct Running {
    entered: InSpan,
    handling: Box<Handling>,
}

impl Running {
    /// Counts a message. Returns `None` if there is nothing else to record.
    pub(super) fn begin(
        base: &Base,
        method: &'static str,
        arguments: &dyn Display,
        has_context: bool,
    ) -> Option<Self> {
        let (meter, has_spans) = base.services().instruments();
        let vtable = base.vtable();
        let sample = meter.and_then(|meter| {
            let kind_id = std::ptr::from_ref(vtable).addr();
            meter.count_message(kind_id, || (vtable.name)().text, method)
        });
        let is_timed = sample.is_some() || base.clocked().is_some();
        if !is_timed && !has_spans && !has_context {
            return None;
        }
        let mut span = Span::none();
        let mut is_traced = false;
        // Formatting arguments runs user code. If it panics, the message is handled without a span.
        contain(|| {
            let context = has_context.then(MessageContext::current).flatten();
            let parent = context.filter(|context| trace::is_sampled(context).is_some());
            if let Some(tracer) = trace::tracer().filter(|_| has_spans || parent.is_some()) {
                span = traced_span(base, method, arguments, tracer, parent.as_ref());
                is_traced = !span.is_disabled();
            } else if has_spans {
                span = log::message_span(base, method, arguments);
            }
        });
        if !is_timed && span.is_none() {
            return None;
        }
        let handling = Box::new(Handling {
            span,
            is_traced,
            start: is_timed.then(time::now),
            sample,
        });
        let entered = handling.enter();
        Some(Self { entered, handling })
    }

    /// Exits the span after the handler's first poll.
    pub(super) fn exit(self) -> Box<Handling> {
        drop(self.entered);
        self.handling
    }

    /// Returns the handler's span, if it belongs to a trace.
    pub(super) fn traced_span(&self) -> Option<&Span> {
        self.handling.is_traced.then_some(&self.handling.span)
    }
}

impl Handling {
    pub(super) fn enter(&self) -> InSpan {
        InSpan(self.span.clone().entered())
    }

    /// Records the duration and closes the span.
    pub(super) fn finish(self, base: &Base) {
        let Some(start) = self.start else {
            return;
        };
        let end = time::now();
        if let Some(clocked) = base.clocked() {
            clocked.note(start, end);
        }
        if let (Some(sample), (Some(meter), _)) = (self.sample, base.services().instruments()) {
            meter.time_message(sample, start, end);
        }
    }
}

/// An entered handler span, which is marked as failed if the handler panics.
pub(super) struct InSpan(EnteredSpan);

impl Drop for InSpan {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0
                .record("otel.status_description", "the handler panicked");
        }
    }
}

fn traced_span(
    base: &Base,
    method: &'static str,
    arguments: &dyn Display,
    tracer: &Tracer,
    parent: Option<&MessageContext>,
) -> Span {
    let mut text = Truncated(String::new());
    if parent.and_then(trace::is_sampled) != Some(false) && write!(text, "{arguments}").is_err() {
        text.0.push('…');
    }
    let kind = (base.vtable().name)().text;
    let span = tracing::info_span!(
        parent: None,
        "akt.message",
        actor.path = ?base.owner().map_or_else(|| base.path(), |owner| owner.path()),
        actor.kind = kind,
        method,
        uid = base.uid,
        arguments = (!text.0.is_empty()).then(|| display(&text.0)),
        otel.name = %format_args!("{kind}/{method}"),
        otel.kind = "server",
        otel.status_description = Empty,
    );
    if let Some(parent) = parent {
        (tracer.set_parent)(&span, parent);
    }
    span
}

/// A string that fails to grow beyond [`TRACE_ARGUMENT_BYTES`].
struct Truncated(String);

impl Write for Truncated {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let remaining = TRACE_ARGUMENT_BYTES.saturating_sub(self.0.len());
        let fitting = (0..=remaining.min(text.len())).rev();
        let part = fitting.filter_map(|end| text.get(..end)).next();
        self.0.push_str(part.unwrap_or_default());
        (text.len() <= remaining).then_some(()).ok_or(fmt::Error)
    }
}

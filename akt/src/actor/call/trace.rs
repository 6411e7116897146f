//! Connects message contexts with the spans of `tracing`.
//!
//! `telemetry::TraceLayer` installs the [`Tracer`] and reports each span that a thread enters. That
//! sets a flag in the byte that every send already checks, so sends outside spans cost nothing.

use std::cell::Cell;
use std::sync::OnceLock;

use tracing::Span;

use crate::actor::call::message_context::{MessageContext, set_in_span};

/// The operations that need OpenTelemetry.
pub(crate) struct Tracer {
    /// Returns the `traceparent` and `tracestate` of the current span.
    pub(crate) current: fn() -> Option<(String, String)>,
    /// Makes a new span a child of the span that a context names.
    pub(crate) set_parent: fn(&Span, &MessageContext),
}

static TRACER: OnceLock<Tracer> = OnceLock::new();

thread_local! {
    /// The number of spans entered since the innermost [`HiddenSpans`].
    static DEPTH: Cell<u32> = const { Cell::new(0) };
}

pub(crate) fn install(tracer: Tracer) {
    TRACER.get_or_init(|| tracer);
}

pub(crate) fn tracer() -> Option<&'static Tracer> {
    TRACER.get().filter(|_| cfg!(feature = "opentelemetry"))
}

pub(crate) fn span_entered() {
    set_depth(DEPTH.get().saturating_add(1));
}

pub(crate) fn span_exited() {
    set_depth(DEPTH.get().saturating_sub(1));
}

fn set_depth(depth: u32) {
    DEPTH.set(depth);
    set_in_span(depth > 0);
}

/// Keeps the spans entered so far out of message contexts until it is dropped.
pub(super) struct HiddenSpans(u32);

impl HiddenSpans {
    pub(super) fn new() -> Self {
        let depth = DEPTH.get();
        set_depth(0);
        Self(depth)
    }
}

impl Drop for HiddenSpans {
    fn drop(&mut self) {
        set_depth(self.0);
    }
}

/// Makes the current span the trace of `context`.
#[cold]
pub(super) fn with_current_span(context: Option<MessageContext>) -> Option<MessageContext> {
    let Some((parent, state)) = tracer().and_then(|tracer| (tracer.current)()) else {
        return context;
    };
    let context = context.unwrap_or_default().untraced().with_trace(parent);
    Some(if state.is_empty() {
        context
    } else {
        context.with_trace_state(state)
    })
}

/// Returns the sampling decision of the context's trace, or `None` if it is not a W3C `traceparent`.
pub(crate) fn is_sampled(context: &MessageContext) -> Option<bool> {
    let mut fields = context.trace()?.split('-');
    let mut field = |digits| fields.next().filter(|field| field.len() == digits);
    let _version = field(2)?;
    let _trace = field(32)?;
    let _span = field(16)?;
    let flags = field(2)?;
    Some(u8::from_str_radix(flags, 16).ok()? & 1 == 1)
}

/// Returns the context for a periodic timer. It leaves the trace, which would otherwise never end.
pub(crate) fn periodic_context() -> Option<MessageContext> {
    let context = MessageContext::for_timer()?;
    let is_traced = tracer().is_some() && is_sampled(&context).is_some();
    Some(if is_traced {
        context.untraced()
    } else {
        context
    })
}

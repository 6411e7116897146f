//! Log lines and spans of the cell.

use std::fmt::Display;
use std::time::Duration;

use tracing::Span;
use tracing::field::display;

use crate::actor::cell::Base;
use crate::actor::path::ActorPath;
use crate::base::text::Sanitized;

pub(super) fn warn(path: &ActorPath, failure: Option<&dyn Display>, message: &str) {
    tracing::warn!(actor.path = ?path, failure = failure.map(Sanitized).map(display), "{message}");
}

pub(super) fn error(path: &ActorPath, failure: Option<&dyn Display>, message: &str) {
    tracing::error!(actor.path = ?path, failure = failure.map(Sanitized).map(display), "{message}");
}

pub(super) fn restart(path: &ActorPath, failure: &dyn Display, pause: Duration) {
    tracing::warn!(actor.path = ?path, failure = %Sanitized(&failure), ?pause, "actor failed; restarting");
}

pub(super) fn hook_failed(path: &ActorPath, hook: &str, error: &dyn Display) {
    tracing::error!(actor.path = ?path, error = %Sanitized(&error), hook, "lifecycle hook failed");
}

impl Base {
    /// Warns, once for each handler, of an error that nobody receives.
    #[cold]
    pub(crate) fn report_lost_error(&self, method: &'static str) {
        let handler = format!("{}::{method}", (self.vtable().name)().text);
        if self.services().is_first_warning("lost error", &handler) {
            tracing::warn!(
                actor.path = ?self.log_path(),
                method,
                "a handler returned `Err` for a tell, so nobody gets the error; await the call, \
                 handle the error in the handler, or call `ctx.fail` to trigger supervision"
            );
        }
    }
}

pub(super) fn message_span(base: &Base, method: &str, arguments: &dyn Display) -> Span {
    let arguments = arguments.to_string();
    let arguments = (!arguments.is_empty()).then(|| display(&arguments));
    // The thread's current span may be unrelated to this message, so it is not the parent.
    tracing::info_span!(
        parent: None,
        "akt.message",
        actor.path = ?base.log_path(),
        method,
        uid = base.uid,
        arguments
    )
}

#[cfg(feature = "testkit")]
#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tracing::Level;

    use crate::actor::path::ActorPath;
    use crate::testkit::TestKit;

    #[test]
    fn key_and_failure_are_escaped() {
        TestKit::builder().capture_logs().run(async |kit| {
            let path = ActorPath::new("/grain/Room/a\nb");
            super::restart(&path, &"\u{1b}[2J", Duration::ZERO);
            let fields = r"actor.path=/grain/Room/a\nb failure=\u{1b}[2J";
            kit.expect_log(Level::WARN, fields).await;
        });
    }
}

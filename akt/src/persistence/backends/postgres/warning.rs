//! A condition of the server that needs an operator.

use std::time::Duration;

use parking_lot::Mutex;

use crate::base::time::{self, Instant};

/// A warning ends when it has not been raised for this long.
const LIFETIME: Duration = Duration::from_secs(90);

#[derive(Default)]
pub(super) struct Warning(Mutex<Option<Raised>>);

struct Raised {
    text: String,
    expires: Instant,
}

impl Warning {
    /// Logs `text`, unless it is already the current warning.
    pub(super) fn raise(&self, text: String) {
        if self.current().as_ref() != Some(&text) {
            tracing::warn!("{text}");
        }
        let expires = time::now() + LIFETIME;
        *self.0.lock() = Some(Raised { text, expires });
    }

    pub(super) fn current(&self) -> Option<String> {
        let raised = self.0.lock();
        let raised = raised.as_ref()?;
        (time::now() < raised.expires).then(|| raised.text.clone())
    }
}

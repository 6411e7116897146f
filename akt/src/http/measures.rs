//! The counters and histograms of requests, connections and subscriptions.

use axum::http::StatusCode;

use crate::actor::meter::Measure;
use crate::base::time::{self, Instant};
use crate::system::ActorSystem;

/// The kind of a request that was refused before it reached a route.
const NO_KIND: &str = "<none>";

impl Measure {
    pub(crate) const HTTP_2XX: Self = Self::new("http_2xx");
    pub(crate) const HTTP_4XX: Self = Self::new("http_4xx");
    pub(crate) const HTTP_5XX: Self = Self::new("http_5xx");
    pub(crate) const HTTP_CLOSED: Self = Self::new("http_closed");
    pub(crate) const HTTP_ITEM: Self = Self::new("http_item");
    pub(crate) const HTTP_OPENED: Self = Self::new("http_opened");
}

/// Starts the series at zero, because Prometheus does not see a first value as an increase.
pub(super) fn declare(system: &ActorSystem, kinds: impl Iterator<Item = &'static str>) {
    for kind in kinds.chain([NO_KIND]) {
        system.count(Measure::HTTP_5XX, kind, 0);
    }
}

pub(super) fn time_response(
    system: &ActorSystem,
    kind: &'static str,
    status: StatusCode,
    start: Instant,
) {
    let measure = match status.as_u16() {
        500.. => Measure::HTTP_5XX,
        400..500 => Measure::HTTP_4XX,
        _ => Measure::HTTP_2XX,
    };
    system.time(measure, kind, start);
}

pub(super) fn count_refusal(system: &ActorSystem, status: StatusCode) {
    time_response(system, NO_KIND, status, time::now());
}

/// Counts a connection, a socket or a subscription as open until it is dropped.
pub(super) struct Open {
    system: ActorSystem,
    label: &'static str,
}

impl Open {
    /// Returns `None` while metrics are off, so that nothing counts as closed but not as opened.
    pub(super) fn new(system: &ActorSystem, label: &'static str) -> Option<Self> {
        system.meter()?.count(Measure::HTTP_OPENED, label, 1);
        let system = system.clone();
        Some(Self { system, label })
    }

    pub(super) fn count_item(&self) {
        self.system.count(Measure::HTTP_ITEM, self.label, 1);
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        self.system.count(Measure::HTTP_CLOSED, self.label, 1);
    }
}

//! Samples the node's metrics in the background, so that requests only read recent results.

use std::sync::Arc;
use std::time::Duration;

use crate::admin::samples::Reading;
use crate::admin::state::State;
use crate::base::time;
use crate::grain::Grains;

const INTERVAL: Duration = Duration::from_secs(1);

/// The pause after a sample is at least this many times its duration, which bounds the CPU share.
const PAUSE_FACTOR: u32 = 50;

pub(super) async fn run(state: Arc<State>) {
    loop {
        let shared = Arc::clone(&state);
        let sample = state.blocking(move || {
            let at = time::now();
            let began = time::cpu_now();
            let reading = Reading::new(at, &shared.metrics.collect());
            let grains = shared.grains.get().map_or(0, Grains::count);
            shared.samples.lock().push(reading, grains);
            shared.dead_letters.update();
            time::cpu_since(began)
        });
        let took = sample.await.unwrap_or_default();
        // A sample that was preempted must not leave a long gap in the charts.
        time::sleep((took * PAUSE_FACTOR).clamp(INTERVAL, INTERVAL * 3)).await;
    }
}

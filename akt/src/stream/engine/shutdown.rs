//! The shutdown hook that drains a system's streams.

use std::sync::OnceLock;

use tokio::sync::watch;

use crate::system::{ActorSystem, Phase};

/// The shutdown state that all streams of a system observe.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum State {
    Running,
    Draining,
    Aborting,
}

#[derive(Default)]
struct Streams(OnceLock<watch::Sender<State>>);

/// Aborts the streams when the hook times out, is skipped, or is registered too late.
struct Hook(watch::Sender<State>);

impl Drop for Hook {
    fn drop(&mut self) {
        self.0.send_replace(State::Aborting);
    }
}

/// Registers a stream. Shutdown waits until the receiver is dropped.
pub(crate) fn register(system: &ActorSystem) -> watch::Receiver<State> {
    let streams = system.extension_or(Streams::default);
    let state = streams.0.get_or_init(|| {
        let state = watch::Sender::new(State::Running);
        let hook = Hook(state.clone());
        // A rejected hook is dropped, which is all that is needed.
        let _ = system.on_shutdown_of_part(Phase::DRAIN, "streams", || async move {
            hook.0.send_replace(State::Draining);
            hook.0.closed().await;
            drop(hook);
        });
        state
    });
    state.subscribe()
}

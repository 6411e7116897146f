//! The tokio runtime of `#[akt::main]`.

use std::future::poll_fn;
use std::pin::pin;
use std::task::{Context, Poll};

use crate::system::shutdown::Monitored;

/// Runs `main` on a new multi-threaded tokio runtime with one worker thread per core and I/O and
/// timers enabled.
///
/// Like dropping a runtime, it then waits for blocking tasks, but not for an actor or a shutdown hook
/// that keeps its thread beyond the shutdown timeout. If such an actor keeps `main` from returning
/// after a termination signal, the process exits with status 1.
///
/// # Panics
/// Panics if the runtime's threads or I/O driver cannot be created.
pub fn block_on<F: Future>(main: F) -> F::Output {
    let mut main = pin!(main);
    let mut output = None;
    run(&mut |cx| main.as_mut().poll(cx).map(|done| output = Some(done)));
    output.unwrap_or_else(|| unreachable!("invariant: `run` returns when `main` has completed"))
}

/// Not generic, so that the user's crate does not compile tokio's executor.
#[allow(
    clippy::panic,
    reason = "`main` cannot run or return an error without a runtime"
)]
fn run(main: &mut dyn FnMut(&mut Context<'_>) -> Poll<()>) {
    let start = || {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .enable_all()
            .build()?;
        let handle = runtime.handle().clone();
        Monitored::new(runtime).map(|monitored| (handle, monitored))
    };
    match start() {
        Ok((runtime, _monitored)) => runtime.block_on(poll_fn(main)),
        Err(error) => panic!("failed to start the tokio runtime: {error}"),
    }
}

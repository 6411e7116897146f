//! The tokio runtime of `#[akt::main]`.

use std::future::Future;

/// Runs `main` on a new multi-threaded tokio runtime with one worker thread per core and I/O and
/// timers enabled.
///
/// # Panics
/// Panics if the runtime's threads or I/O driver cannot be created.
#[allow(
    clippy::panic,
    reason = "`main` cannot run or return an error without a runtime"
)]
pub fn block_on<F: Future>(main: F) -> F::Output {
    match tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
    {
        Ok(runtime) => runtime.block_on(main),
        Err(error) => panic!("failed to start the tokio runtime: {error}"),
    }
}

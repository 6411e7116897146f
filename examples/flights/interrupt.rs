//! Handles Ctrl-C and `SIGTERM`.
//!
//! The work runs on its own thread while the main thread waits for a result or a signal. A replay
//! is notified so that it can stop its nodes. After the replay, a signal exits immediately.

use std::io;
use std::process::{self, ExitCode};
use std::thread;

use tokio::sync::{oneshot, watch};

/// By shell convention, the exit code is this plus the signal number.
const SIGNALLED: u8 = 128;

/// Notifies a replay of a termination signal.
#[derive(Debug)]
pub(crate) struct Interrupt(watch::Receiver<bool>);

impl Interrupt {
    /// Waits for a signal.
    pub(crate) async fn wait(&mut self) {
        if self.0.wait_for(|signalled| *signalled).await.is_err() {
            std::future::pending().await
        }
    }
}

/// Runs `work` and returns its exit code, or that of the signal that interrupted it.
pub(crate) fn guard(work: impl FnOnce(Interrupt) -> ExitCode + Send + 'static) -> ExitCode {
    let (signal, interrupt) = watch::channel(false);
    let (done, result) = oneshot::channel();
    let worker = thread::Builder::new()
        .name("flights".to_owned())
        // The receiver is gone if the main thread is already exiting.
        .spawn(move || {
            let _ = done.send(work(Interrupt(interrupt)));
        });
    let waited = tokio::runtime::Builder::new_current_thread()
        .enable_io()
        .build()
        .and_then(|runtime| runtime.block_on(wait(signal, result)));
    match (worker, waited) {
        (Ok(_), Ok(code)) => code,
        // The program cannot run without the thread and the signal handlers.
        (Err(error), _) | (_, Err(error)) => {
            crate::print_error(&format_args!("cannot start: {error}"));
            ExitCode::FAILURE
        }
    }
}

async fn wait(
    signal: watch::Sender<bool>,
    mut result: oneshot::Receiver<ExitCode>,
) -> io::Result<ExitCode> {
    let mut signals = Signals::listen()?;
    let number = tokio::select! {
        code = &mut result => return Ok(code.unwrap_or(ExitCode::FAILURE)),
        number = signals.next() => number,
    };
    let code = SIGNALLED + number;
    // The receiver is dropped once the replay has finished.
    if signal.send(true).is_err() {
        process::exit(code.into());
    }
    // Wait for the replay to stop, then replace its generic exit code with the signal's.
    drop(result.await);
    Ok(ExitCode::from(code))
}

#[cfg(unix)]
struct Signals([(u8, tokio::signal::unix::Signal); 2]);

#[cfg(unix)]
impl Signals {
    fn listen() -> io::Result<Self> {
        use tokio::signal::unix::{SignalKind, signal};
        let listen =
            |number: u8| Ok::<_, io::Error>((number, signal(SignalKind::from_raw(number.into()))?));
        // SIGINT and SIGTERM have these numbers on every Unix.
        Ok(Self([listen(2)?, listen(15)?]))
    }

    /// Waits for a signal and returns its number.
    async fn next(&mut self) -> u8 {
        let [int, term] = &mut self.0;
        tokio::select! {
            _ = int.1.recv() => int.0,
            _ = term.1.recv() => term.0,
        }
    }
}

#[cfg(not(unix))]
struct Signals;

#[cfg(not(unix))]
impl Signals {
    fn listen() -> io::Result<Self> {
        Ok(Self)
    }

    async fn next(&mut self) -> u8 {
        const INTERRUPT: u8 = 2;
        match tokio::signal::ctrl_c().await {
            Ok(()) => INTERRUPT,
            Err(_) => std::future::pending().await,
        }
    }
}

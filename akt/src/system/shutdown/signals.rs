//! Shutdown on termination signals from a terminal, service manager or orchestrator.

use std::fmt;
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};

use crate::base::panic::{catch, discard};
use crate::dispatch::task;
use crate::system::core::Core;
use crate::system::shutdown::report::ShutdownReport;
use crate::system::shutdown::run;

/// A future that completes when the system has shut down. Returned by
/// [`ActorSystem::shutdown_on_signals`](crate::system::ActorSystem::shutdown_on_signals).
#[must_use = "await it before `main` returns"]
pub struct SignalShutdown(Pin<Box<dyn Future<Output = ShutdownReport> + Send>>);

impl Future for SignalShutdown {
    type Output = ShutdownReport;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<ShutdownReport> {
        self.0.as_mut().poll(cx)
    }
}

impl fmt::Debug for SignalShutdown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SignalShutdown")
    }
}

/// Installs signal handlers that shut the system down.
pub(super) fn wire(core: Arc<Core>) -> io::Result<SignalShutdown> {
    let runtime = core.runtime.clone();
    // Actors can block every thread of their own runtime, but not the monitor's.
    let monitor = core.shutdown.monitor.get().map(|monitor| &monitor.runtime);
    // tokio panics if the runtime's I/O driver is disabled.
    let listening = catch(|| {
        let _inside = runtime.enter();
        let _monitor = monitor.map(tokio::runtime::Handle::enter);
        Signals::listen()
    });
    let mut signals = listening.unwrap_or_else(|payload| {
        discard(payload);
        Err(io::Error::other(
            "signal handling requires tokio's I/O driver; build the runtime with `enable_all`",
        ))
    })?;
    // The signal task must not keep the system alive after its last handle is dropped.
    let weak = Arc::downgrade(&core);
    let receive = async move {
        let mut hurry = false;
        loop {
            let signal = signals.next().await;
            let Some(core) = Weak::upgrade(&weak) else {
                return;
            };
            core.shutdown.set_signaled();
            if hurry {
                tracing::warn!(
                    signal,
                    "received another termination signal; killing actors"
                );
                core.shutdown.hurry();
            } else {
                tracing::info!(signal, "received termination signal; shutting down");
                run::begin(&core);
            }
            hurry = true;
        }
    };
    match monitor {
        Some(monitor) => drop(monitor.spawn(receive)),
        None => drop(task::spawn_on(&runtime, receive)),
    }
    Ok(SignalShutdown(Box::pin(async move {
        core.shutdown.over().await
    })))
}

#[cfg(unix)]
struct Signals {
    terminate: tokio::signal::unix::Signal,
    interrupt: tokio::signal::unix::Signal,
}

#[cfg(unix)]
impl Signals {
    fn listen() -> io::Result<Self> {
        use tokio::signal::unix::{SignalKind, signal};
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
        })
    }

    /// Waits for the next signal and returns its name.
    async fn next(&mut self) -> &'static str {
        std::future::poll_fn(|cx| {
            if self.terminate.poll_recv(cx).is_ready() {
                return Poll::Ready("SIGTERM");
            }
            self.interrupt.poll_recv(cx).map(|_| "SIGINT")
        })
        .await
    }
}

#[cfg(windows)]
struct Signals {
    interrupt: tokio::signal::windows::CtrlC,
    ctrl_break: tokio::signal::windows::CtrlBreak,
    close: tokio::signal::windows::CtrlClose,
    shutdown: tokio::signal::windows::CtrlShutdown,
}

#[cfg(windows)]
impl Signals {
    fn listen() -> io::Result<Self> {
        use tokio::signal::windows::{ctrl_break, ctrl_c, ctrl_close, ctrl_shutdown};
        Ok(Self {
            interrupt: ctrl_c()?,
            ctrl_break: ctrl_break()?,
            close: ctrl_close()?,
            shutdown: ctrl_shutdown()?,
        })
    }

    /// Waits for the next signal and returns its name.
    async fn next(&mut self) -> &'static str {
        std::future::poll_fn(|cx| {
            if self.interrupt.poll_recv(cx).is_ready() {
                return Poll::Ready("Ctrl-C");
            }
            if self.ctrl_break.poll_recv(cx).is_ready() {
                return Poll::Ready("Ctrl-Break");
            }
            if self.close.poll_recv(cx).is_ready() {
                return Poll::Ready("console close");
            }
            self.shutdown.poll_recv(cx).map(|_| "system shutdown")
        })
        .await
    }
}

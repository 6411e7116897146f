//! One simulated machine: its disk, its clock, and the tokio runtime of its process.

use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime};

use parking_lot::Mutex;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::watch;

use super::disk::Disk;
use super::network::{Network, Socket};
use crate::base::rng::Rng;
use crate::base::sim::{Machine, OnRefusal};
use crate::base::{sim, time};
use crate::dispatch::task;
use crate::node::{Node, NodeBuilder, NodeError};
use crate::testkit::TestKit;
use crate::testkit::idle::IdleSignal;

/// The wall clock at the start of a simulation: 2030-01-01 in UTC.
pub(super) const START: Duration = Duration::from_secs(1_893_456_000);

pub(super) struct Hardware {
    pub(super) ip: IpAddr,
    network: Arc<Mutex<Network>>,
    rng: Mutex<Rng>,
    pub(super) disk: Disk,
    /// The time on this machine's clock since the start.
    clock: Mutex<Duration>,
    jump: Mutex<Jump>,
}

/// How far a wall clock is from its machine's steady clock.
enum Jump {
    Forward(Duration),
    Back(Duration),
}

impl Hardware {
    fn steady_time(&self) -> SystemTime {
        SystemTime::UNIX_EPOCH + START + *self.clock.lock()
    }

    pub(super) fn set_wall_time(&self, time: SystemTime) {
        *self.jump.lock() = match time.duration_since(self.steady_time()) {
            Ok(ahead) => Jump::Forward(ahead),
            Err(behind) => Jump::Back(behind.duration()),
        };
    }
}

impl Machine for Hardware {
    fn wall_time(&self) -> SystemTime {
        self.with_jumps(self.steady_time())
    }

    fn with_jumps(&self, steady: SystemTime) -> SystemTime {
        match *self.jump.lock() {
            Jump::Forward(span) => steady + span,
            Jump::Back(span) => steady - span,
        }
    }

    fn random(&self) -> u64 {
        self.rng.lock().next_u64()
    }

    fn bind(
        &self,
        addr: SocketAddr,
        on_refusal: OnRefusal,
    ) -> std::io::Result<Arc<dyn quinn::AsyncUdpSocket>> {
        Ok(Arc::new(Socket::bind(
            &self.network,
            self.ip,
            addr.port(),
            on_refusal,
        )?))
    }

    fn open(&self, path: &Path) -> Result<redb::Database, redb::DatabaseError> {
        redb::Database::builder().create_with_backend(self.disk.open(path))
    }
}

pub(super) struct Process {
    pub(super) runtime: Runtime,
    pub(super) node: watch::Receiver<Option<Result<Node, Arc<NodeError>>>>,
    pub(super) idle: Arc<IdleSignal>,
    /// Created on first use, because it records events.
    pub(super) kit: OnceLock<TestKit>,
    /// The reading of the machine's clock that the runtime has reached.
    reached: Duration,
}

pub(super) struct Host {
    pub(super) hardware: Arc<Hardware>,
    pub(super) process: Option<Process>,
    pub(super) is_paused: bool,
    pub(super) clock_rate: f64,
    /// How long the process waits after each step.
    pub(super) stall: Duration,
}

impl Host {
    pub(super) fn new(ip: IpAddr, network: &Arc<Mutex<Network>>, seed: u64) -> Self {
        let hardware = Hardware {
            ip,
            network: Arc::clone(network),
            rng: Mutex::new(Rng::seeded(seed)),
            disk: Disk::default(),
            clock: Mutex::default(),
            jump: Mutex::new(Jump::Forward(Duration::ZERO)),
        };
        Self {
            hardware: Arc::new(hardware),
            process: None,
            is_paused: false,
            clock_rate: 1.0,
            stall: Duration::ZERO,
        }
    }

    pub(super) fn start(&mut self, builder: NodeBuilder) {
        self.crash();
        let idle = Arc::new(IdleSignal::default());
        let parked = Arc::clone(&idle);
        let runtime = Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .on_thread_park(move || parked.fire())
            .build()
            .expect("a runtime without I/O always starts");
        let seed = self.hardware.random();
        let wall_time = self.hardware.steady_time();
        let builder =
            builder.system(|system| system.watchdog(None).seed(seed).wall_clock_from(wall_time));
        let (started, node) = watch::channel(None);
        let _entered = sim::enter(Arc::clone(&self.hardware) as _);
        task::spawn_on(runtime.handle(), async move {
            started.send_replace(Some(builder.start().await.map_err(Arc::new)));
        });
        self.process = Some(Process {
            runtime,
            node,
            idle,
            kit: OnceLock::new(),
            reached: *self.hardware.clock.lock(),
        });
    }

    pub(super) fn crash(&mut self) {
        let sockets = self.hardware.network.lock().unplug(self.hardware.ip);
        self.hardware.disk.crash();
        // Destructors run on a copy of the random state, because their order is not deterministic.
        let rng = self.hardware.rng.lock().clone();
        let _entered = sim::enter(Arc::clone(&self.hardware) as _);
        drop((self.process.take(), sockets));
        *self.hardware.rng.lock() = rng;
        self.is_paused = false;
    }

    pub(super) fn step(&mut self, step: Duration) {
        let before = *self.hardware.clock.lock();
        let after = before + step.mul_f64(self.clock_rate);
        *self.hardware.clock.lock() = after;
        let Some(process) = self.process.as_mut().filter(|_| !self.is_paused) else {
            return;
        };
        if before < process.reached + self.stall {
            return;
        }
        let _entered = sim::enter(Arc::clone(&self.hardware) as _);
        // tokio's timers count whole milliseconds.
        let mut until = |time: Duration| {
            let span = Duration::from_millis(
                u64::try_from((time - process.reached).as_millis()).unwrap_or(0),
            );
            process.reached += span;
            span
        };
        let paused_for = until(before);
        let span = until(after);
        process.runtime.block_on(async {
            if !paused_for.is_zero() {
                time::put_forward(paused_for).await;
            }
            time::sleep(span).await;
        });
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        self.crash();
    }
}

//! The simulated machine that this thread is running, which replaces the socket, disk and clocks.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::SystemTime;

pub(crate) use self::ordered::Ordered;

mod ordered;

pub(crate) trait Machine {
    fn wall_time(&self) -> SystemTime;
    /// Applies the jumps of the wall clock to a time that a steady clock shows.
    fn with_jumps(&self, steady: SystemTime) -> SystemTime;
    fn random(&self) -> u64;
    fn bind(
        &self,
        addr: SocketAddr,
        on_refusal: OnRefusal,
    ) -> std::io::Result<Arc<dyn quinn::AsyncUdpSocket>>;
    /// Opens a database that survives restarts.
    fn open(&self, path: &std::path::Path) -> Result<redb::Database, redb::DatabaseError>;
}

/// Called with the destination of each packet that is refused.
pub(crate) type OnRefusal = Box<dyn Fn(SocketAddr) + Send + Sync>;

thread_local! {
    static CURRENT: RefCell<Option<Arc<dyn Machine>>> = const { RefCell::new(None) };
}

pub(crate) fn machine() -> Option<Arc<dyn Machine>> {
    CURRENT.try_with(|current| current.borrow().clone()).ok()?
}

/// Leaves the machine when dropped.
pub(crate) struct Entered(());

pub(crate) fn enter(machine: Arc<dyn Machine>) -> Entered {
    CURRENT.set(Some(machine));
    Entered(())
}

impl Drop for Entered {
    fn drop(&mut self) {
        CURRENT.take();
    }
}

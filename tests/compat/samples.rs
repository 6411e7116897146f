//! What the `in-flight-*` samples hold, and how a node completes it. `akt-mongodb` shares this module.
//!
//! `.ci/fixtures/compat/samples.sh` wrote them with the released build. Each holds six
//! rounds of the [workload](super::workload) with their idempotency keys. No reminder has fired, the
//! last three rounds have reached neither the inboxes nor the projection, and two sagas are waiting
//! for approval.
//!
//! | From | They also hold |
//! |---|---|
//! | 0.1.2 | The keys of each round's transactions, and two started [orders](super::orders) |
//! | 0.1.3 | The collections and indexes of the [shelves](super::shelves), and two tasks with a checkpoint |
//! | 0.1.4 | Two [mailings](super::mailers), whose tasks wait for a place, a rate or a delay |
//! | 0.1.5 | Four [shipments](super::shipments) in the middle of a step or a compensation, and a projection with a part. The last writer crashed after a saga's transaction |
//! | 0.2.0 | The [bookings](super::bookings): parked calls, a postponed send, suspended sagas, half-done HTTP requests, keys of calls with a redacted argument, a kept grain, and a grain with behavior states |

use std::fs::{self, File};
use std::time::{Duration, UNIX_EPOCH};

use akt::Node;
use akt::node::NodeBuilder;
use akt::persistence::store::{Store, StoredIndex};

use super::orders::{self, Orders};
use super::shelves::{self, Shelves};
use super::workload::{self, Workload};
use super::{bookings, mailers, shipments};

/// The path starts at the root of the repository, because two packages use it.
const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/compat");

pub const ROUNDS: u64 = 6;

const KEYS: u64 = 2;

/// The writer's clock started at 1,000,000 s, and each reminder was due an hour after it was set.
pub const ALL_DUE: Duration = Duration::from_secs(1_005_000);

#[derive(Clone, Copy, PartialEq)]
pub enum Mode {
    Plain,
    Encrypted,
}

impl Mode {
    pub fn name(self) -> &'static str {
        match self {
            Self::Plain => "plain",
            Self::Encrypted => "encrypted",
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, PartialOrd)]
pub enum Release {
    V0_1_1,
    V0_1_2,
    V0_1_3,
    V0_1_4,
    /// 0.1.5 with the behavior of earlier releases: sagas have XXH3 keys, and idempotency keys do not age.
    V0_1_5V1,
    /// 0.1.5 with the behavior of later releases.
    V0_1_5V2,
    V0_2_0,
}

impl Release {
    /// Returns the part of a sample's file name that identifies its writer.
    fn writer(self) -> &'static str {
        match self {
            Self::V0_1_1 => "1c411a0f",
            Self::V0_1_2 => "95e08ac9",
            Self::V0_1_3 => "70ca9164",
            Self::V0_1_4 => "248cefbc",
            Self::V0_1_5V1 => "5cc8cb89-v1",
            Self::V0_1_5V2 => "5cc8cb89-v2",
            Self::V0_2_0 => "481ba7cf",
        }
    }

    /// Returns a name for the database of a sample.
    pub fn database(self, mode: Mode) -> String {
        format!("{}_{}", self.writer().replace('-', "_"), mode.name())
    }

    fn has_orders(self) -> bool {
        self >= Self::V0_1_2
    }

    pub fn has_shelves(self) -> bool {
        self >= Self::V0_1_3
    }

    fn has_mailers(self) -> bool {
        self >= Self::V0_1_4
    }

    fn has_shipments(self) -> bool {
        self >= Self::V0_1_5V1
    }

    fn has_bookings(self) -> bool {
        self >= Self::V0_2_0
    }

    /// Returns whether the projection names its table, which gives an export format 2.
    pub fn exports_tables(self) -> bool {
        self >= Self::V0_1_3
    }

    /// Returns the contents of a sample.
    pub fn sample(self, mode: Mode, extension: &str) -> Vec<u8> {
        let writer = self.writer();
        let path = format!("{FOLDER}/in-flight-{writer}-{}.{extension}", mode.name());
        if self < Self::V0_1_3 {
            return fs::read(path).unwrap();
        }
        zstd::decode_all(File::open(path + ".zst").unwrap()).unwrap()
    }

    /// Returns a node that hosts the release's grains, sagas and tasks. It needs a store.
    pub fn builder(self) -> NodeBuilder {
        let mut node = workload::with_inboxes(workload::builder())
            .read_env(false)
            .system(|system| system.wall_clock_from(UNIX_EPOCH + ALL_DUE));
        if self.has_orders() {
            node = orders::with_orders(node);
        }
        if self.has_shelves() {
            node = shelves::with_shelves(node);
        }
        if self.has_mailers() {
            node = mailers::with_mailers(node);
        }
        if self.has_shipments() {
            node = shipments::with_shipments(node).projection(shipments::projection());
        }
        if self.has_bookings() {
            node = bookings::with_manifests(bookings::with_bookings(node));
        }
        node
    }

    /// Checks the contents of a sample apart from its SQL projection, and finishes its work.
    pub async fn complete(self, node: &Node) {
        // This comes first, because a handler of the bookings hangs until then.
        if self.has_bookings() {
            bookings::finish(node).await;
        }
        let workload = workload(node);
        // The stored replies are returned, and the check shows that no handler ran again.
        for round in 1..=ROUNDS {
            workload.round(round).await;
        }
        workload.check(ROUNDS).await;
        // Each transfer sleeps before it sees its approval, so the waits overlap.
        tokio::join!(workload.finish_transfer(10), workload.finish_transfer(11));
        if self.has_orders() {
            complete_orders(node).await;
        }
        if self.has_shelves() {
            complete_shelves(node).await;
        }
        if self.has_mailers() {
            tokio::join!(mailers::finish(node, 10), mailers::finish(node, 11));
        }
        if self.has_shipments() {
            complete_shipments(node).await;
        }
    }
}

pub fn workload(node: &Node) -> Workload<'_> {
    Workload {
        node,
        keys: KEYS,
        // A repeated round must have the arguments that the writer gave it.
        reminder_delay: Duration::from_hours(1),
    }
}

async fn complete_orders(node: &Node) {
    let orders = Orders { node, keys: KEYS };
    // The last round is new, and builds on the stored state.
    for round in 1..=ROUNDS + 1 {
        orders.round(round).await;
    }
    orders.check(ROUNDS + 1).await;
    orders.finish(10).await;
    orders.finish(11).await;
}

async fn complete_shelves(node: &Node) {
    let shelves = Shelves::new(node, KEYS);
    // The first check only reads. The next round adds to the stored map, and the last one clears it.
    for last in ROUNDS..=ROUNDS + 2 {
        for round in 1..=last {
            shelves.round(round).await;
        }
        shelves.check(last).await;
    }
    tokio::join!(shelves.finish_audit(10), shelves.finish_audit(11));
}

async fn complete_shipments(node: &Node) {
    for round in 1..=ROUNDS {
        shipments::round(node, round).await;
    }
    // The projection was stopped gracefully, so only a lost offset would repeat an event.
    let repeats = shipments::check_ledgers(node, ROUNDS).await;
    assert_eq!(repeats, 0, "the events that the ledgers got twice");
    tokio::join!(shipments::finish(node, 10), shipments::finish(node, 11));
    shipments::finish_settlement(node).await;
}

/// Returns the shelves' indexes with the IDs of their builds. A node that cannot use a stored index
/// builds it again, and the results of its queries do not show that.
pub async fn shelf_indexes(store: &dyn Store) -> Vec<StoredIndex> {
    let found = store.indexes("compat.Shelf").await.unwrap();
    assert_eq!(found.len(), 2, "{found:?}");
    found
}

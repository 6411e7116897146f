//! A schema lock covers the stored state and the events.

use std::fs;

use akt::schema::{LockError, SchemaLock};

use crate::durable::fixtures::*;

/// Declares a release of the kind `Profile`.
macro_rules! profile {
    ($module:ident, $field:ident, { $($variant:ident),* }) => {
        mod $module {
            use super::*;

            #[message(name = "Edit")]
            pub enum Edit { $($variant),* }

            #[grain(key = u64, name = "Profile", durable(events = Edit))]
            #[derive(Default)]
            pub struct Profile {
                $field: Option<String>,
                #[transient]
                _cache: usize,
            }

            #[handlers]
            impl Profile {
                #[handler]
                pub fn is_named(&self) -> bool {
                    self.$field.is_some()
                }

                #[on(event)]
                fn apply(&mut self, _edit: Edit) {}
            }

            pub fn lock() -> SchemaLock {
                SchemaLock::new().actor::<Profile>()
            }
        }
    };
}

profile!(released, nickname, { Opened });
profile!(renamed, alias, { Opened });
profile!(extended, nickname, { Opened, Closed });

/// Format 1 has no stored types, and format 2 has no keys.
const FORMAT_1: &str = "compat/schema-lock-1.txt";
const FORMAT_2: &str = "compat/schema-lock-2.txt";
const FORMAT_3: &str = "compat/schema-lock-3.txt";

/// Returns the differences from a lock file. It checks a copy, which `AKT_LOCK=write` may replace.
fn differences(lock: &SchemaLock, file: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("contracts.txt");
    fs::copy(file, &path).unwrap();
    match lock.check(path) {
        Ok(()) => String::new(),
        Err(LockError::Differs { differences, .. }) => differences,
        Err(error) => panic!("{error}"),
    }
}

#[test]
fn lock_is_written_in_format_3() {
    assert_eq!(
        released::lock().text(),
        fs::read_to_string(FORMAT_3).unwrap()
    );
    assert_eq!(differences(&released::lock(), FORMAT_3), "");
}

#[test]
fn format_2_keeps_passing() {
    assert_eq!(differences(&released::lock(), FORMAT_2), "");
}

#[test]
fn format_1_keeps_passing() {
    assert_eq!(differences(&released::lock(), FORMAT_1), "");
    assert_eq!(differences(&renamed::lock(), FORMAT_1), "");
}

#[test]
fn renamed_field_fails_the_lock() {
    let text = differences(&renamed::lock(), FORMAT_2);
    assert!(text.contains("- state Profile: field nickname"), "{text}");
    assert!(text.contains("+ state Profile: field alias"), "{text}");
}

#[test]
fn new_event_variant_fails_the_lock() {
    let text = differences(&extended::lock(), FORMAT_2);
    assert!(text.starts_with("- events Profile types"), "{text}");
}

#[message]
struct Line {
    parts: Vec<Line>,
    price: Price,
    discount: Option<Price>,
}

#[message]
struct Price(u64);

mod legacy {
    /// Has the name of another type.
    #[akt::message(part)]
    pub struct Price(pub u32);
}

#[message]
#[derive(Debug)]
struct Refusal;

#[message]
struct Address(String);

#[grain(key = u64, name = "Order", durable)]
#[derive(Default)]
struct Order {
    address: Option<Address>,
    paid: Option<legacy::Price>,
}

#[handlers]
impl Order {
    #[handler]
    pub fn add(&mut self, _line: Line) -> Result<(), Refusal> {
        Ok(())
    }

    #[handler]
    pub fn printed(&mut self) {}
}

#[message]
struct Print;

impl akt::grain::Task for Print {
    type Owner = Order;
    const NAME: &'static str = "Print";

    async fn run(self, task: akt::grain::TaskContext<Self>) -> akt::grain::Finished<Self> {
        task.finish(|order| order.printed())
    }
}

#[message]
struct Approved;

impl akt::saga::SagaSignal for Approved {
    const NAME: &'static str = "approved";
}

#[message]
struct Checkout;

impl akt::saga::Saga for Checkout {
    const NAME: &'static str = "shop.Checkout";
    const SIGNALS: &'static [akt::saga::SignalType] = &[akt::saga::SignalType::of::<Approved>()];
    type Output = u64;
    type Error = String;

    async fn run(self, _ctx: &mut akt::saga::SagaCtx) -> Result<u64, String> {
        Ok(0)
    }
}

#[tokio::test(start_paused = true)]
async fn node_locks_its_registrations_and_the_messages_that_they_reach() {
    let other_role = akt::grain::GrainKind::<released::Profile>::default().role("profiles");
    let node = Node::builder("shop")
        .store("no such store")
        .listen("no such address")
        .grain::<Order>()
        .task::<Print>()
        .saga::<Checkout>()
        .grains(|grains| grains.register_kind(other_role));
    let lock = node.schema_lock().await.unwrap();

    let text = lock.text();
    let without_package = text.replace("akt-tests.", "");
    let entries = without_package.lines();
    let entries = entries.filter(|line| !line.starts_with(['#', ' ']));
    let mut entries: Vec<_> = entries
        .map(|line| line.split(' ').take(2).collect::<Vec<_>>().join(" "))
        .collect();
    entries.sort();
    let expected = [
        "actor Order",
        "actor Profile",
        "events Profile",
        "key Order",
        "key Profile",
        "message Address",
        "message Approved",
        "message Checkout",
        "message Edit",
        "message Line",
        "message Price",
        "message Print",
        "message Refusal",
        "saga shop.Checkout",
        "state Order",
        "state Profile",
        "task Order.Print",
    ];
    assert_eq!(entries, expected, "{text}");
    assert!(text.contains("\n  signal approved types "), "{text}");

    // A list that was written by hand has the same entries, so it can be replaced or combined.
    let combined = lock.actor::<Order>().message::<Line>().message::<Refusal>();
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("contracts.txt");
    fs::write(&path, text).unwrap();
    combined.check(path).unwrap();
}

#[tokio::test(start_paused = true)]
async fn added_kind_fails_the_lock_of_a_node() {
    let node = || Node::builder("shop").grain::<Order>();
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("contracts.txt");
    fs::write(&path, node().schema_lock().await.unwrap().text()).unwrap();
    let path = path.to_str().unwrap();
    assert_eq!(differences(&node().schema_lock().await.unwrap(), path), "");

    let lock = node().saga::<Checkout>().schema_lock().await.unwrap();
    let text = differences(&lock, path);
    assert!(text.contains("+ saga shop.Checkout: output"), "{text}");
}

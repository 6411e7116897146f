#[actor(name = "Light", durable)]
pub enum Light { On, Off }
#[actor(name = "Fields", durable)]
pub struct Fields(&'static str, Box<dyn Send>, #[transient(yes)] u8);
#[actor(name = "Options", durable(snapshot_every = 10, idempotency_window = 0, event = u8))]
pub struct Options;
#[actor(name = "Assigned", durable = true)]
pub struct Assigned;
#[actor(name = "Both", durable(events = u8, changes))]
pub struct Both;
#[actor(name = "Dropped", durable(snapshot_version = 2, drop_fields("sum")))]
pub struct Dropped { #[rename_from = "sum"] balance: u64 }
#[actor(name = "Ageless", durable(idempotency_max_age = "never"))]
pub struct Ageless;
#[actor(durable)]
struct Nameless;

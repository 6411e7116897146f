#[actor(durable)]
pub enum Light { On, Off }
#[actor(durable)]
pub struct Fields(&'static str, Box<dyn Send>, #[transient(yes)] u8);
#[actor(durable(snapshot_every = 10, idempotency_window = 0, event = u8))]
pub struct Options;
#[actor(durable = true)]
pub struct Assigned;
#[actor(durable(events = u8, changes))]
pub struct Both;
#[actor(durable(snapshot_version = 2, idempotency_ttl = "soon", drop_fields("sum")))]
pub struct Dropped { #[rename_from = "sum"] balance: u64 }
#[actor(durable(idempotency_max_age = "never"))]
pub struct Ageless;

#[actor(durable)]
pub enum Light { On, Off }
#[actor(durable)]
pub struct Fields(usize, Box<dyn Send>, #[transient(yes)] u8);
#[actor(durable(snapshot_every = 10, idempotency_window = 0, event = u8))]
pub struct Options;
#[actor(durable = true)]
pub struct Assigned;
#[actor(durable(events = u8, changes))]
pub struct Both;

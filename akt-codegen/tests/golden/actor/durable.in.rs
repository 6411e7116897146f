#[actor(durable(events = Event, keep_events = 10, version = 2, from(Old)))]
pub struct Account {
    #[rename_from = "sum"]
    balance: u64,
    #[transient]
    cache: Cache,
}

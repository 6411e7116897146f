#[actor(name = "Account", durable(events = Event, keep_events = 10, version = 2, from(Old), drop_fields("note"), snapshot_version = 2))]
pub struct Account {
    #[rename_from = "sum"]
    balance: u64,
    #[transient]
    cache: Cache,
}

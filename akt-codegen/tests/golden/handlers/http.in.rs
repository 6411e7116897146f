#[handlers]
impl Account {
    /// Returns the balance.
    #[handler(http(get))]
    pub fn balance(&self, #[default(0)] days_ago: u8) -> u64 {}

    #[handler(http(get))]
    pub fn watch(&self, last_event_id: u64) -> Result<Streaming<u64>, Closed> {}

    #[on(call)]
    fn check(&self, call: &CallInfo, ctx: &Ctx<Self>) -> bool {}
}

#[handlers]
impl Account {
    #[handler]
    pub fn deposit(&mut self, amount: u64) {}
    #[on(event)]
    async fn apply(&mut self, event: Event) -> bool {}
}

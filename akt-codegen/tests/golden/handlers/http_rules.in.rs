#[handlers]
impl Account {
    #[handler(http)]
    pub fn import(&self, rows: Streaming<u64>) {}

    #[handler(http(get, watch))]
    pub fn reset(&mut self) {}

    #[handler(http(get))]
    pub fn visit(&self, ctx: &mut Ctx<Self>) {}

    #[handler(http(get))]
    pub fn follow(&mut self) -> Streaming<u64> {}

    #[handler(http(put))]
    pub fn replace(&mut self) {}

    #[handler(http)]
    fn private(&self) {}

    #[handler(transient)]
    pub fn touch(&mut self) {}

    #[on(call)]
    async fn check(&mut self, call: &CallInfo) {}
}

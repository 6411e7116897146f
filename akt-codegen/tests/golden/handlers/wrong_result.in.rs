#[handlers]
impl Shop {
    #[handler(result)]
    pub fn nothing(&self) {}
    #[handler(result)]
    pub fn deferred(&self, reply: Reply<ShopResult<()>>) {}
    #[handler(via(Url))]
    pub fn unnamed(&self, url: Url) {}
}

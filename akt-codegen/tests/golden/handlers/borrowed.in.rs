#[handlers]
impl Reader {
    #[handler]
    pub fn rename(&mut self, name: &str) {}

    #[handler]
    pub async fn compare(&self, one: &str, number: u32, other: &[u8], rows: &Archived<Rows>) -> bool {
        one.len() == other.len()
    }

    #[handler]
    pub fn later(&self, name: &str) -> impl Future<Output = String> + Send + 'static {
        std::future::ready(name.to_owned())
    }

    #[handler(local)]
    fn inside(&self, #[redact] name: &str, r#type: &[u8]) {}

    #[handler]
    pub fn elided(&self, name: &'_ str, bytes: &'_ [u8], rows: &'_ Archived<Rows>) {}

    #[handler]
    pub fn order(&mut self, item: Item, #[default(1)] count: u32, #[redact] #[default("web")] by: &str) {}
}

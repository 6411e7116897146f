#[handlers]
impl Desk {
    #[handler(name = "sum", alias("plus", "and"), idempotent)]
    pub fn add(&self, a: u64, b: u64) -> u64 {
        a + b
    }

    #[handler(id = 7, timeout = "250ms")]
    pub fn pinned(&self) {}

    #[handler(local)]
    pub fn here(&self, threads: Arc<str>) {}

    #[handler(boxed, alias = "huge")]
    pub async fn large(&self, byte: u8) {}
    #[handler]
    pub fn copy(&self, _to: u64, #[rename_from("source", "src")] #[default(1)] from: u64, a: u8, _a: u8) {}
}

#[handlers]
impl Desk {
    #[handler]
    pub fn due(&self, name: &str, #[default(UNIX_EPOCH)] at: SystemTime) -> Result<Option<time::SystemTime>, String> {}
}

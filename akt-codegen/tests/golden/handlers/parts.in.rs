#[handlers(part = Refunds)]
impl<M: Mailer> Account<M> {
    #[handler]
    pub fn refund(&mut self, id: Invoice, #[default(LIMIT)] limit: u8) -> Result<[u8; N], Box<dyn Error + Send>> {}
}

#[handlers(Ledger, parts(refunds::Refunds, #[cfg(test)] Audit))]
impl<M: Mailer> Account<M> {
    #[handler]
    pub fn post(&mut self, amount: u64) {}
}

#[handlers(part = "Refunds")]
impl Account {}

#[handlers(Ledger, part = Refunds, parts(Audit))]
impl Account {
    #[index]
    fn owner(&self) -> String {}
}

#[handlers(parts(Refunds, Refunds))]
impl Account {}

#[handlers(parts = Refunds)]
impl Account {}

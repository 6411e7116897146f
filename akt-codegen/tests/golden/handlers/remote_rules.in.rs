#[handlers]
impl Desk {
    #[handler(name = "sum", id = 7)]
    pub fn add(&self) {}
    #[handler(name = "", alias = "")]
    pub fn empty(&self) {}
    #[handler(alias())]
    pub fn none(&self) {}
    #[handler(name = "one")]
    pub fn first(&self) {}
    #[handler(alias("two", "one"))]
    pub fn second(&self) {}
    #[handler]
    pub fn two(&self) {}
    #[handler(name = "x")]
    fn private(&self) {}
    #[handler(local, idempotent)]
    pub fn here(&self) {}
    #[handler(local, id = 9)]
    pub fn there(&self) {}
    #[handler(boxed)]
    pub fn sync(&self) {}
    #[handler(timeout = "soon")]
    pub fn when(&self) {}
    #[handler(timeout = 5)]
    pub fn number(&self) {}
    #[handler]
    pub fn sent(&self, #[redact] ctx: &Ctx, #[default(3)] reply: Reply<u8>, #[default] a: u8, b: &[u16]) {}
    #[handler]
    pub fn renamed(&self, #[rename_from] a: u8, #[rename_from = "c"] ctx: &Ctx) {}
    #[handler(id = 5)]
    pub fn numbered(&self) {}
    #[handler(id = 5, alias = "6")]
    pub fn alike(&self) {}
    #[handler(id = 6)]
    pub fn apart(&self) {}
    #[handler]
    pub fn again(&self, #[rename_from = "to"] from: u8, _to: u8) {}
    #[handler]
    fn inside(&self, #[default(1)] times: u8, #[default(2)] more: u8) {}
    #[handler(local)]
    pub fn known(&self, #[redact] who: u8, #[rename_from = "sum"] amount: u64) {}
}

#[message]
#[derive(Default)]
pub struct Trial {
    #[default(5)]
    credits: u64,
    #[default(7, only_if_missing)]
    days: u8,
    #[default(Vec::new())]
    notes: Vec<String>,
}

#[message]
#[derive(Deserialize)]
#[serde(try_from = "&str")]
pub struct Code(u16);

#[message]
pub struct Links {
    #[message(via(Url = txt))]
    mistyped: Url,
    #[message(via = text)]
    unnamed: Url,
}

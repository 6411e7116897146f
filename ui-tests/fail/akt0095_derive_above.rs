use akt::prelude::*;

#[derive(serde::Deserialize)]
#[message]
pub struct Profile {
    #[rename_from = "nickname"]
    display_name: Option<String>,
}

#[derive(serde::Serialize)]
#[message]
pub struct Basket {
    #[message(codec = skip)]
    total: u32,
}

#[derive(serde::Serialize)]
#[message]
pub struct Session {
    #[redact]
    token: String,
}

fn main() {}

use akt::prelude::*;

#[derive(serde::Deserialize)]
#[message]
#[serde(rename_all = "camelCase")]
pub struct Profile {
    #[rename_from = "nickname"]
    display_name: Option<String>,
}

#[message]
#[derive(serde::Deserialize)]
#[serde(try_from = "String")]
pub struct Token(u64);

impl TryFrom<String> for Token {
    type Error = std::num::ParseIntError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse().map(Self)
    }
}

fn main() {}

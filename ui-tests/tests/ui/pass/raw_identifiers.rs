//! Names that are keywords.
#![allow(non_camel_case_types)]
use akt::prelude::*;

#[message]
pub struct r#struct {
    #[rename_from = "fn"]
    pub r#type: u8,
}

#[actor(remote)]
pub struct Parser {
    last: u8,
}

#[handlers]
impl Parser {
    #[handler]
    pub fn r#match(&mut self, r#type: u8, r#fn: u8) -> u8 {
        self.last = r#type + r#fn;
        self.last
    }

    #[handler]
    pub async fn r#loop(&mut self, mut r#in: Vec<u8>) -> Option<u8> {
        r#in.pop()
    }

    #[handler(alias = "impl")]
    pub async fn r#dyn(
        &self,
        r#ref: &str,
        #[default(7)] r#box: u8,
        #[redact] r#async: &[u8],
    ) -> u8 {
        std::future::ready(r#box).await + u8::from(r#ref.is_empty() || r#async.is_empty())
    }

    #[handler]
    pub fn self_(&self) -> u8 {
        self.last
    }
}

#[test]
fn works() {
    let _ = |parser: &ParserRef| {
        let _call = parser.r#match(1, 2);
        let _call = parser.r#loop(Vec::new());
        let _call = parser.r#dyn("", 7, b"x");
        let _call = parser.self_();
    };
}

//! Borrowed handler arguments and the types that callers can pass for them.
#![deny(warnings)]
use akt::prelude::*;

#[message]
#[derive(Default)]
pub struct Rows {
    pub names: Vec<String>,
}

#[actor(remote)]
pub struct Reader;

#[handlers]
impl Reader {
    #[handler]
    pub fn text(&self, text: &str) -> u64 {
        text.len() as u64
    }

    #[handler]
    pub async fn waits(&self, text: &str, bytes: &[u8], rows: &Archived<Rows>) -> bool {
        std::future::ready(()).await;
        text.len() + bytes.len() > rows.names.len()
    }

    #[handler]
    pub fn keeps(&mut self, rows: View<Rows>) -> View<Rows> {
        rows
    }

    #[handler]
    pub async fn elided(&self, text: &'_ str, bytes: &'_ [u8], rows: &'_ Archived<Rows>) -> bool {
        text.len() + bytes.len() > rows.names.len()
    }

    #[handler(blocking)]
    pub fn blocks(&self, text: &str) -> String {
        text.to_owned()
    }

    /// The default of a borrowed argument can be an owned value.
    #[handler]
    pub fn later(
        &self,
        #[default(Rows::default())] owned: &Archived<Rows>,
        #[default(&Rows::default())] lent: &Archived<Rows>,
        #[default("nobody")] text: &str,
        #[default(String::new())] name: &str,
        #[default(b"none")] bytes: &[u8],
    ) -> bool {
        owned.names.len() + lent.names.len() + text.len() + name.len() + bytes.len() > 0
    }

    #[handler]
    fn inside(&self, text: &str, ctx: &mut Ctx<Self>) {
        let _ = (text, ctx.path());
    }
}

#[test]
fn works() {
    let _ = |reader: &ReaderRef, rows: &Rows, text: String, view: View<Rows>| {
        let _call = reader.text("a literal");
        let _call = reader.text(&text);
        let _call = reader.waits(&text, b"bytes", rows);
        let _call = reader.waits(text, vec![1, 2], view.clone());
        let _call = reader.keeps(view);
        let _call = reader.inside("x");
    };
}

#[message(from(TransferV1))]
pub struct Transfer {
    #[rename_from]
    a: u64,
    #[rename_from(5)]
    b: u64,
    #[default = 5]
    c: u64,
}
#[message(codec = cbor, version = 2)]
pub struct Note;
#[message(codec = json)]
pub struct Text { #[default] a: u8 }
#[message(codec, version = 0, from())]
pub struct Wrong;

#[message]
pub struct Again {
    #[rename_from = "b"]
    a: u8,
    b: u8,
}

#[message]
pub enum Kinds {
    #[rename_from("Old", "Older")]
    New { #[rename_from = "x"] y: u8, #[rename_from("z", "x")] v: u8 },
    Older,
}

#[message]
pub enum Variants {
    #[rename_from]
    One,
    Two,
}

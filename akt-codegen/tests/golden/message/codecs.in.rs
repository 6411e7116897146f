#[message(codec = json)]
#[derive(Serialize, Deserialize)]
pub struct Note {
    size: usize,
}

#[message(codec = codecs::Protobuf, part)]
pub enum Shape<T: Message> {
    Round(T),
}

#[message]
pub struct Stamped<T> {
    id: u32,
    #[message(codec = json)]
    value: T,
}

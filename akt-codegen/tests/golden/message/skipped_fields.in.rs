#[message(codec = json)]
#[derive(Serialize, Deserialize)]
struct Credentials {
    #[serde(default, skip_serializing)]
    password_hash: String,
    #[serde(skip_deserializing)]
    role: String,
    #[serde(skip)]
    cache: u8,
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<String>,
}

#[message]
#[derive(Serialize, Deserialize)]
struct Basket {
    #[message(codec = skip)]
    #[serde(default)]
    total: u32,
    #[message(codec = skip)]
    #[serde(skip_serializing)]
    coupon: u32,
    #[message(codec = skip)]
    #[serde(skip)]
    cache: u32,
}

#[message]
#[derive(Serialize)]
enum Line {
    Priced(#[message(codec = skip)] u32),
    Cached(#[message(codec = skip)] #[serde(skip_serializing)] u32),
    #[serde(skip)]
    Local(#[message(codec = skip)] u32),
}

#[message]
struct WithoutSerde(#[message(codec = skip)] u32);

#[message(serde = false)]
#[derive(Serialize)]
struct Declined(#[message(codec = skip)] u32);

#[protocol]
trait Greeter {
    fn greet(&self, #[traced] name: String);
}

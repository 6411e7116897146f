#[protocol(grain)]
trait Bare {}

#[protocol(grain(name = "bank.Account"))]
trait WithoutKey {}

#[protocol(grain(name = "", key = u64, idle = "5m"))]
trait Unnamed {}

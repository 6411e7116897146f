#[grain(key = u64, name = "Unnamed", durable)]
pub struct Unnamed(#[index] u64);
#[grain(key = u64, name = "Cached", durable)]
pub struct Cached { #[index] #[transient] rank: u64 }
#[grain(key = u64, name = "Assigned", durable)]
pub struct Assigned { #[index = "unique"] rank: u64 }
#[grain(key = u64, name = "Shared", durable)]
pub struct Shared { #[index(from_plain)] rank: u64 }

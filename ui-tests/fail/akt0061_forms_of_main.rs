//! Unsupported signatures for `#[akt::main]`.
#[akt::main]
async fn with_arguments(args: Vec<String>) {
    let _ = args;
}

#[akt::main]
async fn generic<T>() {}

#[akt::main]
async unsafe fn careful() {}

fn main() {}

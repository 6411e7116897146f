use akt::actor::{Call, Caller, Protocol};

async fn read<P: Protocol + Send>(call: Call<'_, P, u64>) {
    drop(Caller::new("ada").scope(call.into_future()).await);
}

fn main() {}

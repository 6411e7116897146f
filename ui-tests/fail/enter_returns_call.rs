use akt::actor::{Call, Caller, MessageContext, Protocol};

async fn read<P: Protocol + Send>(call: Call<'_, P, u64>) {
    let context = MessageContext::new().with_caller(Caller::new("ada"));
    drop(context.enter(|| call).await);
}

fn main() {}

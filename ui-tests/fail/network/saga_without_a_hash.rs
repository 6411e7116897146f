//! Sagas with stable keys that do not choose exactly one hash, in each way to register a saga.
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx};
use akt::testkit::TestKit;

macro_rules! saga {
    ($name:ident: $($constant:ident),*) => {
        #[message]
        struct $name;

        impl Saga for $name {
            const NAME: &'static str = stringify!($name);
            $(const $constant: bool = true;)*
            type Output = ();
            type Error = ();

            async fn run(self, _: &mut SagaCtx) -> Result<(), ()> {
                Ok(())
            }
        }
    };
}

saga!(OnNode: STABLE_KEYS);
saga!(OnGrains: STABLE_KEYS);
saga!(OnTestKit: STABLE_KEYS);
saga!(BothHashes: STABLE_KEYS, SHA256_KEYS, XXH3_KEYS);

// These are valid, so the errors must not name them.
saga!(Plain:);
saga!(StableSha256: STABLE_KEYS, SHA256_KEYS);
saga!(StableXxh3: STABLE_KEYS, XXH3_KEYS);

fn main() {
    let _ = akt::Node::builder("shop")
        .saga::<OnNode>()
        .grains(|grains| grains.register_saga::<OnGrains>())
        .saga::<BothHashes>()
        .saga::<Plain>()
        .saga::<StableSha256>()
        .saga::<StableXxh3>();
    let _ = TestKit::builder().saga::<OnTestKit>();
}

//! Remote calls to generic actors and grains. Each instantiation is a distinct type on the wire.

use std::path::PathBuf;

use akt::remote::LookupError;
use akt::schema::{LockError, SchemaLock};
use akt::wire::Schema;
use akt_tests::nodes::member;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::*;

#[actor(remote)]
struct Holder<T: Schema + Clone>(Vec<T>);

#[handlers]
impl<T: Schema + Clone> Holder<T> {
    #[handler]
    pub fn put(&mut self, value: T) -> u64 {
        self.0.push(value);
        self.0.len() as u64
    }

    #[handler]
    pub fn count(&self) -> u64 {
        self.0.len() as u64
    }
}

#[grain(key = u32)]
#[derive(Default)]
struct Shelf<T: Schema + Clone + Default>(Vec<T>);

#[handlers]
impl<T: Schema + Clone + Default> Shelf<T> {
    #[handler]
    pub fn put(&mut self, value: T) -> Vec<T> {
        self.0.push(value);
        self.0.clone()
    }
}

/// An argument's default may depend on the actor type.
#[actor(remote, name = "dsl.Scale")]
struct Scale<T: Schema + Default + Into<u64>>(std::marker::PhantomData<T>);

#[handlers]
impl<T: Schema + Default + Into<u64>> Scale<T> {
    const FACTOR: u64 = 10;

    #[handler]
    pub fn weigh(
        &self,
        grams: u64,
        #[default(Self::FACTOR)] factor: u64,
        #[default(T::default())] tare: T,
    ) -> u64 {
        grams * factor + tare.into()
    }
}

mod old {
    use akt::prelude::*;
    use akt::wire::Schema;

    #[actor(remote, name = "dsl.Scale")]
    pub struct Scale<T: Schema>(std::marker::PhantomData<T>);

    #[handlers]
    impl<T: Schema> Scale<T> {
        #[handler]
        pub fn weigh(&self, grams: u64) -> u64 {
            grams
        }
    }
}

#[tokio::test]
async fn lookup_checks_type_arguments() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let texts = Holder(vec!["a".to_owned()]);
    there.system.spawn(texts).name("texts").await?;
    let found = soon(here.remote.lookup::<Holder<u64>>(there.addr(), "texts")).await;
    let Err(LookupError::WrongProtocol { found, wanted }) = found else {
        panic!("{found:?}")
    };
    assert_eq!(
        (found.as_str(), wanted.as_str()),
        ("akt-tests.Holder<String>", "akt-tests.Holder<u64>")
    );
    let texts = soon(here.remote.lookup::<Holder<String>>(there.addr(), "texts")).await?;
    assert_eq!(soon(texts.put("b".to_owned())).await?, 2);
    assert_eq!(soon(texts.count()).await?, 2);
    Ok(())
}

#[tokio::test]
async fn grains_of_several_types_live_side_by_side() -> TestResult {
    let start = |name, seeds| {
        let node = member(name, seeds).grain::<Shelf<u8>>();
        node.grain::<Shelf<String>>().start()
    };
    let here = start("here", &[]).await?;
    let seeds = [here.cluster().local_node().addr];
    let there = start("there", &seeds).await?;
    for node in [&here, &there] {
        node.cluster().wait_for_members(2, DEADLINE).await?;
    }
    // Call from both nodes, so that one call is remote.
    for (count, node) in [(1, &here), (2, &there)] {
        for key in 0..20_u8 {
            let numbers = node.grain::<Shelf<u8>>(key.into());
            assert_eq!(soon(numbers.put(key)).await?, vec![key; count]);
            let texts = node.grain::<Shelf<String>>(key.into());
            let text = key.to_string();
            assert_eq!(soon(texts.put(text.clone())).await?, vec![text; count]);
        }
    }
    assert_eq!(here.grains().count() + there.grains().count(), 40);
    let kinds = here.grains().count_by_kind();
    assert!(
        kinds
            .keys()
            .eq(&["akt-tests.Shelf<String>", "akt-tests.Shelf<u8>"])
    );
    Ok(())
}

#[tokio::test]
async fn argument_default_can_use_actor_type_parameters() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let scale = Scale::<u32>(std::marker::PhantomData);
    there.system.spawn(scale).name("scale").await?;
    let old = soon(here.remote.lookup::<old::Scale<u32>>(there.addr(), "scale")).await?;
    assert_eq!(soon(old.weigh(7)).await?, 70);
    Ok(())
}

#[message]
struct Page<T> {
    items: Vec<T>,
}

#[test]
fn lock_distinguishes_generic_message_instantiations() {
    let lock = SchemaLock::new()
        .message::<Page<u8>>()
        .message::<Page<Page<String>>>()
        .message::<Page<u8>>();
    let text = lock.text();
    let entries = text.lines().filter(|line| line.starts_with("message"));
    let names: Vec<_> = entries.filter_map(|line| line.split(' ').nth(1)).collect();
    assert_eq!(
        names,
        ["akt-tests.Page<Page<String>>", "akt-tests.Page<u8>"]
    );
    let checked = lock.check("no such folder/contracts.txt");
    assert!(
        matches!(checked, Err(LockError::File { .. })),
        "{checked:?}"
    );
}

/// Paths cannot be serialized without a codec.
#[message(codec = json)]
#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Sheet<T: Serialize + DeserializeOwned> {
    cells: Vec<T>,
}

#[actor(remote)]
struct Reader<T: Schema>(std::marker::PhantomData<T>);

#[handlers]
impl<T: Schema> Reader<T> {
    #[handler]
    pub async fn count(&mut self, page: &Archived<Page<T>>) -> u64 {
        tokio::task::yield_now().await;
        page.items.len() as u64
    }

    #[handler]
    pub fn turn(&self, mut sheet: Sheet<PathBuf>) -> Sheet<PathBuf> {
        sheet.cells.reverse();
        sheet
    }
}

#[tokio::test]
async fn generic_messages_are_read_in_place_and_written_by_codecs() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let reader = Reader::<String>(std::marker::PhantomData);
    there.system.spawn(reader).name("reader").await?;
    let reader = soon(here.remote.lookup::<Reader<String>>(there.addr(), "reader")).await?;
    let items = vec!["a".to_owned(), "b".to_owned()];
    assert_eq!(soon(reader.count(&Page { items })).await?, 2);
    let sheet = |cells: [&str; 2]| Sheet {
        cells: cells.map(PathBuf::from).to_vec(),
    };
    assert_eq!(
        soon(reader.turn(sheet(["a", "b"]))).await?,
        sheet(["b", "a"])
    );
    Ok(())
}

//! The tools show, repair and copy the deepest values that can be stored.

use std::fs;

use akt::Node;
use akt::admin::Admin;
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx};
use tokio::runtime::Runtime;

use crate::{Akt, DATA_TOKEN, TOKEN};

const DEPTH_LIMIT: usize = 192;

/// Its JSON has two levels for each of its own.
#[message]
#[derive(Debug, Clone, Default, PartialEq)]
enum Filter {
    #[default]
    All,
    Nothing,
    Not {
        inner: Box<Self>,
    },
}

fn deepest(innermost: Filter) -> Filter {
    (0..DEPTH_LIMIT).fold(innermost, |inner, _| Filter::Not {
        inner: Box::new(inner),
    })
}

impl Saga for Filter {
    const NAME: &'static str = "Run";
    type Output = Self;
    type Error = String;

    async fn run(self, _: &mut SagaCtx) -> Result<Self, String> {
        Ok(self)
    }
}

#[grain(key = u8, name = "Search", durable(events = Filter))]
#[derive(Default)]
struct Search {
    filter: Filter,
}

#[handlers]
impl Search {
    #[handler]
    pub(crate) fn set(&self, filter: Filter, ctx: &mut Ctx<Self>) {
        ctx.emit(filter);
    }

    #[handler]
    pub(crate) fn filter(&self) -> Filter {
        self.filter.clone()
    }

    #[on(event)]
    fn apply(&mut self, filter: Filter) {
        self.filter = filter;
    }
}

#[test]
fn deepest_value_is_shown_repaired_and_copied() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let runtime = Runtime::new().unwrap();
    let start = |file: &str| {
        let admin = Admin::builder().listen("127.0.0.1:0").token(TOKEN);
        let node = Node::builder("search")
            .read_env(false)
            .handle_signals(false)
            .store(format!("sqlite:{}", dir.join(file).display()))
            .grain::<Search>()
            .saga::<Filter>()
            .admin(admin.data_write_token(DATA_TOKEN));
        runtime.block_on(node.start()).unwrap()
    };
    let node = start("old.db");
    runtime.block_on(async {
        let filter = deepest(Filter::All);
        node.grain::<Search>(1).set(filter.clone()).await.unwrap();
        let saga = node.saga::<Filter>("a");
        saga.start(filter.clone()).await.unwrap();
        assert_eq!(saga.result().await.unwrap(), filter);
    });

    let url = format!("http://{}", node.admin().unwrap().local_addr().unwrap());
    let akt = Akt { dir, url };
    akt.expect("data show Search 1", 0, "All");
    akt.expect("data show Run a", 0, "Completed");
    akt.expect("data events Search 1 --json", 0, "All");
    let shown = akt.expect("data show Search 1 --json", 0, r#""All""#);
    let replace = |innermost: &str, code: i32, text: &str| {
        fs::write(dir.join("state.json"), shown.replace(r#""All""#, innermost)).unwrap();
        akt.expect("data replace Search 1 state.json", code, text);
    };
    replace(r#"{"Not":{"inner":"All"}}"#, 1, "nested too deeply");
    replace(&"[".repeat(100_000), 2, "nested too deeply");
    replace(r#""Nothing""#, 0, "changed");
    akt.expect("store check", 0, "");
    runtime.block_on(node.shutdown());

    akt.expect("store export sqlite:old.db copy.akt", 0, "");
    akt.expect("store check copy.akt", 0, "");
    akt.expect("store import copy.akt sqlite:new.db", 0, "");
    let node = start("new.db");
    let filter = runtime.block_on(async { node.grain::<Search>(1).filter().await });
    assert_eq!(filter, Ok(deepest(Filter::Nothing)));
}

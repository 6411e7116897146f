//! The grains and the saga, and a node that serves them through every interface.

use std::net::SocketAddr;

use akt::admin::Admin;
use akt::http::{Api, Json};
use akt::persistence::DurableLog;
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx};
use akt::{Client, Node};
use axum::Router;
use axum::extract::{Path, State};
use axum::routing::{get, post};
use tempfile::TempDir;
use tokio::net::TcpListener;

use super::input::{Input, Item};
use super::typed;

pub const DATA_TOKEN: &str = "the-data-token-of-this-bench";

#[grain(key = u32, name = "Shelf", durable)]
#[derive(Default)]
pub struct Shelf {
    items: Vec<Item>,
    log: DurableLog<Item>,
}

#[handlers]
impl Shelf {
    #[handler(http)]
    pub fn set_items(&mut self, items: Vec<Item>) {
        self.items = items;
    }

    #[handler(http(get))]
    pub fn list_items(&self) -> Vec<Item> {
        self.items.clone()
    }

    #[handler(http(get))]
    pub fn stream_items(&self) -> Streaming<Item> {
        let (sender, stream) = Streaming::channel(self.items.len());
        for item in &self.items {
            sender.try_send(item.clone()).unwrap();
        }
        sender.finish();
        stream
    }

    #[handler]
    pub fn append_items(&mut self, items: Vec<Item>) {
        for item in items {
            self.log.push(item);
        }
    }

    #[handler(http)]
    pub async fn log_page(&self, limit: u32) -> Vec<Item> {
        let entries = self.log.range(.., limit as usize).await;
        entries.into_iter().map(|(_, item)| item).collect()
    }
}

/// One item, whose ID is the key.
#[grain(key = u32, name = "Product", durable)]
#[derive(Default)]
pub struct Product {
    shelf: u32,
    title: String,
}

#[handlers]
impl Product {
    #[handler]
    pub fn place(&mut self, shelf: u32, title: String) {
        self.shelf = shelf;
        self.title = title;
    }

    #[index]
    fn location(&self) -> (u32, String) {
        (self.shelf, self.title.clone())
    }
}

impl Saga for Input {
    const NAME: &'static str = "Restock";
    type Output = Vec<Item>;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<Vec<Item>, String> {
        let shelf = ctx.grain::<Shelf>(self.shelf);
        ctx.call(shelf.set_items(self.items.clone())).await;
        Ok(self.items)
    }
}

async fn place(system: State<ActorSystem>, Json(input): Json<Input>) -> Json<()> {
    typed::place(&system, input).await;
    Json(())
}

async fn find(system: State<ActorSystem>, Path(shelf): Path<u32>) -> Json<Vec<Item>> {
    Json(typed::find(&system, shelf).await)
}

pub struct Server {
    pub node: Node,
    pub http: SocketAddr,
    pub store_url: String,
    pub folder: TempDir,
}

impl Server {
    pub async fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let store_url = format!("sqlite:{}", folder.path().join("store.db").display());
        let admin = Admin::builder().listen("127.0.0.1:0");
        let builder = Node::builder("sizes")
            .read_env(false)
            .handle_signals(false)
            .store(store_url.as_str())
            .listen("127.0.0.1:0")
            .identity(Identity::development("sizes").unwrap())
            .grain::<Shelf>()
            .grain::<Product>()
            .saga::<Input>()
            .admin(admin.data_read_token(DATA_TOKEN));
        let node = builder.start().await.unwrap();
        node.index(Product::by_location()).ready().await.unwrap();

        let app: Router = Api::new(node.system())
            .grain::<Shelf>()
            .saga::<Input>()
            .route("/products", post(place))
            .route("/products/{key}", get(find))
            .websocket()
            .public();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let http = listener.local_addr().unwrap();
        let serving = node.clone();
        tokio::spawn(async move {
            serving.serve(listener, app).await.unwrap();
        });
        Self {
            node,
            http,
            store_url,
            folder,
        }
    }

    pub async fn client(&self) -> Client {
        let builder = Client::builder("sizes")
            .contacts([self.node.cluster().local_node().addr])
            .remote(|remote| remote.bind("127.0.0.1:0"))
            .identity(Identity::development("sizes").unwrap());
        builder.start().await.unwrap()
    }
}

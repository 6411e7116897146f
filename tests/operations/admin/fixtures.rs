//! The actors and nodes that the tests share.

use std::net::SocketAddr;

use akt::admin::{Admin, AdminBuilder};
use akt::grain::GrainsBuilder;
use akt::prelude::*;
use akt_tests::nodes::Node;
use serde_json::Value;

use crate::admin::http::{Response, send};

pub const TOKEN: &str = "a-token&for=the#tests";
pub const BEARER: &str = "Authorization: Bearer a-token&for=the#tests";
pub const JSON: &str = "Content-Type: application/json";

/// Runs a script if it is ever parsed as HTML.
pub const MARKUP: &str = "<img src=x onerror=\"document.title='owned'\"></td>&amp;é";

#[derive(Debug, Clone, PartialEq, Eq, Hash, GrainKey)]
pub struct Owner {
    pub shop: (i16, char),
    pub name: String,
    #[cfg(any())]
    pub absent: u8,
}

#[grain(key = Owner, name = "Cart")]
#[derive(Default)]
pub struct Cart;

#[handlers]
impl Cart {
    #[handler]
    pub fn add(&self) {}
}

/// Calls the cart with the key `-7/x/{name}`, and returns the key.
pub fn fill_cart(node: &Node, name: &str) -> Owner {
    let key = Owner {
        shop: (-7, 'x'),
        name: name.into(),
    };
    node.run(async { node.system.grain::<Cart>(key.clone()).add().await })
        .unwrap();
    key
}

pub fn carts(grains: GrainsBuilder) -> GrainsBuilder {
    grains.register::<Cart>()
}

#[actor]
pub struct Parent;

#[handlers]
impl Parent {
    #[handler]
    pub async fn grow(&mut self, children: usize, ctx: &mut Ctx<Self>) -> Vec<ParentRef> {
        let mut spawned = Vec::new();
        for number in 0..children {
            spawned.push(
                ctx.spawn(Self)
                    .name(format!("child-{number}"))
                    .await
                    .unwrap(),
            );
        }
        spawned
    }

    #[handler]
    pub fn crash(&self) {
        panic!("planned");
    }
}

pub fn enable(node: &Node, options: AdminBuilder) -> Admin {
    let admin = node.run(options.token(TOKEN).start(&node.system)).unwrap();
    admin.attach(&node.grains);
    admin
}

pub fn serve(node: &Node) -> Api {
    Api(enable(node, Admin::builder().listen("127.0.0.1:0"))
        .local_addr()
        .unwrap())
}

pub struct Api(pub SocketAddr);

impl Api {
    pub fn try_get(&self, path: &str) -> Response {
        send(self.0, &format!("GET /api/v1/{path}"), &[BEARER], "").unwrap()
    }

    pub fn get(&self, path: &str) -> Value {
        let response = self.try_get(path);
        assert_eq!(response.status, 200, "{path}: {}", response.body);
        response.json()
    }

    pub fn post(&self, path: &str, body: Value) -> Response {
        send(
            self.0,
            &format!("POST /api/v1/{path}"),
            &[BEARER, JSON],
            &body.to_string(),
        )
        .unwrap()
    }

    /// Follows the cursors of a path that has a query string, and returns all rows.
    pub fn all(&self, path: &str) -> Vec<Value> {
        let mut rows = Vec::new();
        let mut cursor = "0".to_owned();
        loop {
            let page = self.get(&format!("{path}&cursor={cursor}"));
            rows.extend(page["rows"].as_array().unwrap().clone());
            match page["next"].as_str() {
                Some(next) => cursor = next.into(),
                None => return rows,
            }
        }
    }
}

/// Returns one field of each object in an array.
pub fn column(rows: &Value, key: &str) -> Value {
    rows.as_array()
        .unwrap()
        .iter()
        .map(|row| row[key].clone())
        .collect()
}

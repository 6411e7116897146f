//! The generated HTTP API, authorization of calls, and serving through a shutdown.

mod authorization;
mod calls;
mod client;
mod fixtures;
#[allow(dead_code, reason = "shared with the admin tests")]
#[path = "../admin/http.rs"]
mod http;
mod sagas;
mod shutdown;
mod streams;
mod tools;
#[allow(dead_code, reason = "shared with the admin tests")]
#[path = "../admin/webdriver.rs"]
mod webdriver;

//! Tests of the admin server, its API and the dashboard. The `akt` command is tested in `akt/tests`.

mod access;
mod actors;
mod browser;
mod cluster;
mod data;
pub mod fixtures;
mod health;
pub mod http;
mod indexes;
mod jobs;
mod places;
mod stuck;
mod tasks;
pub mod webdriver;

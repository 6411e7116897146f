//! A grain, key or job that is in trouble delays only itself, and the log names it.

mod app;
mod diagnosis;
mod processes;
mod reserve;
mod table;

//! Layer 10: the connection handling that the admin server and the HTTP API share.

pub(crate) mod files;
pub(crate) mod unread;

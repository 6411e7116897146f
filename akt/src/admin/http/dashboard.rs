//! The dashboard's files. They need no token, because they contain no data.
//!
//! The page refers to its files and to the API by relative URLs, so it works under any prefix.

use axum::Router;
use axum::http::header::CONTENT_TYPE;
use axum::routing::get;

const SCRIPT: &str = "text/javascript; charset=utf-8";

macro_rules! asset {
    ($name:literal, $format:expr) => {
        (
            concat!("/dashboard/", $name),
            $format,
            include_str!(concat!("../dashboard/", $name)),
        )
    };
}

const FILES: &[(&str, &str, &str)] = &[
    (
        "/dashboard",
        "text/html; charset=utf-8",
        include_str!("../dashboard/index.html"),
    ),
    asset!("style.css", "text/css; charset=utf-8"),
    asset!("icon.svg", "image/svg+xml"),
    asset!("actors.js", SCRIPT),
    asset!("api.js", SCRIPT),
    asset!("chart.js", SCRIPT),
    asset!("data.js", SCRIPT),
    asset!("dom.js", SCRIPT),
    asset!("format.js", SCRIPT),
    asset!("grains.js", SCRIPT),
    asset!("main.js", SCRIPT),
    asset!("overview.js", SCRIPT),
    asset!("place.js", SCRIPT),
    asset!("sagas.js", SCRIPT),
    asset!("table.js", SCRIPT),
    asset!("tasks.js", SCRIPT),
];

pub(super) fn routes<S: Clone + Send + Sync + 'static>() -> Router<S> {
    FILES
        .iter()
        .fold(Router::new(), |router, &(path, format, text)| {
            router.route(
                path,
                get(move || std::future::ready(([(CONTENT_TYPE, format)], text))),
            )
        })
}

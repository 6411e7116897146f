//! Tokens, cross-site requests, invalid input, and mounting in another router.

use akt::admin::{Admin, AdminError};
use akt_tests::nodes::Node;
use serde_json::json;

use crate::admin::fixtures::{BEARER, JSON, TOKEN, carts, enable, serve};
use crate::admin::http::{escape, send};

#[test]
fn the_api_needs_the_token_and_the_same_origin() {
    let node = Node::start("one", &[], carts);
    let api = serve(&node);
    let status =
        |request: &str, headers: &[&str]| send(api.0, request, headers, "").unwrap().status;
    let longer = format!("{BEARER}x");
    let own = format!("Origin: http://{}", api.0);
    let cookie = format!("Cookie: token={TOKEN}");
    let reads = [
        "node",
        "tables/members",
        "history",
        "actors",
        "explain",
        "quorum",
    ];
    let requests = reads.map(|path| ("GET", path)).into_iter().chain([
        ("POST", "drain"),
        ("POST", "quorum/recover"),
        ("POST", "replicas/forget"),
    ]);
    for (method, path) in requests {
        let request = format!("{method} /api/v1/{path}?token={}", escape(TOKEN));
        for wrong in [
            "X: y",
            &longer,
            &BEARER[..BEARER.len() - 1],
            "Authorization: Bearer ",
            &cookie,
        ] {
            assert_eq!(status(&request, &[wrong]), 401, "{request} {wrong}");
        }
        for site in [
            "Sec-Fetch-Site: cross-site",
            "Sec-Fetch-Site: same-site",
            "Origin: http://localhost:1",
            "Origin: null",
        ] {
            assert_eq!(status(&request, &[BEARER, site]), 403, "{request} {site}");
        }
    }
    assert_eq!(status("GET /api/v1/node", &[BEARER, &own]), 200);
    assert_eq!(
        status("GET /api/v1/node", &[BEARER, "Sec-Fetch-Site: same-origin"]),
        200
    );
    assert_eq!(status("GET /api/v1/drain?node=one", &[BEARER]), 405);
    assert_eq!(
        status("POST /api/v1/drain", &[BEARER, "Content-Type: text/plain"]),
        415
    );
    assert_eq!(
        send(
            api.0,
            "POST /api/v1/drain",
            &[BEARER, JSON],
            &" ".repeat(4097)
        )
        .unwrap()
        .status,
        413
    );

    for open in [
        "live",
        "ready",
        "startup",
        "metrics",
        "dashboard",
        "dashboard/main.js",
    ] {
        let response = send(api.0, &format!("GET /{open}"), &[], "").unwrap();
        assert_eq!(response.status, 200, "{open}");
        assert!(
            response
                .head
                .contains("content-security-policy: default-src 'none'")
        );
        assert!(!response.head.contains("access-control-") && !response.body.contains(TOKEN));
    }

    for (path, status, text) in [
        ("tables/nothing", 404, "members, events"),
        ("tables/grains?limit=0", 400, "from 1 to 1000"),
        ("tables/grains?cursor=x", 400, "cursor"),
        ("tables/grains?sort=x", 400, "no column"),
        ("tables/grains?node=two", 404, "no member"),
        ("actors?limit=1001", 400, "from 1 to 1000"),
        ("actors?parent=x", 400, "id of a row"),
        ("actors?parent=18446744073709551615.1", 404, "stopped"),
        ("explain?kind=Cart", 400, "key"),
        ("explain?kind=Basket&key=1", 404, "hosts the kind"),
        ("explain?kind=Cart&key=99999/x/a", 400, "not a key of Cart"),
        ("explain?kind=Cart&key=1/x", 400, "not a key of Cart"),
    ] {
        let response = api.try_get(path);
        assert_eq!(response.status, status, "{path}");
        assert!(
            response.json()["error"].as_str().unwrap().contains(text),
            "{response:?}"
        );
    }
    assert_eq!(
        api.get("tables/grains?cursor=18446744073709551615")["rows"],
        json!([])
    );
    assert_eq!(api.post("drain", json!({ "node": "one" })).status, 409);
    assert_eq!(
        api.post(
            "quorum/recover",
            json!({ "missing_voters_are_stopped": false })
        )
        .status,
        400
    );
}

#[test]
fn tokens_are_validated_or_generated_and_never_shown() {
    let node = Node::start("one", &[], carts);
    let options = Admin::builder().without_listener();
    for token in ["", "short", "long enough but with spaces"] {
        let started = node.run(options.clone().token(token).start(&node.system));
        assert!(matches!(started, Err(AdminError::InvalidToken)));
    }
    let [one, other] = [(); 2].map(|()| node.run(options.clone().start(&node.system)).unwrap());
    assert_ne!(one.token(), other.token());
    assert!(!format!("{one:?}").contains(one.token()));
    assert!(!format!("{:?}", options.token(TOKEN)).contains(TOKEN));
}

#[test]
fn the_routes_can_be_nested_in_another_router() {
    let node = Node::start("one", &[], carts);
    let admin = enable(&node, Admin::builder().without_listener());
    assert_eq!(admin.dashboard_url(), None);
    let app = axum::Router::new()
        .route("/", axum::routing::get(async || "shop"))
        .nest("/ops", admin.router());
    let listener = node
        .run(tokio::net::TcpListener::bind("127.0.0.1:0"))
        .unwrap();
    let address = listener.local_addr().unwrap();
    node.spawn(axum::serve(listener, app).into_future());
    let get = |path, headers| send(address, &format!("GET {path}"), headers, "").unwrap();
    assert!(!get("/", &[]).head.contains("content-security-policy"));
    assert_eq!(get("/ops/ready", &[]).status, 200);
    assert_eq!(get("/ops/dashboard/style.css", &[]).status, 200);
    assert_eq!(get("/ops/api/v1/node", &[]).status, 401);
    assert_eq!(
        get("/ops/api/v1/tables/grains", &[BEARER]).json()["rows"][0]["node"],
        "one"
    );
}

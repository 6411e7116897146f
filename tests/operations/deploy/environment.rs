//! What a node logs about its settings.

/// Runs again in a child process, which has the variables.
#[tokio::test]
async fn startup_names_mistakes_and_the_settings_in_effect() {
    if std::env::var_os("AKT_STORE_URL").is_some() {
        tracing_subscriber::fmt().with_ansi(false).init();
        let node = akt::Node::builder("shop").handle_signals(false);
        node.start().await.unwrap().shutdown().await;
        return;
    }
    let child = akt_tests::support::rerun_test()
        .env("AKT_STORE", "")
        .env("AKT_STORE_URL", "postgres://me:hunter2@localhost/shop")
        .env("AKT_DEV_SECRET", "hunter2")
        .env("AKT_EXPECTED_SIZE", "3")
        .output();
    let printed = String::from_utf8(child.unwrap().stdout).unwrap();
    for expected in [
        "AKT_STORE is empty",
        "did you mean AKT_STORE?",
        "AKT_DEV_SECRET is ignored; set AKT_LISTEN",
        "AKT_EXPECTED_SIZE is ignored; set AKT_LISTEN",
        r#"mode="standalone" members=1 store="sqlite:akt-data/shop.db (default)""#,
    ] {
        assert!(printed.contains(expected), "{expected}: {printed}");
    }
    assert!(!printed.contains("hunter2"), "{printed}");
}

//! URLs, variables and files mean to akt what they mean to `psql`, but none is skipped.

use std::error::Error;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::{env, fs, io};

use akt::persistence::PostgresStore;
use akt::persistence::encryption::{KeyStore, PostgresKeyStore};
use akt::persistence::store::{EntityId, Statement};
use tempfile::TempDir;
use tokio_postgres::Client;

use crate::durable::fixtures::*;
use crate::durable::postgres::{connect, database};
use crate::durable::postgres_server::{Server, psql_connects};
use crate::durable::stores::open_error;

async fn id(url: &str) -> u64 {
    PostgresStore::connect(url).await.unwrap().id()
}

async fn count(client: &Client, sql: &str) -> usize {
    client.query(sql, &[]).await.unwrap().len()
}

#[track_caller]
fn assert_mentions(error: impl ToString, text: &str) {
    let error = error.to_string();
    assert!(error.contains(text), "expected {text:?} in: {error}");
}

/// The parts of a test database's URL.
struct Parts {
    port: String,
    database: String,
    password: String,
}

impl Parts {
    fn of(url: &str) -> Self {
        let config: tokio_postgres::Config = url.parse().unwrap();
        Self {
            port: config.get_ports()[0].to_string(),
            database: config.get_dbname().unwrap().to_owned(),
            password: String::from_utf8(config.get_password().unwrap().to_vec()).unwrap(),
        }
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn forms_of_a_connection_string() {
    let url = database("forms").await;
    let expected = id(&url).await;
    let Parts {
        port,
        database,
        password,
    } = Parts::of(&url);
    for form in [
        format!("postgresql:///{database}?host=127.0.0.1&port={port}&user=akt&password={password}"),
        format!(
            "postgres://akt:{password}@/{database}?hostaddr=127.0.0.1&port={port}&sslmode=require"
        ),
        format!(
            "postgres://127.0.0.1/x?port={port}&application_name=a@b&user=akt&password={password}&dbname={database}"
        ),
        format!(
            "host = 127.0.0.1 port={port} user='akt' password={password} dbname={database} application_name='a \\' b'"
        ),
        format!(
            "{url}?sslmode=allow&gssencmode=disable&keepalives_count=3&client_encoding=UTF8&sslsni=0"
        ),
        format!("{url}?ssl=true&channel_binding=require&target_session_attrs=primary"),
        format!("{url}?target_session_attrs=prefer-standby"),
    ] {
        assert!(psql_connects(&form, &[]), "{form}");
        assert_eq!(id(&form).await, expected, "{form}");
    }
    for (parameter, reason) in [
        ("sslmode=yes", "verify-full"),
        ("pool_writers=0", "pool_writers"),
        ("sslcrl=revoked.pem", "`sslcrl` is not supported"),
        ("gssencmode=require", "gssencmode"),
        ("connect_timeout=soon", "connect_timeout"),
        ("hostaddr=a", "IP address"),
        ("sslmode", "no `=`"),
        ("sslmode=", "`sslmode` is empty"),
        ("schema=", "`schema` is empty"),
        ("sslmode=disable&sslrootcert=root.pem", "cannot be combined"),
    ] {
        let error = open_error(&format!("{url}?{parameter}")).await;
        assert_eq!(error.kind(), Config);
        assert!(!error.to_string().contains(&password));
        assert_mentions(error, reason);
    }
}

async fn print_result(url: &str) {
    match PostgresStore::connect(url).await {
        Ok(store) => println!("<result>{}<result>", store.id()),
        Err(error) => println!("<result>{error}<result>"),
    }
}

/// Writes a file that only its owner can read, as `psql` demands, and returns its path.
fn private_file(folder: &TempDir, name: &str, text: &str) -> String {
    let path = folder.path().join(name);
    fs::write(&path, text).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
    path.to_str().unwrap().to_owned()
}

/// Connects in a child process, and returns the store's ID or the error.
fn connect_with(url: &str, variables: &[(&str, &str)]) -> Result<u64, String> {
    let output = Command::new(env::current_exe().unwrap())
        .args(["--ignored", "--exact", "--nocapture"])
        .arg("durable::postgres_urls::variables_apply_where_the_url_is_silent")
        .env("AKT_TEST_CHILD_URL", url)
        .envs(variables.iter().copied())
        .output();
    let printed = String::from_utf8(output.unwrap().stdout).unwrap();
    let result = printed.split("<result>").nth(1).unwrap();
    result.parse().map_err(|_| result.to_owned())
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn variables_apply_where_the_url_is_silent() {
    if let Ok(url) = env::var("AKT_TEST_CHILD_URL") {
        return print_result(&url).await;
    }
    let url = database("variables").await;
    let expected = id(&url).await;
    let Parts {
        port,
        database,
        password,
    } = Parts::of(&url);
    let bare = format!("postgres://akt@127.0.0.1:{port}/{database}");
    let folder = tempfile::tempdir().unwrap();
    let entries = format!("# comment\n*:1:*:*:wrong\n127.0.0.1:*:{database}:akt:{password}\n");
    let passfile = private_file(&folder, "passfile", &entries);
    let sections = format!("[a]\nport=1\n[b]\nhost=127.0.0.1\nport={port}\nuser=akt\n");
    let services = private_file(&folder, "services", &sections);
    let root = env::var("AKT_TEST_POSTGRES_CA").unwrap();
    let secret = ("PGPASSWORD", &*password);
    let verify = ("PGSSLMODE", "verify-full");
    let server = [
        ("PGHOST", "127.0.0.1"),
        ("PGPORT", &port),
        ("PGUSER", "akt"),
        ("PGDATABASE", &database),
        secret,
    ];
    let cases: [(String, &[_]); _] = [
        (bare.clone(), &[secret]),
        (bare.clone(), &[("PGPASSFILE", &passfile)]),
        (
            url.clone(),
            &[
                ("PGPASSWORD", "wrong"),
                ("PGPORT", "1"),
                ("PGDATABASE", "other"),
            ],
        ),
        (url.clone(), &[verify, ("PGSSLROOTCERT", &root)]),
        (format!("{url}?sslmode=disable"), &[verify]),
        ("postgres://".to_owned(), &server),
        (
            format!("postgres:///{database}?service=b"),
            &[("PGSERVICEFILE", &services), secret],
        ),
    ];
    for (url, variables) in cases {
        assert!(psql_connects(&url, variables), "{url} {variables:?}");
        assert_eq!(
            connect_with(&url, variables),
            Ok(expected),
            "{url} {variables:?}"
        );
    }
    for variable in [
        ("PGREQUIREAUTH", "scram-sha-256"),
        ("PGREQUIREPEER", "postgres"),
        ("PGSSLCRL", "revoked.pem"),
        ("PGSSLCRLDIR", "revoked"),
    ] {
        assert_mentions(connect_with(&url, &[variable]).unwrap_err(), variable.0);
    }
    let certificate = [("PGSSLCERTMODE", "require")];
    assert_mentions(connect_with(&url, &certificate).unwrap_err(), "sslcertmode");
    assert!(!psql_connects(&url, &[verify]));
    assert_mentions(connect_with(&url, &[verify]).unwrap_err(), "certificate");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn unusable_tls_file_is_an_error() {
    let url = database("missing_files").await;
    let expected = id(&url).await;
    let root = env::var("AKT_TEST_POSTGRES_CA").unwrap();
    let folder = tempfile::tempdir().unwrap();
    let missing = format!("{}/missing.pem", folder.path().display());
    let empty = private_file(&folder, "empty.pem", "");

    for mode in ["", "?sslmode=require"] {
        let url = format!("{url}{mode}");
        let cases: [(&[(&str, &str)], &str); _] = [
            (&[("PGSSLROOTCERT", &missing)], &missing),
            (&[("PGSSLROOTCERT", &empty)], &empty),
            (&[("PGSSLCERT", &missing)], &missing),
            (&[("PGSSLCERT", &empty)], &empty),
            (&[("PGSSLCERT", &root), ("PGSSLKEY", &missing)], &missing),
            (&[("PGSSLKEY", &missing)], "needs an `sslcert`"),
        ];
        for (variables, reason) in cases {
            assert_mentions(connect_with(&url, variables).unwrap_err(), reason);
        }
    }

    // The variables may be meant for another server, and the URL takes precedence.
    let files = ["PGSSLROOTCERT", "PGSSLCERT", "PGSSLKEY"].map(|name| (name, &*missing));
    assert_eq!(
        connect_with(&format!("{url}?sslmode=disable"), &files),
        Ok(expected)
    );
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn tls_settings_never_lead_to_plain_text() {
    let server = Server::start();
    server.shell(CERTIFICATES);
    server.shell(
        "echo ssl=off > data/postgresql.auto.conf; pg_ctl -s -D data -l log -m fast restart",
    );
    let url = server.url();
    let expected = id(&url).await;
    let folder = server.folder.path().display();
    let root = format!("{folder}/root.crt");

    for parameters in [
        format!("sslrootcert={root}"),
        format!("sslrootcert={root}&sslmode=allow"),
        format!("sslrootcert={root}&sslmode=prefer"),
        format!("sslcert={folder}/client.crt&sslkey={folder}/client.key"),
        "ssl_min_protocol_version=TLSv1.3".to_owned(),
    ] {
        assert_mentions(open_error(&format!("{url}?{parameters}")).await, "TLS");
    }
    for variable in [("PGSSLROOTCERT", &*root), ("PGREQUIRESSL", "1")] {
        assert_mentions(connect_with(&url, &[variable]).unwrap_err(), "TLS");
    }

    let with_roots = |mode| {
        let url = format!("{url}?sslmode={mode}");
        connect_with(&url, &[("PGSSLROOTCERT", &root)])
    };
    assert_mentions(with_roots("allow").unwrap_err(), "TLS");
    assert_mentions(with_roots("prefer").unwrap_err(), "TLS");
    assert_eq!(with_roots("disable"), Ok(expected));
}

/// An earlier release ignores the variables, and may have been using other tables.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn variables_do_not_redirect_a_url() {
    let url = database("redirect").await;
    id(&url).await;
    let database = Parts::of(&url).database;
    let no_database = url.rsplit_once('/').unwrap().0;
    let error = connect_with(no_database, &[("PGDATABASE", &database)]).unwrap_err();
    assert_mentions(error, "`dbname=akt`");
    connect(&url)
        .await
        .batch_execute("CREATE SCHEMA other")
        .await
        .unwrap();
    let error = connect_with(&url, &[("PGOPTIONS", "-c search_path=other")]).unwrap_err();
    assert_mentions(error, "`schema=public`");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn staging_does_not_share_the_tables_of_production() {
    let url = database("schemas").await;
    let production = id(&url).await;
    PostgresKeyStore::connect(&url).await.unwrap();
    let client = connect(&url).await;
    let staging = format!("{url}?options=-csearch_path%3Dstaging,public");
    assert_mentions(open_error(&staging).await, "CREATE SCHEMA \"staging\"");
    assert_mentions(
        open_error(&format!("{url}?schema=staging")).await,
        "CREATE SCHEMA",
    );

    let create = r#"CREATE SCHEMA staging; CREATE SCHEMA "A ""b"""; CREATE TABLE staging.t AS SELECT 1 n;
        CREATE TABLE public.shared AS SELECT 1 n"#;
    client.batch_execute(create).await.unwrap();
    for error in [
        open_error(&staging).await,
        PostgresKeyStore::connect(&staging).await.unwrap_err(),
    ] {
        assert_eq!(error.kind(), Config);
        assert_mentions(&error, "`schema=public`");
        assert_mentions(&error, "`schema=staging`");
    }
    let chosen = format!("{staging}&schema=staging");
    let own = id(&chosen).await;
    PostgresKeyStore::connect(&chosen).await.unwrap();
    assert_ne!(own, production);
    assert_eq!(id(&staging).await, own);
    assert_eq!(id(&format!("{staging}&schema=public")).await, production);
    let quoted = id(&format!("{url}?schema=A%20%22b%22")).await;
    assert_eq!(
        id(&format!(
            "{url}?options=-csearch_path%3D%22A%5C%20%22%22b%22%22%22,public"
        ))
        .await,
        quoted
    );

    let node = node_at(&*staging, 0).await;
    list(&node, "a").push(1).await.unwrap();
    let grains = "SELECT FROM staging.akt_entities WHERE kind NOT LIKE 'akt.%'";
    assert_eq!(count(&client, grains).await, 1);
    assert_eq!(count(&client, "SELECT FROM public.akt_entities").await, 0);
    assert_eq!(count(&client, "SELECT FROM staging.akt_keys_meta").await, 1);
    let indexes = "SELECT FROM pg_class c JOIN pg_index ON indexrelid = c.oid WHERE relname = 'akt_records_order' AND indisvalid";
    soon(async { while count(&client, indexes).await < 3 {} }).await;

    // Users' SQL keeps a search path that includes the schema.
    let finds = async |url: String, sql| {
        let store = PostgresStore::connect(&url).await.unwrap();
        store
            .projections()
            .query(Statement::new(sql, ()))
            .await
            .is_ok()
    };
    assert!(finds(format!("{staging}&schema=public"), "SELECT n FROM t").await);
    assert!(!finds(format!("{url}?schema=staging"), "SELECT n FROM shared").await);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn tables_can_be_published() {
    const KEYLESS: &str = "
        SELECT FROM pg_class c WHERE relname LIKE 'akt\\_%' AND relkind = 'r'
        AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary)";
    let old = fs::read_to_string("compat/store-1.sql").unwrap();
    for dump in ["", &old] {
        let url = database("publication").await;
        let client = connect(&url).await;
        client.batch_execute(dump).await.unwrap();
        client
            .batch_execute("CREATE PUBLICATION everything FOR ALL TABLES")
            .await
            .unwrap();
        let store = PostgresStore::connect(&url).await.unwrap();
        store.kinds().await.unwrap();
        let node = node_at(store, 0).await;
        assert_eq!(list(&node, "new").push(1).await, Ok(1));
        node.shutdown().await;
        PostgresKeyStore::connect(&url).await.unwrap();
        assert_eq!(count(&client, KEYLESS).await, 0);

        let as_released = "ALTER TABLE public.akt_keys_meta DROP CONSTRAINT akt_keys_meta_pkey";
        client.batch_execute(as_released).await.unwrap();
        PostgresKeyStore::connect(&url).await.unwrap();
        assert_eq!(count(&client, KEYLESS).await, 0);
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn passwords_are_read_for_each_connection() {
    let url = database("rotation").await;
    let client = connect(&url).await;
    let role = "DROP ROLE IF EXISTS rotated; CREATE ROLE rotated LOGIN PASSWORD 'first';
        GRANT CREATE ON SCHEMA public TO rotated";
    client.batch_execute(role).await.unwrap();
    let url = format!("postgres://rotated@{}", url.split_once('@').unwrap().1);
    let folder = tempfile::tempdir().unwrap();
    let plain = folder.path().join("plain");
    let passfile = folder.path().join("pgpass");
    let token = Arc::new(Mutex::new(String::new()));
    let publish = |password: &str| {
        fs::write(&plain, format!("{password}\n")).unwrap();
        fs::write(
            &passfile,
            format!("*:*:*:rotated:{}\n", password.replace(':', "\\:")),
        )
        .unwrap();
        *token.lock().unwrap() = password.to_owned();
    };
    let shared = Arc::clone(&token);
    let callback = move || std::future::ready(Ok::<_, io::Error>(shared.lock().unwrap().clone()));
    publish("first");
    let stores = [
        PostgresStore::connect(&format!("{url}?password_file={}", plain.display()))
            .await
            .unwrap(),
        PostgresStore::connect(&format!("{url}?passfile={}", passfile.display()))
            .await
            .unwrap(),
        PostgresStore::connect_with_password(&url, callback.clone())
            .await
            .unwrap(),
    ];
    let keys = PostgresKeyStore::connect_with_password(&url, callback)
        .await
        .unwrap();
    let index =
        "SELECT FROM pg_index WHERE indexrelid = to_regclass('akt_records_order') AND indisvalid";
    soon(async { while count(&client, index).await == 0 {} }).await;

    client
        .batch_execute("ALTER ROLE rotated PASSWORD 'sec:ond'")
        .await
        .unwrap();
    let end = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'rotated'";
    soon(async { while count(&client, end).await > 0 {} }).await;
    for store in &stores {
        // A first attempt may still find a connection that has been closed.
        let refused = async || store.projections().heads("a").await.unwrap_err();
        refused().await;
        let error = refused().await;
        assert_eq!(
            (error.kind(), error.sqlstate()),
            (Unavailable, Some("28P01"))
        );
    }
    publish("sec:ond");
    for store in &stores {
        store.projections().heads("a").await.unwrap();
    }
    keys.list(EntityId::new("", ""), 1).await.unwrap();
    let stale = open_error(&url.replace('@', ":first@")).await;
    assert_eq!((stale.kind(), stale.sqlstate()), (Config, Some("28P01")));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn errors_keep_their_source_and_sqlstate() {
    let url = database("sqlstate").await;
    let a = list(&node_at(&*url, 0).await, "a");
    a.push(1).await.unwrap();
    let trigger =
        "CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
        CREATE TRIGGER fail AFTER UPDATE ON akt_entities EXECUTE FUNCTION fail()";
    connect(&url).await.batch_execute(trigger).await.unwrap();
    let error = a.push(2).await.unwrap_err();
    let source = error
        .source()
        .unwrap()
        .downcast_ref::<tokio_postgres::Error>();
    assert_eq!(source.unwrap().code().unwrap().code(), "53100");
    assert!(matches!(&error, AskError::Store(error) if error.sqlstate() == Some("53100")));
    assert_mentions(error, "SQLSTATE 53100");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn pools_are_limited_and_shrink_when_idle() {
    const OPEN: &str = "SELECT FROM pg_stat_activity WHERE application_name = 'shrinking'";
    let url = database("pools").await;
    let client = connect(&url).await;
    let open = async |parameters| {
        let url = format!("{url}?{parameters}");
        let store = PostgresStore::connect(&url).await.unwrap();
        let reads = join_all((0..16).map(|_| store.projections().heads("a"))).await;
        assert!(reads.iter().all(Result::is_ok));
        store
    };
    let shrinking = open("application_name=shrinking&pool_idle_timeout=1").await;
    soon(async { while count(&client, OPEN).await > 0 {} }).await;
    shrinking.projections().heads("a").await.unwrap();

    // A node keeps only the connections on which it polls.
    let node = node_at(shrinking, 0).await;
    let calls = (0..200).map(|key| list(&node, &key.to_string()).push(1).into_future());
    assert_eq!(join_all(calls).await, vec![Ok(1); 200]);
    soon(async { while count(&client, OPEN).await > 2 {} }).await;
    node.shutdown().await;

    let limited =
        open("application_name=limited&pool_writers=1&pool_readers=2&pool_idle_timeout=0").await;
    assert_eq!(limited.concurrent_commits(), 1);
    let open = OPEN.replace("shrinking", "limited");
    soon(async { while count(&client, &open).await > 2 {} }).await;
    assert!(count(&client, &open).await > 0);
}

/// The certificates of "Creating Certificates" in PostgreSQL's manual, and some that must fail.
const CERTIFICATES: &str = "
    umask 077
    new='openssl req -new -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256'
    for name in root impostor; do $new -x509 -subj /CN=root -keyout $name.key -out $name.crt; done
    $new -x509 -subj /CN=localhost -keyout own.key -out own.crt
    issue() {
        $new -subj /CN=$2 -keyout $1.key -out $1.csr
        openssl x509 -req -in $1.csr -CA root.crt -CAkey root.key -CAcreateserial -days $3 -out $1.crt
    }
    issue plain localhost 2; issue client akt 2; issue expired localhost 0";

/// Restarts the server with one of the certificates, and one rule for TCP connections.
fn restart(server: &Server, certificate: &str, access: &str) {
    server.shell(&format!(
        "printf '%s\\n' ssl=on \"ssl_ca_file='../root.crt'\" \"ssl_cert_file='../{certificate}.crt'\" \\
            \"ssl_key_file='../{certificate}.key'\" > data/postgresql.auto.conf
        printf '%s\\n' 'local all all trust' '{access}' > data/pg_hba.conf
        pg_ctl -s -D data -l log -m fast restart"
    ));
}

/// The server's certificate is for `localhost`.
async fn check_root_files_without_verify_modes(server: &Server) {
    let folder = server.folder.path().display();
    let root = format!("{folder}/root.crt");
    let url = |name: &str, parameters: &str| {
        let port = server.port;
        format!("postgres://akt@{name}:{port}/postgres?hostaddr=127.0.0.1&{parameters}")
    };
    let expected = id(&url("localhost", "")).await;

    // Unlike psql, akt 0.1.1 checks the name if the URL has a root file.
    for mode in ["", "sslmode=prefer&", "sslmode=require&"] {
        let parameters = format!("{mode}sslrootcert={root}");
        assert_eq!(id(&url("localhost", &parameters)).await, expected);
        let misnamed = url("other.test", &parameters);
        assert!(psql_connects(&misnamed, &[]));
        assert_mentions(open_error(&misnamed).await, "`sslmode=verify-ca`");
    }

    // It ignores a root file from the environment, which therefore means what it does to psql.
    let required = url("other.test", "sslmode=require");
    let variables = [("PGSSLROOTCERT", &*root)];
    assert!(psql_connects(&required, &variables));
    assert_eq!(connect_with(&required, &variables), Ok(expected));
    let impostor = format!("{folder}/impostor.crt");
    let variables = [("PGSSLROOTCERT", &*impostor)];
    assert!(!psql_connects(&required, &variables));
    assert_mentions(
        connect_with(&required, &variables).unwrap_err(),
        "UnknownIssuer",
    );
    // Here psql would try plain text.
    assert_mentions(
        connect_with(&url("localhost", ""), &variables).unwrap_err(),
        "UnknownIssuer",
    );
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn certificates_are_checked_as_in_psql() {
    let server = Server::start();
    server.shell(CERTIFICATES);
    let folder = server.folder.path().display();
    let port = server.port;
    // In the parameters, `$` stands for the server's folder.
    let check = async |name: &str, parameters: &str, connects: bool| {
        let parameters = parameters.replace('$', &format!("{folder}/"));
        let url = format!("postgres://akt@{name}:{port}/postgres?hostaddr=127.0.0.1&{parameters}");
        assert_eq!(psql_connects(&url, &[]), connects, "psql: {url}");
        let result = PostgresStore::connect(&url).await;
        assert_eq!(result.is_ok(), connects, "{url}: {result:?}");
    };

    restart(&server, "plain", "hostssl all all all trust");
    for (parameters, connects) in [
        ("sslmode=disable", false),
        ("sslmode=allow", true),
        ("sslmode=prefer", true),
        ("sslmode=require", true),
        ("sslmode=require&ssl_max_protocol_version=TLSv1.2", true),
        ("sslmode=require&sslrootcert=$impostor.crt", false),
        ("sslmode=verify-ca&sslrootcert=$impostor.crt", false),
    ] {
        check("localhost", parameters, connects).await;
    }
    let issuer = "sslmode=verify-ca&sslrootcert=$root.crt";
    let name = "sslmode=verify-full&sslrootcert=$root.crt";
    check("localhost", name, true).await;
    check("other.test", name, false).await;
    check("project%3Ainstance", issuer, true).await;
    let socket = format!("postgres://akt@/postgres?host={folder}&port={port}&sslmode=require");
    id(&socket).await;
    check_root_files_without_verify_modes(&server).await;

    restart(&server, "own", "hostssl all all all cert");
    let client = "sslcert=$client.crt&sslkey=$client.key";
    let own = format!("sslmode=verify-full&sslrootcert=$own.crt&{client}");
    check("localhost", &own, true).await;
    check("localhost", &format!("{issuer}&{client}"), false).await;
    check("localhost", "sslmode=require", false).await;

    restart(&server, "expired", "hostnossl all all all trust");
    check("localhost", "sslmode=prefer", true).await;
    restart(&server, "expired", "host all all all trust");
    let url = format!(
        "{}?sslmode=verify-ca&sslrootcert={folder}/root.crt",
        server.url()
    );
    // The certificate is valid for the second in which it was made.
    soon(async { while PostgresStore::connect(&url).await.is_ok() {} }).await;
    assert_mentions(open_error(&url).await, "Expired");
}

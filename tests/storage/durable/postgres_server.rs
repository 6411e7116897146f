//! PostgreSQL servers that a test may reconfigure or freeze, and `psql` to compare akt with.

use std::env;
use std::fs::{self, Permissions};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Output};
use std::sync::atomic::{AtomicU32, Ordering};

use tempfile::TempDir;

use crate::durable::fixtures::soon;
use crate::durable::postgres::connect;

/// Returns whether `psql` can connect.
pub fn psql_connects(url: &str, variables: &[(&str, &str)]) -> bool {
    let mut psql = Command::new("psql");
    psql.args(["-Xw", "-c", "SELECT", url])
        .envs(variables.iter().copied());
    psql.output().unwrap().status.success()
}

pub struct Server {
    pub folder: TempDir,
    pub port: u16,
}

impl Server {
    /// Runs `create`, which must make the folder `data`, and starts the server.
    fn start_from(create: &str) -> Self {
        static TRIED: AtomicU32 = AtomicU32::new(0);
        let folder = tempfile::tempdir().unwrap();
        fs::set_permissions(folder.path(), Permissions::from_mode(0o777)).unwrap();
        // Ports below the ephemeral range are not taken by other tests' connections. A port
        // stays free until `create` has run, so each is offered only once.
        let first = 10_000 + std::process::id() % 9_000;
        let mut ports = (0..1_000)
            .map(|_| first + TRIED.fetch_add(1, Ordering::Relaxed))
            .map(|port| u16::try_from(port).unwrap());
        let port = ports.find(|&port| TcpListener::bind(("127.0.0.1", port)).is_ok());
        let server = Self {
            folder,
            port: port.unwrap(),
        };
        server.shell(&format!(
            "{create}; pg_ctl -s -D data -l log start -o \"-h 127.0.0.1 -p {} -k $PWD -c fsync=off\"",
            server.port
        ));
        server
    }

    pub fn start() -> Self {
        Self::start_from("initdb -D data -U akt -A trust -E UTF8 --no-locale -N")
    }

    pub fn start_standby(&self) -> Self {
        let port = self.port;
        Self::start_from(&format!(
            "pg_basebackup -D data -h 127.0.0.1 -p {port} -U akt -R -N -c fast"
        ))
    }

    pub fn url(&self) -> String {
        format!("postgres://akt@127.0.0.1:{}/postgres", self.port)
    }

    /// Runs a script in the server's folder, as the server's user.
    pub fn shell(&self, script: &str) {
        let output = self.try_shell(script);
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{script}\n{errors}");
    }

    fn try_shell(&self, script: &str) -> Output {
        let shell = env::var("AKT_TEST_POSTGRES_SHELL").unwrap();
        let mut words = shell.split_whitespace();
        let mut command = Command::new(words.next().unwrap());
        command.args(words).arg(script).current_dir(&self.folder);
        command.output().unwrap()
    }

    /// Stops all of the server's processes. The kernel still accepts its connections.
    pub fn freeze(&self) {
        self.shell(&signal("STOP"));
    }

    pub async fn wait_for(&self, condition: &str) {
        let client = connect(&self.url()).await;
        let holds = async || {
            client
                .query_one(condition, &[])
                .await
                .unwrap()
                .get::<_, bool>(0)
        };
        soon(async { while !holds().await {} }).await;
    }
}

fn signal(name: &str) -> String {
    format!(
        "pid=$(head -n 1 data/postmaster.pid); kill -{name} $pid
        for child in $(ps -o pid= --ppid $pid); do kill -{name} $child || true; done"
    )
}

impl Drop for Server {
    fn drop(&mut self) {
        self.try_shell(&format!(
            "{}; pg_ctl -D data -m immediate stop",
            signal("CONT")
        ));
    }
}

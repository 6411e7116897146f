//! PostgreSQL servers in the test's own network namespace, and the means to cut them off.

use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use tempfile::TempDir;

pub const PRIMARY: u16 = 5432;
pub const STANDBY: u16 = 5433;

/// Returns the address at which `node` reaches the servers. Each node has its own, so that a
/// firewall rule can tell their connections apart.
pub fn address(node: usize) -> String {
    format!("127.0.1.{}", node + 1)
}

pub fn shell(script: &str) -> String {
    let output = Command::new("sh").args(["-ec", script]).output().unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{script}\n{error}");
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

/// Silently drops the incoming packets that match an nftables expression.
pub fn drop_packets(matching: &str) {
    shell(&format!(
        "nft 'add table ip faults; add chain ip faults input {{ type filter hook input priority 0; }}
              add rule ip faults input {matching} drop'"
    ));
}

pub fn cut_off(node: usize) {
    drop_packets(&format!("ip daddr {}", address(node)));
    drop_packets(&format!("ip saddr {}", address(node)));
}

pub fn restore_packets() {
    shell("nft flush table ip faults");
}

pub fn wait_until(what: &str, mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !condition() {
        assert!(Instant::now() < deadline, "timed out waiting for {what}");
        std::thread::park_timeout(Duration::from_millis(200));
    }
}

pub struct Postgres {
    programs: PathBuf,
    folder: TempDir,
    port: u16,
    process: Child,
}

impl Postgres {
    pub fn start() -> Self {
        Self::start_from(PRIMARY, "initdb -U akt -A trust -E UTF8 --no-locale -N")
    }

    /// Starts a standby that confirms each commit, so that a failover loses none.
    pub fn start_standby(&self) -> Self {
        let copy = format!("pg_basebackup -h 127.0.0.1 -p {PRIMARY} -U akt -R -N -c fast");
        let standby = Self::start_from(STANDBY, &copy);
        self.query("ALTER SYSTEM SET synchronous_standby_names = '*'");
        self.query("SELECT pg_reload_conf()");
        self.wait_for("SELECT sync_state = 'sync' FROM pg_stat_replication");
        standby
    }

    fn start_from(port: u16, create: &str) -> Self {
        let programs = PathBuf::from(shell("ls -dv /usr/lib/postgresql/*/bin | tail -n 1"));
        let folder = tempfile::tempdir().unwrap();
        let data = folder.path().join("data");
        shell(&format!("{}/{create} -D {data:?}", programs.display()));
        // Connections to the nodes' addresses may also come from them.
        let access = "host all all 127.0.0.0/8 trust";
        shell(&format!("echo {access} >> {data:?}/pg_hba.conf"));
        let process = Command::new(programs.join("postgres"))
            .args(["-h", "0.0.0.0", "-k", "", "-p", &port.to_string(), "-D"])
            .arg(&data)
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let server = Self {
            programs,
            folder,
            port,
            process,
        };
        wait_until("the server", || {
            let mut probe = Command::new(server.programs.join("pg_isready"));
            probe.args(["-q", "-h", "127.0.0.1", "-p", &port.to_string()]);
            probe.status().unwrap().success()
        });
        server
    }

    /// Returns once the server accepts writes.
    pub fn promote(&self) {
        let pg_ctl = self.programs.join("pg_ctl");
        let data = self.folder.path().join("data");
        shell(&format!("{pg_ctl:?} -w -D {data:?} promote"));
    }

    pub fn query(&self, sql: &str) -> String {
        let psql = self.programs.join("psql");
        let port = self.port;
        shell(&format!(
            "{psql:?} -XAt -h 127.0.0.1 -p {port} -U akt postgres -c \"{sql}\""
        ))
    }

    pub fn wait_for(&self, condition: &str) {
        wait_until(condition, || self.query(condition) == "t");
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        // Its own children end with the namespace.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

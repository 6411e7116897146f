//! Starts, restarts and administers server processes.

use std::fs::{self, File};
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;

use akt::integration::Tls;
use serde_json::Value;
use tempfile::TempDir;

use crate::discovery::watch::within;

/// A process with its own working directory. Dropping it kills the process.
pub struct Server {
    command: String,
    directory: TempDir,
    child: Option<Child>,
}

impl Server {
    /// Prepares a shell command. Its directory has `ca.crt`, `server.crt` and `server.key`.
    pub fn new(command: String) -> Self {
        let directory = TempDir::new().unwrap();
        for name in ["ca.crt", "server.crt", "server.key"] {
            fs::copy(certificate(name), directory.path().join(name)).unwrap();
        }
        Self {
            command,
            directory,
            child: None,
        }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Replaces a file atomically and returns its path.
    pub fn write(&self, name: &str, text: &str) -> PathBuf {
        fs::write(self.path("next"), text).unwrap();
        fs::rename(self.path("next"), self.path(name)).unwrap();
        self.path(name)
    }

    /// Starts or restarts the process, and waits until it logs `ready`.
    pub async fn start(&mut self, ready: &str) {
        self.kill();
        let child = Command::new("sh")
            .args(["-c", &format!("exec {} 2>&1", self.command)])
            .current_dir(self.directory.path())
            .stdout(File::create(self.path("log")).unwrap())
            .spawn();
        self.child = Some(child.unwrap());
        eventually(async || {
            assert_eq!(self.child.as_mut().unwrap().try_wait().unwrap(), None);
            self.log().contains(ready)
        })
        .await;
    }

    pub fn signal(&self, name: &str) {
        shell(&format!(
            "kill -{name} {}",
            self.child.as_ref().unwrap().id()
        ));
    }

    pub fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            child.kill().unwrap();
            child.wait().unwrap();
        }
    }

    pub fn log(&self) -> String {
        fs::read_to_string(self.path("log")).unwrap_or_default()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            let log = self.log();
            let tail = log.floor_char_boundary(log.len().saturating_sub(2000));
            eprintln!("{}\n{}", self.command, &log[tail..]);
        }
    }
}

/// Returns an unused port below the ephemeral range, so that it stays free during a restart.
pub fn free_port() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    let base = 10_000 + (std::process::id() % 100) as u16 * 100;
    std::iter::repeat_with(|| base + NEXT.fetch_add(1, Ordering::Relaxed))
        .find(|&port| TcpListener::bind(("127.0.0.1", port)).is_ok())
        .unwrap()
}

pub fn certificate(name: &str) -> PathBuf {
    let directory = std::env::var_os("AKT_TEST_CERTIFICATES");
    PathBuf::from(directory.expect("run this test through .ci/services")).join(name)
}

pub fn tls() -> Tls {
    Tls::new().ca_file(certificate("ca.crt"))
}

pub fn mutual_tls() -> Tls {
    tls().client_certificate(certificate("server.crt"), certificate("server.key"))
}

/// Sends a request with curl. Returns the response body, or an error if the status is not 2xx.
pub async fn curl(method: &str, url: &str, token: &str, body: Value) -> Result<String, String> {
    let mut curl = tokio::process::Command::new("curl");
    curl.args(["-sS", "--fail-with-body", "--noproxy", "*", "-m", "60"]);
    curl.args(["-X", method, url, "--oauth2-bearer", token]);
    curl.arg("--cacert").arg(certificate("ca.crt"));
    if !body.is_null() {
        let patch = if method == "PATCH" {
            "merge-patch+"
        } else {
            ""
        };
        curl.args(["-H", &format!("Content-Type: application/{patch}json")]);
        curl.args(["-d", &body.to_string()]);
    }
    let output = curl.output().await.unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    if output.status.success() {
        Ok(text)
    } else {
        Err(text)
    }
}

/// Runs a shell script, which must succeed, and returns its output.
pub fn shell(script: &str) -> String {
    let output = Command::new("sh").args(["-ec", script]).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.success(), "{script}\n{text}");
    text
}

/// Returns a shell command that runs the current test again, in new namespaces and in `role`.
#[cfg(target_os = "linux")]
pub fn rerun(unshare_flags: &str, role: &str) -> String {
    format!(
        "env AKT_TEST_ROLE={role} unshare {unshare_flags} '{}' --ignored --nocapture --exact {}",
        std::env::current_exe().unwrap().display(),
        std::thread::current().name().unwrap(),
    )
}

/// Returns the role given to [`rerun`], or an empty string in the original process.
#[cfg(target_os = "linux")]
pub fn role() -> String {
    std::env::var("AKT_TEST_ROLE").unwrap_or_default()
}

pub async fn eventually(mut condition: impl AsyncFnMut() -> bool) {
    within(async {
        let mut interval = tokio::time::interval(Duration::from_millis(200));
        while !condition().await {
            interval.tick().await;
        }
    })
    .await;
}

//! An nginx in front of the node. It shares the generator's core.

use std::fs;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::{Child, Command};
use std::time::Duration;

use tempfile::TempDir;

pub struct Nginx {
    pub address: SocketAddr,
    process: Child,
    folder: TempDir,
}

impl Nginx {
    /// Uses the manual's settings, except that one failure marks a server as dead, as by default.
    /// nginx never does that to its only server, so the node is listed twice.
    pub fn start(node: SocketAddr) -> Self {
        let address = TcpListener::bind("127.0.0.1:0")
            .unwrap()
            .local_addr()
            .unwrap();
        let paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
        let paths = paths
            .map(|name| format!("{name}_temp_path {name};"))
            .concat();
        let configuration = format!(
            "daemon off; master_process off; pid nginx.pid; error_log error.log warn;
             events {{ worker_connections 8192; }}
             http {{
                 access_log off; keepalive_requests 1000000; {paths}
                 upstream akt {{ server {node}; server {node}; keepalive 32; }}
                 server {{
                     listen {address};
                     location / {{
                         proxy_pass http://akt;
                         proxy_http_version 1.1;
                         proxy_connect_timeout 2s;
                         proxy_set_header Connection '';
                     }}
                 }}
             }}"
        );
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("nginx.conf"), configuration).unwrap();
        let mut command = Command::new("nginx");
        command.args(["-e", "stderr", "-c", "nginx.conf", "-p"]);
        command.arg(folder.path());
        let mut nginx = Self {
            address,
            process: command.spawn().expect("nginx is installed"),
            folder,
        };
        while TcpStream::connect(address).is_err() {
            assert_eq!(nginx.process.try_wait().unwrap(), None, "nginx exited");
            std::thread::sleep(Duration::from_millis(10));
        }
        nginx
    }
}

impl Drop for Nginx {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
        let log = fs::read_to_string(self.folder.path().join("error.log")).unwrap();
        let times = log.matches("upstream server temporarily disabled").count();
        println!("nginx marked the node as dead {times} times");
    }
}

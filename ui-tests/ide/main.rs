//! Checks rust-analyzer's support for code that uses the macros. Run it with `.ci/ide`.
//!
//! Go-to-definition, hover and completion must work in `account.rs.txt`, which has incomplete lines
//! and signatures. Completion is checked on references, values and borrowed messages. The golden
//! tests also check the underlying spans.
#![allow(clippy::print_stdout, reason = "it reports what it has found")]
#![allow(
    clippy::indexing_slicing,
    reason = "a JSON value has null where it has nothing"
)]

use std::error::Error;
use std::io::{BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::{env, fs};

use serde_json::{Value, json};

const SOURCE: &str = include_str!("account.rs.txt");

type Outcome<T> = Result<T, Box<dyn Error>>;

/// Creates a crate that contains the source and depends on akt.
fn project() -> Outcome<PathBuf> {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    let folder = env::temp_dir().join(format!("akt-ide-{}", std::process::id()));
    fs::create_dir_all(folder.join("src"))?;
    let akt = here.join("../akt").canonicalize()?;
    let manifest = format!(
        "[package]\nname = \"ide\"\nversion = \"0.0.0\"\nedition = \"2024\"\n\n[dependencies]\nakt = {{ path = {akt:?} }}\n\n[workspace]\n"
    );
    fs::write(folder.join("Cargo.toml"), manifest)?;
    fs::copy(here.join("../Cargo.lock"), folder.join("Cargo.lock"))?;
    fs::write(folder.join("src/main.rs"), SOURCE)?;
    Ok(folder)
}

/// An LSP connection to rust-analyzer.
struct Server {
    process: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
    requests: u64,
    is_quiet: bool,
}

impl Drop for Server {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl Server {
    fn start(folder: &Path) -> Outcome<Self> {
        let mut process = Command::new("rust-analyzer")
            .current_dir(folder)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()?;
        let input = process.stdin.take().ok_or("no input")?;
        let output = BufReader::new(process.stdout.take().ok_or("no output")?);
        Ok(Self {
            process,
            input,
            output,
            requests: 0,
            is_quiet: false,
        })
    }

    fn send(&mut self, mut message: Value) -> Outcome<()> {
        message["jsonrpc"] = json!("2.0");
        let text = message.to_string();
        write!(self.input, "Content-Length: {}\r\n\r\n{text}", text.len())?;
        Ok(self.input.flush()?)
    }

    /// Returns the next response or notification. Server requests get an empty reply.
    fn receive(&mut self) -> Outcome<Value> {
        loop {
            let mut length = 0;
            loop {
                let mut line = String::new();
                if self.output.read_line(&mut line)? == 0 {
                    return Err(
                        "rust-analyzer has ended: rustup component add rust-analyzer rust-src"
                            .into(),
                    );
                }
                match line.trim().split_once(": ") {
                    Some(("Content-Length", bytes)) => length = bytes.parse()?,
                    Some(_) => {}
                    None => break,
                }
            }
            let mut text = vec![0; length];
            self.output.read_exact(&mut text)?;
            let message: Value = serde_json::from_slice(&text)?;
            if message["method"] == "experimental/serverStatus" {
                self.is_quiet = message["params"]["quiescent"] == true;
            }
            if message["method"].is_null() || message["id"].is_null() {
                return Ok(message);
            }
            let asked = message["params"]["items"].as_array().map_or(0, Vec::len);
            let nothing = vec![Value::Null; asked];
            self.send(json!({"id": message["id"], "result": nothing}))?;
        }
    }

    fn ask(&mut self, method: &str, params: &Value) -> Outcome<Value> {
        self.requests += 1;
        let id = self.requests;
        self.send(json!({"id": id, "method": method, "params": params}))?;
        loop {
            let message = self.receive()?;
            if message["id"] == id {
                return Ok(message["result"].clone());
            }
        }
    }
}

/// Returns the position after `text`, which must occur exactly once.
fn behind(text: &str) -> Outcome<Value> {
    let at = SOURCE.find(text).ok_or("no such text")? + text.len();
    let before = SOURCE.get(..at).unwrap_or_default();
    let line = before.matches('\n').count();
    let column = before.len() - before.rfind('\n').map_or(0, |end| end + 1);
    Ok(json!({"line": line, "character": column}))
}

fn offers(server: &mut Server, uri: &str, text: &str, method: &str) -> Outcome<()> {
    let place = json!({"textDocument": {"uri": uri}, "position": behind(text)?});
    let offered = server.ask("textDocument/completion", &place)?;
    let items = offered["items"].as_array().cloned().unwrap_or_default();
    let has = items.iter().any(|item| {
        let label = item["label"].as_str().unwrap_or_default();
        label.split(['(', ' ']).next() == Some(method)
    });
    println!("behind `{}` there are {} offers", text.trim(), items.len());
    if has {
        Ok(())
    } else {
        Err(format!("`{method}` is not offered: {offered}").into())
    }
}

fn check(server: &mut Server, folder: &Path) -> Outcome<()> {
    let uri = format!("file://{}", folder.join("src/main.rs").display());
    server.ask(
        "initialize",
        &json!({
            "processId": std::process::id(),
            "rootUri": format!("file://{}", folder.display()),
            "capabilities": {
                "experimental": {"serverStatusNotification": true},
                "textDocument": {"hover": {"contentFormat": ["markdown"]}},
            },
            "initializationOptions": {"checkOnSave": false, "cachePriming": {"enable": false}},
        }),
    )?;
    server.send(json!({"method": "initialized", "params": {}}))?;
    let document = json!({"uri": uri, "languageId": "rust", "version": 1, "text": SOURCE});
    server.send(json!({"method": "textDocument/didOpen", "params": {"textDocument": document}}))?;
    while !server.is_quiet {
        server.receive()?;
    }

    let call = json!({"textDocument": {"uri": uri}, "position": behind("account.dep")?});
    let definition = server.ask("textDocument/definition", &call)?;
    let handler = behind("pub fn ")?;
    if definition[0]["range"]["start"] != handler {
        return Err(format!("the call does not lead to its handler: {definition}").into());
    }
    println!("the call leads to its handler");
    let hover = server.ask("textDocument/hover", &call)?;
    let text = hover["contents"]["value"].as_str().unwrap_or_default();
    println!("and shows:\n{text}\n");
    if !text.contains("Puts money in.") || !text.contains("deposit(&self, amount: u64)") {
        return Err("the call does not show what its handler is".into());
    }
    if text.contains("__private") {
        return Err("the call shows a name that is not for users".into());
    }
    offers(server, &uri, "unwrap();\n    account.", "deposit")?;
    offers(server, &uri, "text.", "push_str")?;
    offers(server, &uri, " by.", "as_str")?;
    offers(server, &uri, "names.", "push_str")?;
    offers(server, &uri, "opened.", "deposit")
}

fn main() -> Outcome<()> {
    let folder = project()?;
    let checked = Server::start(&folder).and_then(|mut server| check(&mut server, &folder));
    fs::remove_dir_all(&folder)?;
    checked
}

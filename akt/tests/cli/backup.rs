//! Exports through pipes, and with a separate key store.

use std::process::{Command, Stdio};

use akt::persistence::SqliteStore;
use akt::persistence::encryption::SqliteKeyStore;

use super::Akt;

#[tokio::test]
async fn exports_through_pipes_and_with_a_key_store() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path();
    SqliteStore::open(dir.join("a.db")).await.unwrap();
    SqliteKeyStore::open(dir.join("keys.db")).await.unwrap();
    let command = |words: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_akt"));
        command.args(words.split(' ')).current_dir(dir);
        command.stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    };
    for words in ["store check -", "store import - sqlite:b.db"] {
        let mut export = command("store export sqlite:a.db -").spawn().unwrap();
        let pipe = export.stdout.take().unwrap();
        let read = command(words).stdin(pipe).output().unwrap();
        let exported = export.wait_with_output().unwrap();
        assert!(read.status.success(), "{read:?}");
        assert!(String::from_utf8_lossy(&exported.stderr).contains("exported"));
    }
    assert!(!dir.join("-").exists());
    #[cfg(target_os = "linux")]
    {
        let full = std::fs::File::options().write(true).open("/dev/full");
        let mut export = command("store export sqlite:a.db -");
        let exported = export.stdout(full.unwrap()).output().unwrap();
        assert_eq!(exported.status.code(), Some(1));
    }

    let url = "http://127.0.0.1:1".to_owned();
    let akt = Akt { dir, url };
    akt.expect("store import - sqlite:c.db", 1, "truncated");
    let export = "store export --key-store sqlite:keys.db --key-file keys.akt sqlite:a.db";
    akt.expect(&format!("{export} a.akt"), 0, "exported");
    akt.expect("store import keys.akt sqlite:new-keys.db", 0, "imported");
    akt.expect(&format!("{export} later.akt"), 1, "--key-file");
    assert!(!dir.join("later.akt").exists());
}

//! The `store rename` command.

use std::path::PathBuf;

#[derive(clap::Args)]
#[cfg_attr(
    not(all(feature = "encryption", any(feature = "sqlite", feature = "postgres"))),
    allow(dead_code)
)]
pub(crate) struct RenameArgs {
    /// The store, as `sqlite:PATH` or `postgres://…`.
    store: String,
    /// The name under which the data is stored.
    from: String,
    /// The new name.
    to: String,
    /// Rename it even if the store lists nodes, as it still does after they have crashed.
    #[arg(long)]
    force: bool,
    /// A file with the master key of an encrypted store, as 64 hexadecimal digits.
    #[arg(long)]
    master_key_file: Option<PathBuf>,
    /// The URL of the key store, if it is in another database.
    #[arg(long, requires = "master_key_file")]
    key_store: Option<String>,
}

#[cfg(any(feature = "sqlite", feature = "postgres"))]
mod offline {
    use akt::persistence::KindRename;
    use serde_json::json;

    use super::RenameArgs;
    use crate::error::{Error, Result};
    use crate::output::Output;

    impl RenameArgs {
        pub(crate) async fn run(self, output: Output) -> Result {
            let rename = KindRename::new(&self.from, &self.to).force(self.force);
            let rename = match &self.master_key_file {
                None => rename,
                #[cfg(feature = "encryption")]
                Some(file) => {
                    let url = self.key_store.as_ref().unwrap_or(&self.store);
                    rename.encryption(Box::pin(open_keys(file, url)).await?)
                }
                #[cfg(not(feature = "encryption"))]
                Some(_) => return Err(Error::failed("this build lacks the feature `encryption`")),
            };
            let moved = rename.run(&self.store).await.map_err(Error::failed)?;
            output.print(&json!({ "entities": moved }), || {
                vec![format!(
                    "moved {moved} entities from {} to {}",
                    self.from, self.to
                )]
            })
        }
    }

    #[cfg(feature = "encryption")]
    async fn open_keys(
        file: &std::path::Path,
        url: &str,
    ) -> Result<akt::persistence::encryption::Encryption> {
        use akt::persistence::encryption::{self, Encryption, MasterKey};

        let text = std::fs::read_to_string(file);
        let text = text.map_err(|error| Error::failed(format!("{}: {error}", file.display())))?;
        let master = MasterKey::from_hex(&text).map_err(Error::failed)?;
        match url.split_once(':') {
            #[cfg(feature = "sqlite")]
            Some(("sqlite", path)) if std::path::Path::new(path).is_file() => {
                let keys = encryption::SqliteKeyStore::open(path).await;
                Ok(Encryption::new(master, keys.map_err(Error::failed)?))
            }
            #[cfg(feature = "postgres")]
            Some(("postgres" | "postgresql", _)) => {
                let keys = Box::pin(encryption::PostgresKeyStore::connect(url)).await;
                Ok(Encryption::new(master, keys.map_err(Error::failed)?))
            }
            _ => Err(Error::failed(
                "the key store must be `sqlite:PATH` with an existing file, or `postgres://…`",
            )),
        }
    }
}

//! Replaces a running node's certificates, on request or when their files change.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::identity::{Identity, IdentityError};
use crate::base::limits::CERTIFICATE_POLL_INTERVAL;
use crate::base::time;
use crate::dispatch::task;
use crate::remote::Remote;
use crate::remote::core::Core;

/// The paths of an identity's PEM files, and their last contents.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct Files {
    identity: Option<[File; 3]>,
    crl: Option<File>,
}

#[derive(Clone, PartialEq, Eq)]
struct File {
    path: PathBuf,
    text: String,
}

impl File {
    fn read(path: impl AsRef<Path>) -> Result<Self, IdentityError> {
        let path = path.as_ref().to_owned();
        match std::fs::read_to_string(&path) {
            Ok(text) => Ok(Self { path, text }),
            Err(error) => Err(IdentityError::File { path, error }),
        }
    }
}

impl Identity {
    /// Like [`from_pem`](Self::from_pem), but reads files, which a running node reloads when they
    /// change. While they are invalid, it logs a warning and keeps the previous certificates.
    ///
    /// # Errors
    /// Fails if a file cannot be read or is invalid.
    pub fn from_files(
        authorities: impl AsRef<Path>,
        certificates: impl AsRef<Path>,
        key: impl AsRef<Path>,
    ) -> Result<Self, IdentityError> {
        let files = [
            File::read(authorities)?,
            File::read(certificates)?,
            File::read(key)?,
        ];
        let mut identity = Self::from_pem(&files[0].text, &files[1].text, &files[2].text)?;
        identity.files.get_or_insert_default().identity = Some(files);
        Ok(identity)
    }

    /// Like [`with_crls`](Self::with_crls), but reads a file, which a running node reloads when it
    /// changes.
    ///
    /// # Errors
    /// Fails if the file cannot be read or is invalid.
    pub fn with_crl_file(mut self, path: impl AsRef<Path>) -> Result<Self, IdentityError> {
        let file = File::read(path)?;
        self = self.with_crls(&file.text)?;
        self.files.get_or_insert_default().crl = Some(file);
        Ok(self)
    }

    /// Reads the files again. Returns `None` if they are unchanged.
    fn reloaded(&self) -> Result<Option<Self>, IdentityError> {
        let Some(files) = &self.files else {
            return Ok(None);
        };
        let mut new = self.clone();
        if let Some([authorities, certificates, key]) = &files.identity {
            let mut read = Self::from_files(&authorities.path, &certificates.path, &key.path)?;
            let files = read.files.take();
            new = read.inheriting(self);
            new.files = files;
        }
        if let Some(crl) = &files.crl {
            new = new.with_crl_file(&crl.path)?;
        }
        Ok((new.files != self.files).then_some(new))
    }
}

impl Remote {
    /// Uses `identity` for new connections and presents it on the open ones. Closes those whose
    /// peers it does not trust.
    ///
    /// # Errors
    /// Fails, and changes nothing, if the new certificate is not valid.
    pub fn set_identity(&self, identity: Identity) -> Result<(), IdentityError> {
        if let Some(endpoint) = &mut *self.core.endpoint.lock() {
            endpoint.set_identity(identity)?;
        }
        self.core.reloads.send_replace(true);
        Ok(())
    }
}

impl Core {
    pub(super) fn identity(&self) -> Option<Identity> {
        Some(self.endpoint.lock().as_ref()?.identity.clone())
    }

    pub(in crate::remote) async fn reload_certificates(self: Arc<Self>) {
        let remote = Remote::of_core(self);
        let mut last_error = None;
        while time::within(CERTIFICATE_POLL_INTERVAL, remote.core.closing())
            .await
            .is_none()
        {
            let Some(identity) = remote
                .core
                .identity()
                .filter(|identity| identity.files.is_some())
            else {
                continue;
            };
            let Ok(reloaded) = task::spawn_blocking(move || identity.reloaded()).await else {
                return;
            };
            let result = reloaded.transpose().map(|identity| {
                remote
                    .set_identity(identity?)
                    .map(|()| tracing::info!("certificates reloaded"))
            });
            let error = result.and_then(Result::err).map(|error| error.to_string());
            if error != last_error
                && let Some(error) = &error
            {
                tracing::warn!(%error, "failed to reload certificates; keeping the previous ones");
            }
            last_error = error;
        }
    }
}

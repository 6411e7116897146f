//! Records the settings of a kind's `home` function in one datacenter, and which other datacenters are known to share them.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use crate::actor::StoreError;
use crate::persistence::data::StoredKind;
use crate::persistence::identity::record::{begin_write, commit, stored_record};
use crate::persistence::records::format::{self, HOME_SETTINGS_PREFIX};
use crate::wire::Arguments;

static FIELDS: Arguments = Arguments::new(&["hash", "is_settled", "others", "undeclared"]);

#[derive(Clone, PartialEq, Eq)]
pub(crate) struct HomeSettings {
    /// The hash of the settings with which a host has last started, or the ID of its function if that declares none.
    pub(crate) hash: u64,
    /// No host has other settings, and no grain that was stored under other settings is stranded.
    pub(crate) is_settled: bool,
    /// The other datacenters that are known to host the kind. The value is set if one has settled on `hash`.
    pub(crate) others: BTreeMap<String, bool>,
    /// The other datacenters whose function declared no settings when they last replied.
    pub(crate) undeclared: BTreeSet<String>,
}

impl HomeSettings {
    /// Returns a record that knows no other datacenter.
    pub(crate) fn new(hash: u64, is_settled: bool) -> Self {
        Self {
            hash,
            is_settled,
            others: BTreeMap::new(),
            undeclared: BTreeSet::new(),
        }
    }

    /// Changes the settings, which ends all that was known about the previous ones.
    pub(crate) fn set_hash(&mut self, hash: u64) {
        if self.hash != hash {
            self.hash = hash;
            self.is_settled = false;
            for agrees in self.others.values_mut() {
                *agrees = false;
            }
        }
    }

    /// An unreadable record counts as missing, so the next start replaces it.
    fn decode(stored: Option<Bytes>) -> Option<Self> {
        let (hash, is_settled, others, undeclared): (_, _, _, Option<_>) =
            format::decode_fields(&stored?, &FIELDS).ok()?;
        Some(Self {
            hash,
            is_settled,
            others,
            undeclared: undeclared.unwrap_or_default(),
        })
    }

    fn encode(&self) -> Result<Bytes, StoreError> {
        let fields = (
            self.hash,
            self.is_settled,
            self.others.clone(),
            Some(self.undeclared.clone()),
        );
        format::encode_record(&fields, Some(&FIELDS))
    }
}

impl StoredKind {
    /// Returns the record's key among those of the kinds. It is part of the stored format.
    fn home_settings_key(&self, datacenter: &str) -> String {
        format!("{HOME_SETTINGS_PREFIX}{datacenter} {}", self.types.name())
    }

    pub(crate) async fn home_settings(
        &self,
        datacenter: &str,
    ) -> Result<Option<HomeSettings>, StoreError> {
        let key = self.home_settings_key(datacenter);
        let stored = stored_record(self.store().await?, &key).await?;
        Ok(HomeSettings::decode(stored))
    }

    /// Replaces the record with the result of `update`, and returns that. A conflict with another node is a transient error.
    pub(crate) async fn update_home_settings(
        &self,
        datacenter: &str,
        update: &(dyn Fn(Option<HomeSettings>) -> HomeSettings + Sync),
    ) -> Result<HomeSettings, StoreError> {
        let current = self.home_settings(datacenter).await?;
        let mut updated = update(current.clone());
        if current.as_ref() == Some(&updated) {
            return Ok(updated);
        }

        let store = self.store().await?;
        let key = self.home_settings_key(datacenter);
        let write = begin_write(store, &key, |stored| {
            updated = update(HomeSettings::decode(stored));
            updated.encode()
        })
        .await?;
        commit(store, vec![write]).await?;
        Ok(updated)
    }
}

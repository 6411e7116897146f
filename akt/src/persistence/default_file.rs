//! The SQLite file of a system that configures no store.
//!
//! Its path is relative, so a program that runs elsewhere starts empty. A first run must need no setting, and looks the
//! same. So creating the file is refused only where something shows that it is the wrong place.

#![cfg_attr(
    not(all(feature = "sqlite", feature = "cluster")),
    allow(dead_code, reason = "only a node with SQLite needs every check")
)]

use std::path::{Path, PathBuf};
use std::{env, fs};

use super::{StoreError, StoreErrorKind};
use crate::system::ActorSystem;

const FOLDER: &str = "akt-data";

/// The type of a container's root file system, which is discarded with the container.
const CONTAINER_LAYER: &str = "overlay";

/// A system extension with the data directory of its node.
pub(crate) struct DataDirectory(pub(crate) PathBuf);

#[derive(Clone)]
pub(super) struct DefaultFile {
    /// Unlike in a URL, its percent signs are literal.
    pub(super) path: String,
    data_dir: Option<PathBuf>,
}

impl DefaultFile {
    pub(super) fn of(system: &ActorSystem) -> Self {
        let escape = |byte: u8| match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' => char::from(byte).to_string(),
            _ => format!("%{byte:02X}"),
        };
        let name: String = system.name().bytes().map(escape).collect();
        Self {
            path: format!("{FOLDER}/{name}.db"),
            data_dir: system.extension::<DataDirectory>().map(|it| it.0.clone()),
        }
    }

    /// Fails if the file is missing, and creating it would be a mistake.
    pub(super) fn check_location(&self) -> Result<(), StoreError> {
        let Ok(current) = env::current_dir() else {
            return Ok(());
        };
        if current.join(&self.path).exists() {
            return Ok(());
        }
        let problem = self.in_parent_of(&current);
        match problem.or_else(|| self.outside_of_volume(&current)) {
            Some(problem) => Err(StoreError::new(StoreErrorKind::Config, problem)),
            None => Ok(()),
        }
    }

    fn in_parent_of(&self, current: &Path) -> Option<String> {
        let path = &self.path;
        let mut parents = current.ancestors().skip(1);
        let parent = parents.find(|parent| parent.join(path).is_file())?;
        Some(format!(
            "the default store `{path}` would start empty here, but exists in {parent:?}; \
             run the program in that directory, or set AKT_STORE"
        ))
    }

    fn outside_of_volume(&self, current: &Path) -> Option<String> {
        let data_dir = self.data_dir.as_ref()?.canonicalize().ok()?;
        let folder = current.join(FOLDER);
        let folder = folder.canonicalize().unwrap_or(folder);
        let mounts = fs::read_to_string("/proc/self/mounts").ok()?;
        is_outside_of_volume(&mounts, &folder, &data_dir).then(|| {
            format!(
                "the default store in {folder:?} would be lost with this container, although \
                 {data_dir:?} is a volume; set AKT_STORE"
            )
        })
    }
}

/// Returns `true` if `folder` is discarded with its container, while `data_dir` was mounted in order to last.
fn is_outside_of_volume(mounts: &str, folder: &Path, data_dir: &Path) -> bool {
    let is_volume = |(_, kind): (String, &str)| ![CONTAINER_LAYER, "tmpfs"].contains(&kind);
    mount_of(mounts, folder).is_some_and(|(point, kind)| point == "/" && kind == CONTAINER_LAYER)
        && mount_of(mounts, data_dir).is_some_and(is_volume)
}

/// Returns the mount point and the type of the file system that has `path`.
fn mount_of<'a>(mounts: &'a str, path: &Path) -> Option<(String, &'a str)> {
    let all = mounts.lines().filter_map(|line| {
        let mut columns = line.split(' ').skip(1);
        Some((columns.next()?.replace("\\040", " "), columns.next()?))
    });
    // Of equal mount points, the last hides the others.
    all.filter(|(point, _)| path.starts_with(point))
        .max_by_key(|(point, _)| point.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_store_on_a_container_layer_beside_a_volume_is_refused() {
        let container = "rootfs / rootfs rw 0 0\n\
                         overlay / overlay rw 0 0\n\
                         tmpfs /tmp tmpfs rw 0 0\n\
                         /dev/sdb /data ext4 rw 0 0\n\
                         /dev/sdc /my\\040work xfs rw 0 0\n";
        let host = "/dev/sda / ext4 rw 0 0\n/dev/sdb /data ext4 rw 0 0\n";
        for (mounts, folder, data_dir, is_refused) in [
            (container, "/app/akt-data", "/data/node", true),
            (container, "/database/akt-data", "/data", true),
            (container, "/data/akt-data", "/data", false),
            (container, "/my work/akt-data", "/data", false),
            (container, "/app/akt-data", "/app/node", false),
            (container, "/app/akt-data", "/tmp/node", false),
            (host, "/app/akt-data", "/data", false),
            ("", "/app/akt-data", "/data", false),
        ] {
            let found = is_outside_of_volume(mounts, Path::new(folder), Path::new(data_dir));
            assert_eq!(found, is_refused, "{folder}, {data_dir}");
        }
    }
}

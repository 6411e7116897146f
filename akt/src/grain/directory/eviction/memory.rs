//! The memory threshold, and the readings from Linux that it is compared with.

use std::cell::LazyCell;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crate::base::{is_simulated, limits, time};

/// How long a reading is reused, in real time. Under virtual time, ticks follow without a pause.
const READING_LIFETIME: Duration = Duration::from_millis(25);

/// The memory use at which a node starts to evict grains. Passed to
/// [`GrainsBuilder::memory_threshold`](crate::grain::GrainsBuilder::memory_threshold).
///
/// Memory is measured only on Linux, and never in a simulation. Elsewhere, no threshold has an
/// effect. The page cache does not count as memory in use.
///
/// At the threshold, the node limits its evictable grains to 90% of their number. Each further 1% of memory
/// lowers that limit by 10%, or by up to 57% if earlier evictions freed too little. The limit rises while
/// memory is steady below 110% of the threshold, and is removed below 95%. Memory is checked every 50 ms
/// while grains are being activated, and otherwise every second. Under nested cgroups, the fullest counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum MemoryThreshold {
    /// A percentage of the memory limit of the process's cgroup (v1 or v2), or of the machine's
    /// memory if there is no limit. All processes in that cgroup count. On the machine or in a parent
    /// cgroup, it is a percentage of the memory that other processes leave. It is
    /// clamped to between 1 and 100, and the default is 80.
    Percent(u8),
    /// The resident memory of this process.
    Bytes(u64),
    /// No grain is evicted because of memory use.
    Off,
}

impl Default for MemoryThreshold {
    fn default() -> Self {
        Self::Percent(limits::GRAIN_MEMORY_PERCENT)
    }
}

/// Compares the memory in use with a threshold.
pub(super) struct Monitor {
    threshold: MemoryThreshold,
    proc: PathBuf,
    cgroups: Vec<Cgroup>,
    pressure: Option<u32>,
    read_at: Instant,
}

impl Monitor {
    /// Returns `None` if there is no threshold, or memory cannot be measured.
    pub(super) fn new(threshold: MemoryThreshold) -> Option<Self> {
        if threshold == MemoryThreshold::Off || is_simulated() {
            return None;
        }
        let monitor = Self::open(threshold, Path::new("/proc"));
        if monitor.is_none() && threshold != MemoryThreshold::default() {
            tracing::warn!(
                "memory threshold ignored because /proc is unavailable; use `max_active`"
            );
        }
        monitor
    }

    fn open(threshold: MemoryThreshold, proc: &Path) -> Option<Self> {
        let mut monitor = Self {
            threshold,
            proc: proc.to_owned(),
            cgroups: Cgroup::of_process(proc).unwrap_or_default(),
            pressure: None,
            read_at: time::cpu_now(),
        };
        monitor.pressure = Some(monitor.read()?);
        Some(monitor)
    }

    /// Returns the memory in use, in percent of the threshold.
    pub(super) fn pressure(&mut self) -> Option<u32> {
        if time::cpu_since(self.read_at) >= READING_LIFETIME {
            self.read_at = time::cpu_now();
            // A read can fail for a while, for example if the process has no file descriptor left.
            self.pressure = self.read().or(self.pressure);
        }
        self.pressure
    }

    fn read(&self) -> Option<u32> {
        match self.threshold {
            MemoryThreshold::Off => None,
            MemoryThreshold::Bytes(threshold) => Some(percent(self.resident()?, threshold)),
            MemoryThreshold::Percent(share) => {
                let share = u64::from(share.clamp(1, 100));
                let pressure = |usage: Usage| percent(usage.used, usage.limit / 100 * share);
                let machine = self.machine()?;
                // Limits are read each time, because a running container can be resized.
                let usage = |cgroup: &Cgroup| cgroup.usage(machine.limit);
                let own = self.cgroups.first().and_then(usage);
                let parents = self.cgroups.iter().skip(1).filter_map(usage);
                let limited = parents.map(|parent| self.without_others(parent)).chain(own);
                let fullest = limited.map(pressure).max();
                Some(fullest.unwrap_or_else(|| pressure(self.without_others(machine))))
            }
        }
    }

    /// Takes the memory of other processes off both the use and the limit. Eviction cannot free it,
    /// so it must not make a small node evict grains for which there is ample memory.
    fn without_others(&self, shared: Usage) -> Usage {
        let others = self
            .resident()
            .map_or(0, |own| shared.used.saturating_sub(own));
        Usage {
            used: shared.used - others,
            limit: shared.limit.saturating_sub(others),
        }
    }

    fn machine(&self) -> Option<Usage> {
        let info = fs::read_to_string(self.proc.join("meminfo")).ok()?;
        let limit = field(&info, "MemTotal:")? * KIB;
        let available = field(&info, "MemAvailable:")? * KIB;
        Some(Usage {
            used: limit.saturating_sub(available),
            limit,
        })
    }

    fn resident(&self) -> Option<u64> {
        let status = fs::read_to_string(self.proc.join("self/status")).ok()?;
        let mapped_files = field(&status, "RssFile:").unwrap_or(0);
        Some(field(&status, "VmRSS:")?.saturating_sub(mapped_files) * KIB)
    }
}

const KIB: u64 = 1024;

/// In bytes.
#[derive(Clone, Copy)]
struct Usage {
    used: u64,
    limit: u64,
}

fn percent(part: u64, whole: u64) -> u32 {
    u32::try_from(part.saturating_mul(100) / whole.max(1)).unwrap_or(u32::MAX)
}

/// Returns the number after the word `name` at the start of a line.
fn field(text: &str, name: &str) -> Option<u64> {
    text.lines().find_map(|line| {
        let mut words = line.split_whitespace();
        words.next().filter(|word| *word == name)?;
        words.next()?.parse().ok()
    })
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Version {
    V1,
    V2,
}

struct Cgroup {
    version: Version,
    directory: PathBuf,
}

impl Cgroup {
    /// Returns the process's memory cgroup and its visible ancestors, whose limits apply too.
    fn of_process(proc: &Path) -> Option<Vec<Self>> {
        let memberships = fs::read_to_string(proc.join("self/cgroup")).ok()?;
        let mounts = fs::read_to_string(proc.join("self/mountinfo")).ok()?;
        // If both versions are mounted, the memory controller is in v1 whenever v1 lists it.
        [Version::V1, Version::V2].into_iter().find_map(|version| {
            let path = memberships.lines().find_map(|line| version.path(line))?;
            let mount = mounts.lines().find_map(|line| version.mount(line))?;
            // A container may see only its own cgroup, at the mount point.
            let below = path.strip_prefix(mount.root).unwrap_or(Path::new(""));
            let cgroups = below.ancestors().map(|ancestor| Self {
                version,
                directory: mount.point.join(ancestor),
            });
            Some(cgroups.collect())
        })
    }

    fn number(&self, file: &str) -> Option<u64> {
        let text = fs::read_to_string(self.directory.join(file)).ok()?;
        text.trim().parse().ok()
    }

    /// Returns `None` unless the cgroup has a limit below the memory of the `machine`.
    fn usage(&self, machine: u64) -> Option<Usage> {
        let (limits, usage, reclaimable): (&[&str], _, &[&str]) = match self.version {
            Version::V1 => (
                &["memory.limit_in_bytes"],
                "memory.usage_in_bytes",
                &["total_active_file", "total_inactive_file"],
            ),
            // A process is throttled at `memory.high`, and killed at `memory.max`.
            Version::V2 => (
                &["memory.high", "memory.max"],
                "memory.current",
                &["active_file", "inactive_file", "slab_reclaimable"],
            ),
        };
        let stat = LazyCell::new(|| {
            fs::read_to_string(self.directory.join("memory.stat")).unwrap_or_default()
        });
        // Only v1 shows the limit of an ancestor that is outside the container's mount.
        let inherited = match self.version {
            Version::V1 => field(&stat, "hierarchical_memory_limit"),
            Version::V2 => None,
        };
        let own = limits.iter().filter_map(|file| self.number(file));
        let limit = own
            .chain(inherited)
            .min()
            .filter(|limit| *limit < machine)?;
        let cache = reclaimable.iter().filter_map(|name| field(&stat, name));
        Some(Usage {
            used: self.number(usage)?.saturating_sub(cache.sum()),
            limit,
        })
    }
}

/// Where a cgroup hierarchy is mounted.
struct Mount<'a> {
    /// The cgroup that appears at `point`.
    root: &'a Path,
    point: &'a Path,
}

impl Version {
    /// Parses a line of `/proc/self/cgroup`, such as `4:memory:/a/b` or `0::/a/b`.
    fn path(self, line: &str) -> Option<&Path> {
        let (_, rest) = line.split_once(':')?;
        let (controllers, path) = rest.split_once(':')?;
        let is_match = match self {
            Self::V1 => lists_memory(controllers),
            Self::V2 => controllers.is_empty(),
        };
        is_match.then(|| Path::new(path))
    }

    /// Parses a line of `/proc/self/mountinfo`, whose format `proc_pid_mountinfo(5)` describes.
    fn mount(self, line: &str) -> Option<Mount<'_>> {
        let (mount, filesystem) = line.split_once(" - ")?;
        let mut filesystem = filesystem.split(' ');
        let is_match = match (self, filesystem.next()?) {
            (Self::V1, "cgroup") => filesystem.nth(1).is_some_and(lists_memory),
            (Self::V2, "cgroup2") => true,
            _ => false,
        };
        let mut paths = mount.split(' ').skip(3).map(Path::new);
        let root = paths.next()?;
        let point = paths.next()?;
        is_match.then_some(Mount { root, point })
    }
}

fn lists_memory(controllers: &str) -> bool {
    controllers.split(',').any(|name| name == "memory")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tempfile::TempDir;

    use super::{MemoryThreshold, Monitor};

    const HALF: MemoryThreshold = MemoryThreshold::Percent(50);

    /// Fake `/proc` and cgroup file systems, of a machine that uses a quarter of its memory.
    struct Files(TempDir);

    impl Files {
        fn new() -> Self {
            let files = Self(TempDir::new().unwrap());
            let info = "MemTotal: 4000 kB\nMemFree: 10 kB\nMemAvailable: 3000 kB\n";
            files.write("meminfo", info);
            files
        }

        fn write(&self, path: &str, text: &str) {
            let path = self.0.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            let root = self.0.path().to_str().unwrap();
            fs::write(path, text.replace('@', root)).unwrap();
        }

        fn pressure(&self, threshold: MemoryThreshold) -> Option<u32> {
            Monitor::open(threshold, self.0.path())?.pressure()
        }
    }

    #[test]
    fn machine_memory_applies_without_a_cgroup() {
        let files = Files::new();
        assert_eq!(files.pressure(HALF), Some(50));
        assert_eq!(files.pressure(MemoryThreshold::Percent(200)), Some(25));
        files.write("meminfo", "");
        assert_eq!(files.pressure(HALF), None);
    }

    #[test]
    fn bytes_are_compared_with_resident_memory() {
        let files = Files::new();
        files.write("self/status", "VmRSS:\t 500 kB\nRssFile:\t 200 kB\n");
        assert_eq!(files.pressure(MemoryThreshold::Bytes(204_800)), Some(150));
        assert!(files.pressure(MemoryThreshold::Bytes(0)) > Some(1000));
    }

    #[test]
    fn fullest_v2_cgroup_applies_without_its_cache() {
        let files = Files::new();
        files.write("self/cgroup", "0::/pod/app\n");
        let mount = "30 2 0:26 / @/v2 rw shared:4 - cgroup2 cgroup2 rw\n";
        files.write("self/mountinfo", mount);
        files.write("v2/pod/app/memory.max", "max\n");
        files.write("v2/pod/app/memory.current", "9000\n");
        let stat = "file 7500\ninactive_file 4000\nactive_file 2500\nslab_reclaimable 500\n";
        files.write("v2/pod/app/memory.stat", stat);
        assert_eq!(files.pressure(HALF), Some(50), "no limit");
        files.write("v2/pod/app/memory.max", "10000\n");
        assert_eq!(files.pressure(HALF), Some(40));
        files.write("v2/pod/app/memory.high", "5000\n");
        assert_eq!(files.pressure(HALF), Some(80));
        files.write("v2/pod/memory.max", "20000\n");
        files.write("v2/pod/memory.current", "12000\n");
        assert_eq!(files.pressure(HALF), Some(120));
    }

    #[test]
    fn v1_cgroup_is_found_at_a_containers_mount_point() {
        let files = Files::new();
        files.write("self/cgroup", "5:cpu:/x\n4:memory:/docker/1\n0::/\n");
        let mounts = "29 2 0:25 / @/v2 rw - cgroup2 cgroup2 rw\n\
                      30 2 0:26 /x @/cpu rw - cgroup cgroup rw,cpu\n\
                      31 2 0:27 /docker/1 @/v1 rw - cgroup cgroup rw,memory\n";
        files.write("self/mountinfo", mounts);
        files.write("v1/memory.limit_in_bytes", "9223372036854771712\n");
        files.write("v1/memory.usage_in_bytes", "9000\n");
        let stat = "inactive_file 1\ntotal_inactive_file 2000\ntotal_active_file 1000\n";
        files.write("v1/memory.stat", stat);
        assert_eq!(files.pressure(HALF), Some(50), "no limit");
        files.write(
            "v1/memory.stat",
            &format!("{stat}hierarchical_memory_limit 12000\n"),
        );
        assert_eq!(files.pressure(HALF), Some(100), "a parent's limit");
        files.write("v1/memory.limit_in_bytes", "10000\n");
        assert_eq!(files.pressure(HALF), Some(120));
    }

    #[test]
    fn other_programs_only_reduce_the_available_memory() {
        let files = Files::new();
        files.write("meminfo", "MemTotal: 4000 kB\nMemAvailable: 380 kB\n");
        files.write("self/status", "VmRSS: 20 kB\n");
        assert_eq!(files.pressure(HALF), Some(10));
        files.write("meminfo", "MemTotal: 4000 kB\nMemAvailable: 200 kB\n");
        files.write("self/status", "VmRSS: 200 kB\n");
        assert_eq!(files.pressure(HALF), Some(100));

        files.write("self/cgroup", "0::/pods/app\n");
        files.write(
            "self/mountinfo",
            "30 2 0:26 / @/v2 rw - cgroup2 cgroup2 rw\n",
        );
        files.write("v2/pods/memory.max", "1024000\n");
        files.write("v2/pods/memory.current", "931840\n");
        files.write("self/status", "VmRSS: 10 kB\n");
        assert_eq!(files.pressure(HALF), Some(20), "in a parent cgroup");
    }
}

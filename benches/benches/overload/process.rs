//! The CPU affinity, limits and resource use of a Linux process.

use std::fs::read_to_string;
use std::process::{Command, id};

/// The unit of the times in `/proc`.
const TICKS_PER_SECOND: f64 = 100.0;

fn status(pid: u32, field: &str) -> String {
    let status = read_to_string(format!("/proc/{pid}/status")).unwrap();
    let value = status.lines().find_map(|line| line.strip_prefix(field));
    value.unwrap().trim().to_owned()
}

fn run(program: &str, arguments: &[&str]) {
    let output = Command::new(program).args(arguments).output();
    let output = output.expect("util-linux is installed");
    assert!(output.status.success(), "{program} failed: {output:?}");
}

/// Pins this process to one of its cores, and returns the others as a list for `taskset`.
pub fn pin_to_one_core() -> String {
    let mut cores = Vec::new();
    for range in status(id(), "Cpus_allowed_list:").split(',') {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        let range = first.parse::<u32>().unwrap()..=last.parse::<u32>().unwrap();
        cores.extend(range.map(|core| core.to_string()));
    }
    let own = cores.pop().unwrap();
    assert!(!cores.is_empty(), "this benchmark needs two cores");
    run("taskset", &["-acp", &own, &id().to_string()]);
    cores.join(",")
}

pub fn set_file_limit(files: usize) {
    run(
        "prlimit",
        &["--pid", &id().to_string(), &format!("--nofile={files}:")],
    );
}

/// Returns the user and system time of all threads.
pub fn cpu_seconds(pid: u32) -> f64 {
    let stat = read_to_string(format!("/proc/{pid}/stat")).unwrap();
    let after_name = stat.rsplit(')').next().unwrap();
    let times = after_name.split_whitespace().skip(11).take(2);
    let ticks: f64 = times.map(|ticks| ticks.parse::<f64>().unwrap()).sum();
    ticks / TICKS_PER_SECOND
}

/// Returns the highest resident memory since the process started.
pub fn peak_megabytes(pid: u32) -> u64 {
    let peak = status(pid, "VmHWM:");
    peak.trim_end_matches(" kB").parse::<u64>().unwrap() / 1024
}

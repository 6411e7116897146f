//! Runs each measurement in a child process, which provides fresh memory and isolates crashes and
//! hangs.

use std::io::Read;
use std::process::{Child, Command, Stdio};
use std::thread::JoinHandle;
use std::time::Duration;

use serde::de::DeserializeOwned;

use super::noise::{Busy, DISTURBED};
use crate::now;

/// The maximum number of retries for a noisy run.
const REPEATS: usize = 2;

/// Calls `once`, retrying noisy runs within the `patience` budget. `once` returns its result and
/// the CPU share of other processes. Returns the least noisy result and whether it was still too
/// noisy.
///
/// # Errors
/// Fails if the first run fails.
pub fn calm<T>(
    patience: &mut Duration,
    mut once: impl FnMut() -> Result<(T, f64), String>,
) -> Result<(T, bool), String> {
    let (mut best, mut least) = once()?;
    for _ in 0..REPEATS {
        if least <= DISTURBED || patience.is_zero() {
            break;
        }
        let start = now();
        // If a retry fails, keep the earlier result.
        let Ok((run, others)) = once() else { break };
        *patience = patience.saturating_sub(start.elapsed());
        if others < least {
            best = run;
            least = others;
        }
    }
    Ok((best, least > DISTURBED))
}

/// Runs a process. Returns its last output line parsed as JSON, and the CPU share of other
/// processes during the run.
///
/// # Errors
/// Fails if the process fails, prints no result, or exceeds `limit`.
pub fn measured<T: DeserializeOwned>(
    command: &mut Command,
    limit: Duration,
) -> Result<(T, f64), String> {
    let busy = Busy::now();
    let start = now();
    let mut child = command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(|error| error.to_string())?;
    let output = (read(child.stdout.take())?, read(child.stderr.take())?);
    let ended = wait(&mut child, limit);
    let passed = start.elapsed();
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let others = busy
        .zip(Busy::now())
        .map(|(before, after)| before.others(after, passed, cores));
    let text = |reader: JoinHandle<String>| reader.join().unwrap_or_default();
    let printed = text(output.0);
    let complaint = text(output.1);
    if !ended? {
        let mut lines = complaint.lines().filter(|line| !line.trim().is_empty());
        // The panic message is on the second line.
        let reason: Vec<&str> = lines.by_ref().take(2).collect();
        return Err(format!("failed: {}", reason.join(" ")));
    }
    let last = printed.lines().last().unwrap_or_default();
    let figures = serde_json::from_str(last).map_err(|error| format!("no figures: {error}"))?;
    Ok((figures, others.unwrap_or(0.0)))
}

/// Waits for a process and returns whether it succeeded. Kills it after `limit`.
fn wait(child: &mut Child, limit: Duration) -> Result<bool, String> {
    let start = now();
    loop {
        match child.try_wait() {
            Ok(Some(status)) => return Ok(status.success()),
            Ok(None) if start.elapsed() < limit => {
                std::thread::sleep(Duration::from_millis(2));
            }
            Ok(None) => {
                let ended = child.kill().and_then(|()| child.wait());
                let limit = limit.as_secs();
                return Err(match ended {
                    Ok(_) => format!("given up after {limit} s"),
                    Err(error) => format!("cannot be ended: {error}"),
                });
            }
            Err(error) => return Err(error.to_string()),
        }
    }
}

/// Drains a pipe on a thread so that the child never blocks on it.
fn read(from: Option<impl Read + Send + 'static>) -> Result<JoinHandle<String>, String> {
    let read = move || {
        let mut bytes = Vec::new();
        if let Some(mut from) = from {
            let _ = from.read_to_end(&mut bytes);
        }
        String::from_utf8_lossy(&bytes).into_owned()
    };
    let thread = std::thread::Builder::new().spawn(read);
    thread.map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::calm;

    /// Returns the outcome and the number of attempts for the given noise levels.
    fn after(patience: Duration, shares: &[f64]) -> (usize, bool, usize) {
        let mut patience = patience;
        let mut runs = 0;
        let result = calm(&mut patience, || {
            runs += 1;
            Ok((runs, shares[runs - 1]))
        });
        let (best, disturbed) = result.unwrap();
        (best, disturbed, runs)
    }

    #[test]
    fn disturbed_runs_are_repeated_and_the_calmest_counts() {
        let minute = Duration::from_secs(60);
        assert_eq!(after(minute, &[0.0]), (1, false, 1));
        assert_eq!(after(minute, &[0.5, 0.01]), (2, false, 2));
        assert_eq!(after(minute, &[0.5, 0.2, 0.3]), (2, true, 3));
        assert_eq!(after(Duration::ZERO, &[0.5]), (1, true, 1));
    }

    #[test]
    fn failure_stops_repetition() {
        let mut patience = Duration::ZERO;
        let failed = calm(&mut patience, || Err::<((), f64), _>("why".to_owned()));
        assert_eq!(failed, Err("why".to_owned()));
    }
}

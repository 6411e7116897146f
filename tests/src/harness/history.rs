//! The calls that nodes have reported.

use std::collections::BTreeMap;
use std::time::Duration;

/// An acknowledged increment of a counter.
#[derive(Debug, Clone, Copy)]
pub struct Ack {
    pub node: usize,
    pub key: u64,
    /// The counter's value after the increment.
    pub value: u64,
    pub latency: Duration,
}

/// Everything that the nodes have printed.
#[derive(Debug, Default)]
pub struct History {
    /// From lines of the form `ack KEY VALUE MICROSECONDS`.
    pub acks: Vec<Ack>,
    /// All other lines, each with its node. A failed call is `fail REASON`.
    pub lines: Vec<(usize, String)>,
}

impl History {
    pub(super) fn record(&mut self, node: usize, line: String) {
        let Some(fields) = line.strip_prefix("ack ") else {
            return self.lines.push((node, line));
        };
        let fields: Vec<u64> = fields
            .split(' ')
            .map(|field| field.parse().unwrap())
            .collect();
        let latency = Duration::from_micros(fields[2]);
        self.acks.push(Ack {
            node,
            key: fields[0],
            value: fields[1],
            latency,
        });
    }

    /// Counts the lines of `node` that contain `text`.
    pub fn count(&self, node: usize, text: &str) -> usize {
        self.lines
            .iter()
            .filter(|(from, line)| *from == node && line.contains(text))
            .count()
    }

    /// Asserts that no call failed and that each counter's values are consecutive. A lost write
    /// shows as a value that was acknowledged twice.
    pub fn assert_nothing_lost(&self) {
        let failed: Vec<_> = self
            .lines
            .iter()
            .filter(|(_, line)| line.starts_with("fail "))
            .collect();
        assert!(
            failed.is_empty(),
            "{} calls failed, the first: {:?}",
            failed.len(),
            failed[0]
        );
        assert!(!self.acks.is_empty());
        let mut counters: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
        for ack in &self.acks {
            counters.entry(ack.key).or_default().push(ack.value);
        }
        for (key, mut values) in counters {
            values.sort_unstable();
            let broken = values.windows(2).find(|pair| pair[1] != pair[0] + 1);
            assert_eq!(broken, None, "counter {key} lost or repeated a write");
        }
    }

    /// Returns a percentile of the latencies of the selected calls.
    pub fn latency(&self, percent: usize, select: impl Fn(&Ack) -> bool) -> Duration {
        let mut all: Vec<_> = self
            .acks
            .iter()
            .filter(|ack| select(ack))
            .map(|ack| ack.latency)
            .collect();
        all.sort_unstable();
        all[(all.len() - 1) * percent / 100]
    }
}

//! Formats the result as tables.

use std::collections::BTreeMap;
use std::io::{self, Write};

use comfy_table::{CellAlignment, ContentArrangement, LineStyle, Table, TableStyle};
use indicatif::HumanCount;
use serde::{Deserialize, Serialize};

use crate::code::{Code, Tail};
use crate::names::Names;
use crate::tally::{CarrierTally, Totals};

/// How many airports and aircraft are listed.
const TOP: usize = 10;
/// The placeholder for a missing value.
const NOTHING: &str = "–";
/// The maximum width of a table, in characters. Longer names are wrapped.
const WIDTH: u16 = 100;
/// A rule below the headings, and no other lines.
const STYLE: TableStyle = TableStyle::new().header_separator(LineStyle::none().fill('─'));

/// Timing and message statistics of a replay.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct RunStats {
    /// The nodes in the order they are shown.
    pub(crate) nodes: Vec<NodeStats>,
    /// Local and remote messages to grains.
    pub(crate) messages: u64,
    /// Messages sent between nodes.
    pub(crate) remote_messages: u64,
    /// How long the replay took.
    pub(crate) seconds: f64,
}

/// The grain counts of one node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NodeStats {
    /// The node name.
    pub(crate) name: String,
    /// The number of aircraft grains.
    pub(crate) aircraft: u64,
    /// The number of airport grains.
    pub(crate) airports: u64,
    /// The number of carrier grains.
    pub(crate) carriers: u64,
}

impl NodeStats {
    /// Returns the total number of grains.
    pub(crate) fn grains(&self) -> u64 {
        self.aircraft + self.airports + self.carriers
    }
}

impl RunStats {
    /// Returns `count` per second, or 0 if the duration is zero.
    fn per_second(&self, count: u64) -> f64 {
        if self.seconds > 0.0 {
            count as f64 / self.seconds
        } else {
            0.0
        }
    }
}

/// Writes the full report.
pub(crate) fn write(
    out: &mut dyn Write,
    totals: &Totals,
    names: &Names,
    stats: &RunStats,
) -> io::Result<()> {
    write_summary(out, totals, stats)?;
    writeln!(out)?;
    for table in [
        carriers(totals, names),
        airports(totals, names),
        aircraft(totals, names),
        nodes(&stats.nodes),
    ] {
        writeln!(out, "{}\n", table.trim_fmt())?;
    }
    write_messages(out, stats)?;
    out.flush()
}

fn write_summary(out: &mut dyn Write, totals: &Totals, stats: &RunStats) -> io::Result<()> {
    let flights = totals.flights();
    writeln!(
        out,
        "{} flights, {} of them cancelled, over {} miles",
        grouped(flights),
        grouped(totals.cancelled()),
        grouped(totals.distance_miles()),
    )?;
    writeln!(
        out,
        "replayed in {:.2} s on {}: {} flights/s",
        stats.seconds,
        counted(stats.nodes.len() as u64, "node"),
        rate(stats.per_second(flights)),
    )
}

/// Returns an empty table with the columns `words`, aligned left, and then `numbers`, aligned right.
fn table(words: &[&str], numbers: &[&str]) -> Table {
    let mut table = Table::new();
    table
        .load_style(STYLE)
        .set_content_arrangement(ContentArrangement::Dynamic)
        .set_width(WIDTH)
        .set_header(words.iter().chain(numbers));
    for column in table.column_iter_mut() {
        let gap = if column.index == 0 { 0 } else { 2 };
        column.set_padding((gap, 0));
        if column.index >= words.len() {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    table
}

fn carriers(totals: &Totals, names: &Names) -> Table {
    let mut table = table(
        &["carrier", "name"],
        &["flights", "cancelled", "share", "mean delay", "p95 delay"],
    );
    let row = |code: String, name: String, tally: &CarrierTally| {
        [
            code,
            name,
            grouped(tally.flights),
            grouped(tally.cancelled),
            percent(tally.cancelled, tally.flights),
            tally
                .mean_delay()
                .map_or(NOTHING.to_owned(), |minutes| format!("{minutes:.1} min")),
            tally
                .p95_delay()
                .map_or(NOTHING.to_owned(), |minutes| format!("{minutes} min")),
        ]
    };
    for (code, tally) in ranked(&totals.carriers, |tally| tally.flights) {
        table.add_row(row(code.to_string(), name_of(&names.carriers, code), tally));
    }
    table.add_row(row("all".to_owned(), String::new(), &totals.all_carriers()));
    table
}

fn airports(totals: &Totals, names: &Names) -> Table {
    let mut table = table(
        &["airport", "busiest"],
        &["departures", "arrivals", "total"],
    );
    for (code, tally) in ranked(&totals.airports, |tally| tally.movements())
        .into_iter()
        .take(TOP)
    {
        table.add_row([
            code.to_string(),
            name_of(&names.airports, code),
            grouped(tally.departures),
            grouped(tally.arrivals),
            grouped(tally.movements()),
        ]);
    }
    table
}

fn aircraft(totals: &Totals, names: &Names) -> Table {
    let mut table = table(&["aircraft", "longest distance"], &["flights", "miles"]);
    let known = ranked(&totals.aircraft, |tally| tally.distance_miles)
        .into_iter()
        // The placeholder combines many aircraft and would otherwise rank first.
        .filter(|(tail, _)| *tail != Tail::UNKNOWN);
    for (code, tally) in known.take(TOP) {
        table.add_row([
            code.to_string(),
            name_of(&names.aircraft, code),
            grouped(tally.flights),
            grouped(tally.distance_miles),
        ]);
    }
    table
}

fn nodes(nodes: &[NodeStats]) -> Table {
    let mut table = table(&["node"], &["aircraft", "airports", "carriers", "grains"]);
    let row = |node: &NodeStats| {
        let [aircraft, airports, carriers, grains] =
            [node.aircraft, node.airports, node.carriers, node.grains()].map(grouped);
        [node.name.clone(), aircraft, airports, carriers, grains]
    };
    let mut all = NodeStats {
        name: "all".to_owned(),
        ..NodeStats::default()
    };
    for node in nodes {
        all.aircraft += node.aircraft;
        all.airports += node.airports;
        all.carriers += node.carriers;
        table.add_row(row(node));
    }
    table.add_row(row(&all));
    table
}

fn write_messages(out: &mut dyn Write, stats: &RunStats) -> io::Result<()> {
    writeln!(
        out,
        "{} in {:.2} s: {} messages/s, {} of them to another node",
        counted(stats.messages, "message"),
        stats.seconds,
        rate(stats.per_second(stats.messages)),
        percent(stats.remote_messages, stats.messages),
    )
}

/// Sorts the entries by descending rank, then by code.
fn ranked<const N: usize, T>(
    map: &BTreeMap<Code<N>, T>,
    rank: impl Fn(&T) -> u64,
) -> Vec<(Code<N>, &T)> {
    let mut entries: Vec<_> = map.iter().map(|(code, tally)| (*code, tally)).collect();
    entries.sort_by_key(|(_, tally)| std::cmp::Reverse(rank(tally)));
    entries
}

fn name_of<const N: usize>(names: &BTreeMap<Code<N>, String>, code: Code<N>) -> String {
    names.get(&code).map_or(NOTHING, String::as_str).to_owned()
}

fn grouped(number: u64) -> String {
    HumanCount(number).to_string()
}

fn percent(part: u64, whole: u64) -> String {
    format!(
        "{:.1} %",
        if whole > 0 {
            part as f64 * 100.0 / whole as f64
        } else {
            0.0
        }
    )
}

fn rate(per_second: f64) -> String {
    // Rates are far below 2^64, and the cast saturates.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "rounded, and never negative"
    )]
    grouped(per_second.round() as u64)
}

fn counted(count: u64, what: &str) -> String {
    format!(
        "{} {what}{}",
        grouped(count),
        if count == 1 { "" } else { "s" }
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::{self, Flights};
    use crate::reference;

    fn report(totals: &Totals, stats: &RunStats) -> String {
        let mut out = Vec::new();
        write(&mut out, totals, &Names::load().unwrap(), stats).unwrap();
        String::from_utf8(out).unwrap()
    }

    fn node(name: &str, aircraft: u64) -> NodeStats {
        NodeStats {
            name: name.to_owned(),
            aircraft,
            airports: 50,
            carriers: 8,
        }
    }

    #[test]
    fn the_year_is_shown_in_full() {
        let stats = RunStats {
            nodes: vec![node("node 1", 2000), node("node 2", 2044)],
            messages: 1_010_328,
            remote_messages: 505_164,
            seconds: 2.0,
        };
        let shown = report(&reference::tests::YEAR, &stats);
        let lines: Vec<Vec<&str>> = shown
            .lines()
            .map(|line| line.split_whitespace().collect())
            .collect();
        for line in [
            "336,776 flights, 8,255 of them cancelled, over 350,217,607 miles",
            "replayed in 2.00 s on 2 nodes: 168,388 flights/s",
            "UA United Air Lines Inc. 58,665 686 1.2 % 12.1 min 75 min",
            "all 336,776 8,255 2.5 % 12.6 min 88 min",
            "EWR Newark Liberty Intl 120,835 0 120,835",
            "LGA La Guardia 104,662 1 104,663",
            "N328AA BOEING 767-223 393 939,101",
            "node 2 2,044 50 8 2,102",
            "all 4,044 100 16 4,160",
            "1,010,328 messages in 2.00 s: 505,164 messages/s, 50.0 % of them to another node",
        ] {
            let words: Vec<&str> = line.split_whitespace().collect();
            assert!(lines.contains(&words), "{line}\nis not in\n{shown}");
        }
        assert!(
            shown.lines().all(|line| line.chars().count() <= 100),
            "{shown}"
        );
        assert!(!shown.contains("NA ") && !shown.contains('\u{1b}'));
        let nodes = "\n\
            node    aircraft  airports  carriers  grains\n\
            ────────────────────────────────────────────\n\
            node 1     2,000        50         8   2,058\n";
        assert!(shown.contains(nodes), "{shown}");
        let place = |text: &str| shown.find(text).unwrap();
        assert!(place("UA  ") < place("B6  ") && place("EWR ") < place("JFK "));
    }

    #[test]
    fn report_handles_one_flight_and_zero_duration() {
        let flights = Flights::open(&data::path(None), Some(1)).unwrap();
        let shown = report(
            &reference::recompute(flights).unwrap(),
            &RunStats {
                nodes: vec![node("node 1", 1)],
                ..RunStats::default()
            },
        );
        assert!(shown.contains("on 1 node: 0 flights/s"), "{shown}");
        assert!(
            shown.contains("0 messages in 0.00 s: 0 messages/s, 0.0 % of them"),
            "{shown}"
        );
        assert!(!shown.contains("NaN") && !shown.contains("inf"), "{shown}");
    }
}

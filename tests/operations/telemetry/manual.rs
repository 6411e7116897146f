//! The manual and the alert rules match the metrics that exist.

use std::{env, fs};

use akt::telemetry::catalog;

const MANUAL: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/metrics.md");
pub const RULES: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../deploy/prometheus/alerts.yml"
);

#[test]
fn manual_lists_the_catalog() {
    const HEAD: &str = "| Metric | Type | Meaning |\n|---|---|---|\n";
    let rows = catalog().map(|metric| {
        let labels = format!("{{{}}}", metric.labels.join(",")).replace("{}", "");
        let name = metric.name;
        let kind = metric.kind.as_str();
        let help = metric.help;
        format!("| `{name}{labels}` | {kind} | {help} |")
    });
    let expected = rows.collect::<Vec<_>>().join("\n");
    let manual = fs::read_to_string(MANUAL).unwrap();
    let (before, rest) = manual.split_once(HEAD).unwrap();
    let (table, after) = rest.split_once("\n\n").unwrap();
    if env::var_os("BLESS").is_some() {
        fs::write(MANUAL, format!("{before}{HEAD}{expected}\n\n{after}")).unwrap();
    } else {
        assert_eq!(table, expected, "run this test with BLESS=1");
    }
}

#[test]
fn alert_rules_are_documented_and_use_existing_metrics() {
    let [manual, rules] = [MANUAL, RULES].map(|path| fs::read_to_string(path).unwrap());
    let words = || rules.split(|c: char| !c.is_alphanumeric() && c != '_');
    let metrics: Vec<_> = words().filter(|word| word.starts_with("akt_")).collect();
    assert!(!metrics.is_empty());
    for word in metrics {
        let name = word.strip_suffix("_bucket").unwrap_or(word);
        assert!(catalog().any(|metric| metric.name == name), "{word}");
    }
    for alert in words().filter(|word| word.starts_with("Akt")) {
        assert!(manual.contains(&format!("| `{alert}` |")), "{alert}");
    }
}

//! Selects workloads and frameworks by substring.

/// Returns the names that match a filter, or all names if none does. An exact name matches only
/// itself.
#[must_use]
pub fn chosen<'a>(names: &[&'a str], filters: &[String]) -> Vec<&'a str> {
    let meant = |name: &str| {
        filters.iter().any(|filter| {
            let exact = names.contains(&filter.as_str());
            name == filter || (!exact && name.contains(filter.as_str()))
        })
    };
    let found: Vec<&str> = names.iter().copied().filter(|name| meant(name)).collect();
    if found.is_empty() {
        names.to_vec()
    } else {
        found
    }
}

/// Returns the filters that match no name.
#[must_use]
pub fn unknown<'a>(names: &[&str], filters: &'a [String]) -> Vec<&'a str> {
    let known = |filter: &&str| !names.iter().any(|name| name.contains(filter));
    filters.iter().map(String::as_str).filter(known).collect()
}

#[cfg(test)]
mod tests {
    use super::{chosen, unknown};

    const NAMES: [&str; 4] = ["ask", "ask-64", "ring-1", "ring-100"];

    fn filters(filters: &[&str]) -> Vec<String> {
        filters.iter().map(|&filter| filter.to_owned()).collect()
    }

    #[test]
    fn substring_selects_workloads() {
        assert_eq!(chosen(&NAMES, &filters(&["ring"])), ["ring-1", "ring-100"]);
        assert_eq!(
            chosen(&NAMES, &filters(&["64", "00"])),
            ["ask-64", "ring-100"]
        );
    }

    #[test]
    fn full_name_matches_exactly() {
        assert_eq!(chosen(&NAMES, &filters(&["ring-1"])), ["ring-1"]);
        assert_eq!(chosen(&NAMES, &filters(&["ask"])), ["ask"]);
    }

    #[test]
    fn unrelated_filters_select_everything() {
        assert_eq!(chosen(&NAMES, &filters(&["kameo"])), NAMES);
        assert_eq!(chosen(&NAMES, &[]), NAMES);
        assert_eq!(unknown(&NAMES, &filters(&["kameo", "ring"])), ["kameo"]);
    }
}

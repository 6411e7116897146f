//! Spelling suggestions.

/// Returns the known name closest to `written`, if the difference is likely to be a typo.
pub(crate) fn nearest<'a>(written: &str, known: &[&'a str]) -> Option<&'a str> {
    let limit = (written.chars().count() / 3).max(1);
    known
        .iter()
        .filter(|name| **name != written)
        .map(|name| (distance(written, name), *name))
        .filter(|(distance, _)| *distance <= limit)
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, name)| name)
}

/// Returns the edit distance without regard to case. Swapping two adjacent characters is one edit.
fn distance(left: &str, right: &str) -> usize {
    strsim::osa_distance(&left.to_lowercase(), &right.to_lowercase())
}

#[cfg(test)]
mod tests {
    use super::nearest;

    #[test]
    fn swapped_letters_are_one_edit() {
        assert_eq!(nearest("nmae", &["name", "mailbox"]), Some("name"));
    }

    #[test]
    fn distant_names_are_not_suggested() {
        assert_eq!(nearest("mailbx", &["name", "mailbox"]), Some("mailbox"));
        assert_eq!(nearest("colour", &["name", "mailbox"]), None);
        assert_eq!(nearest("on", &["on"]), None);
    }

    #[test]
    fn a_name_in_another_case_is_the_nearest() {
        assert_eq!(nearest("In", &["id", "in"]), Some("in"));
    }
}

//! Sorts a table before it is packed.

/// Stably sorts the rows of unquoted, comma-separated `csv` by the columns `by`.
///
/// # Errors
///
/// Fails if the table is empty or lacks one of the columns.
pub fn sorted(csv: &[u8], by: &[String]) -> Result<Vec<u8>, String> {
    let mut lines = csv.split_inclusive(|byte| *byte == b'\n');
    let header = lines.next().ok_or("the table is empty")?;
    let names: Vec<&[u8]> = fields(header).collect();
    let places = by
        .iter()
        .map(|name| {
            names
                .iter()
                .position(|column| *column == name.as_bytes())
                .ok_or(format!("unknown column {name}"))
        })
        .collect::<Result<Vec<usize>, String>>()?;
    let mut rows: Vec<&[u8]> = lines.collect();
    rows.sort_by_cached_key(|row| {
        places
            .iter()
            .map(|place| key(fields(row).nth(*place)))
            .collect::<Vec<_>>()
    });
    Ok([header]
        .into_iter()
        .chain(rows)
        .collect::<Vec<_>>()
        .concat())
}

fn fields(line: &[u8]) -> impl Iterator<Item = &[u8]> {
    line.trim_ascii_end().split(|byte| *byte == b',')
}

/// Integers sort numerically and before all other values.
fn key(field: Option<&[u8]>) -> (u64, Vec<u8>) {
    let field = field.unwrap_or_default();
    match str::from_utf8(field)
        .ok()
        .and_then(|text| text.parse().ok())
    {
        Some(number) => (number, Vec::new()),
        None => (u64::MAX, field.to_vec()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_sort_by_text_then_by_number_and_stay_in_order() {
        let csv = b"hour,minute,id\nb,1,1\na,10,2\na,9,3\na,9,4\n";
        let by = ["hour".to_owned(), "minute".to_owned()];
        assert_eq!(
            sorted(csv, &by).unwrap(),
            b"hour,minute,id\na,9,3\na,9,4\na,10,2\nb,1,1\n"
        );
        assert_eq!(sorted(csv, &[]).unwrap(), csv);
    }

    #[test]
    fn unknown_columns_are_named() {
        assert_eq!(
            sorted(b"a\n1\n", &["b".to_owned()]).unwrap_err(),
            "unknown column b"
        );
        assert_eq!(sorted(b"", &[]).unwrap_err(), "the table is empty");
    }
}

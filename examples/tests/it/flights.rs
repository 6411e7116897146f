//! Tests the output and errors of `flights` in a single process.

#[cfg(test)]
mod cli {
    use std::fs;
    use std::path::{Path, PathBuf};
    use std::process::{Command, Output};

    const DATA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/data/flights.csv.zst");

    fn flights(args: &[&str]) -> Output {
        Command::new(env!("CARGO_BIN_EXE_flights"))
            .args(args)
            .output()
            .unwrap()
    }

    /// Returns a temporary path; `name` must be unique to the test.
    fn scratch(name: &str) -> PathBuf {
        Path::new(env!("CARGO_TARGET_TMPDIR")).join(name)
    }

    /// Asserts that the run fails without printing a result, and returns its stderr.
    fn failure(args: &[&str]) -> String {
        let output = flights(args);
        assert!(!output.status.success(), "{args:?} should fail");
        assert!(
            output.stdout.is_empty(),
            "{}",
            String::from_utf8_lossy(&output.stdout)
        );
        String::from_utf8(output.stderr).unwrap()
    }

    #[test]
    fn a_verified_run_prints_the_tables_and_no_bar() {
        let output = flights(&["--nodes", "1", "--rows", "1000", "--verify"]);
        assert!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        let shown = String::from_utf8(output.stdout).unwrap();
        assert!(shown.starts_with("1,000 flights, "), "{shown}");
        assert!(
            shown.ends_with("verified: the result matches the single-threaded reference\n"),
            "{shown}"
        );
        assert!(output.stderr.is_empty());
    }

    /// Replays enough rows to fill the window of pending asks. The sums were computed independently
    /// from the published CSV. The whole year is too slow without optimization; CI replays it.
    #[test]
    fn the_json_of_the_year_has_the_known_sums() {
        let path = scratch("year.json");
        let output = flights(&[
            "--nodes",
            "1",
            "--rows",
            "10000",
            "--verify",
            "--json",
            path.to_str().unwrap(),
        ]);
        assert!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        let read: serde_json::Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        assert_eq!(
            (&read["flights"], &read["cancelled"]),
            (&10_000.into(), &62.into())
        );
        assert_eq!(read["distance_miles"], 10_238_240);
        assert_eq!(
            (&read["carriers"]["UA"]["flights"], &read["nodes"]),
            (&1740.into(), &1.into())
        );
        assert_eq!(read["aircraft"]["NA"]["flights"], 16);
        assert!(read["seconds"].as_f64().unwrap() > 0.0);
    }

    #[test]
    fn rate_limits_replay() {
        let path = scratch("slow.json");
        let json = path.to_str().unwrap();
        let nodes = ["--nodes", "1", "--verify"];
        let rate = ["--rows", "201", "--rate", "400", "--json", json];
        let output = flights(&[&nodes[..], &rate[..]].concat());
        assert!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        let read: serde_json::Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        assert_eq!(read["flights"], 201);
        assert!(read["seconds"].as_f64().unwrap() >= 0.5, "{read}");
    }

    #[test]
    fn missing_data_error_names_searched_paths() {
        let shown = failure(&["--nodes", "1", "--data", "no/such/file"]);
        assert!(
            shown.starts_with("flights: no flight data at no/such/file: "),
            "{shown}"
        );
    }

    #[test]
    fn corrupt_tail_is_rejected_when_only_head_is_read() {
        let whole = fs::read(DATA).unwrap();
        let path = scratch("damaged.csv.zst");
        let mut flipped = whole.clone();
        *flipped.last_mut().unwrap() ^= 1;
        for bytes in [
            &whole[..whole.len() - 1],
            &whole[..1 << 20],
            &[],
            &flipped,
            &[&whole[..], b"\n"].concat(),
        ] {
            fs::write(&path, bytes).unwrap();
            let shown = failure(&[
                "--nodes",
                "1",
                "--rows",
                "10",
                "--data",
                path.to_str().unwrap(),
            ]);
            assert!(shown.starts_with("flights: cannot read "), "{shown}");
        }
    }

    #[test]
    fn unwritable_result_is_rejected_before_replay() {
        let path = scratch("no/such/folder/result.json");
        let shown = failure(&["--nodes", "1", "--json", path.to_str().unwrap()]);
        assert!(
            shown.starts_with("flights: cannot write the result to "),
            "{shown}"
        );
    }

    #[test]
    fn invalid_options_suggest_a_fix() {
        assert!(failure(&["--nodes", "0"]).contains("use a number from 1 to 16"));
        assert!(failure(&["--rows", "0"]).contains("omit it to replay all"));
    }
}

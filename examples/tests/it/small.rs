//! Checks each single-file example against the output documented in its header.

#[cfg(test)]
mod examples {
    use std::fs;
    use std::path::Path;
    use std::process::Command;

    fn printed(program: &str) -> String {
        let output = Command::new(program).output().unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert!(output.status.success(), "{program}: {stderr}");
        assert_eq!(stderr, "", "{program}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Extracts the expected output from an example's header.
    fn promised(source: &str) -> String {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(source);
        let text = fs::read_to_string(path).unwrap();
        let header = text.lines().map_while(|line| line.strip_prefix("//!"));
        let printed = header
            .skip_while(|line| line.trim() != "```text")
            .skip(1)
            .take_while(|line| line.trim() != "```");
        printed.map(|line| format!("{}\n", line.trim())).collect()
    }

    /// Removes numbers, which can vary between runs.
    fn without_numbers(text: &str) -> String {
        let mut words = String::new();
        for part in text.split_inclusive(|letter: char| !letter.is_ascii_digit()) {
            words.push_str(part.trim_start_matches(|letter: char| letter.is_ascii_digit()));
        }
        words
    }

    #[test]
    fn no_test_is_left_out() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR"));
        let manifest = fs::read_to_string(folder.join("Cargo.toml")).unwrap();
        let mut seen = 0;
        let programs = manifest.split("[[bin]]").skip(1);
        for program in programs.filter(|program| program.contains("test = false")) {
            let path = program
                .lines()
                .find(|line| line.starts_with("path"))
                .unwrap();
            let path = path.split('"').nth(1).unwrap();
            let text = fs::read_to_string(folder.join(path)).unwrap();
            assert!(
                !text.lines().any(|line| line.trim() == "#[test]"),
                "{path} has tests"
            );
            seen += 1;
        }
        assert!(seen > 0);
    }

    #[test]
    fn hello_prints_expected_output() {
        assert_eq!(
            printed(env!("CARGO_BIN_EXE_hello")),
            promised("local/hello.rs")
        );
    }

    #[test]
    fn streams_prints_expected_output() {
        assert_eq!(
            printed(env!("CARGO_BIN_EXE_streams")),
            promised("local/streams.rs")
        );
    }

    #[test]
    fn hello_is_thirty_lines() {
        let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("local/hello.rs"))
            .unwrap();
        let program = text.lines().skip_while(|line| !line.starts_with("use "));
        assert!(program.count() <= 30);
    }

    #[test]
    fn patterns_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_patterns"));
        assert_eq!(printed, promised("local/patterns.rs"));
    }

    #[test]
    fn chat_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_chat"));
        assert_eq!(printed, promised("distributed/chat.rs"));
    }

    #[test]
    fn shopping_cart_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_shopping_cart"));
        assert_eq!(printed, promised("distributed/shopping_cart.rs"));
    }

    #[test]
    fn singleton_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_singleton"));
        assert_eq!(printed, promised("distributed/singleton.rs"));
    }

    #[test]
    fn datacenters_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_datacenters"));
        assert_eq!(printed, promised("distributed/datacenters.rs"));
    }

    #[test]
    fn transactions_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_transactions"));
        assert_eq!(printed, promised("durable/transactions.rs"));
    }

    #[test]
    fn saga_prints_expected_output() {
        assert_eq!(
            printed(env!("CARGO_BIN_EXE_saga")),
            promised("durable/saga.rs")
        );
    }

    #[test]
    fn checkout_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_checkout"));
        assert_eq!(printed, promised("durable/checkout.rs"));
    }

    #[test]
    fn fleet_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_fleet"));
        assert_eq!(printed, promised("durable/fleet.rs"));
    }

    #[test]
    fn simulation_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_simulation"));
        assert_eq!(printed, promised("distributed/simulation.rs"));
    }

    #[test]
    fn routers_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_routers"));
        assert_eq!(printed, promised("local/routers.rs"));
    }

    #[test]
    fn protocols_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_protocols"));
        assert_eq!(printed, promised("local/protocols.rs"));
    }

    #[test]
    fn testing_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_testing"));
        assert_eq!(printed, promised("local/testing.rs"));
    }

    #[test]
    fn remote_prints_expected_output() {
        assert_eq!(
            printed(env!("CARGO_BIN_EXE_remote")),
            promised("distributed/remote.rs")
        );
    }

    #[test]
    fn wire_schemas_match_lock_file() {
        let output = Command::new(env!("CARGO_BIN_EXE_remote"))
            .arg("check-schema")
            .output()
            .unwrap();
        assert!(
            output.status.success() && output.stdout.is_empty(),
            "{output:?}"
        );
    }

    #[test]
    fn reliable_delivery_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_reliable_delivery"));
        assert_eq!(printed, promised("local/reliable_delivery.rs"));
    }

    #[test]
    fn hierarchy_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_hierarchy"));
        assert_eq!(printed, promised("local/hierarchy.rs"));
    }

    #[test]
    fn supervision_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_supervision"));
        assert_eq!(printed, promised("local/supervision.rs"));
    }

    #[test]
    fn behaviors_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_behaviors"));
        assert_eq!(printed, promised("local/behaviors.rs"));
    }

    #[test]
    fn socket_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_socket"));
        assert_eq!(printed, promised("local/socket.rs"));
    }

    #[test]
    fn stash_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_stash"));
        assert_eq!(printed, promised("local/stash.rs"));
    }

    #[test]
    fn timers_and_cron_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_timers_and_cron"));
        assert_eq!(printed, promised("local/timers_and_cron.rs"));
    }

    #[test]
    fn pipe_and_breaker_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_pipe_and_breaker"));
        assert_eq!(printed, promised("local/pipe_and_breaker.rs"));
    }

    #[test]
    fn reentrancy_prints_expected_output() {
        let printed = printed(env!("CARGO_BIN_EXE_reentrancy"));
        assert_eq!(printed, promised("local/reentrancy.rs"));
    }

    #[test]
    fn grains_prints_expected_output_except_varying_numbers() {
        let printed = printed(env!("CARGO_BIN_EXE_grains"));
        let promised = promised("distributed/grains.rs");
        assert_eq!(without_numbers(&printed), without_numbers(&promised));
        for line in promised.lines().filter(|line| line.starts_with("seat")) {
            assert!(printed.contains(line), "{printed}");
        }
        let booked = printed
            .lines()
            .filter_map(|line| line.strip_prefix("60 seats are booked: "));
        for line in booked {
            let counts = line.split(", ").map(|part| part.split(' ').nth(1).unwrap());
            assert_eq!(
                counts
                    .map(|count| count.parse::<u32>().unwrap())
                    .sum::<u32>(),
                60
            );
        }
    }
}

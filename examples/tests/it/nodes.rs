//! Tests `flights` with several nodes: identical results, node failures and signals.

#[cfg(test)]
mod cli {
    use std::fs;
    use std::net::UdpSocket;
    use std::path::{Path, PathBuf};
    use std::process::{Command, Output};

    use serde_json::Value;

    fn flights(args: &[&str]) -> Output {
        Command::new(env!("CARGO_BIN_EXE_flights"))
            .args(args)
            .output()
            .unwrap()
    }

    fn text(bytes: &[u8]) -> String {
        String::from_utf8(bytes.to_vec()).unwrap()
    }

    /// Returns a temporary path; `name` must be unique to the test.
    fn scratch(name: &str) -> PathBuf {
        Path::new(env!("CARGO_TARGET_TMPDIR")).join(name)
    }

    /// Runs a short verified replay and returns its JSON result and stdout.
    fn result(nodes: &str) -> (Value, String) {
        let path = scratch(&format!("{nodes}-nodes.json"));
        let json = path.to_str().unwrap();
        let output = flights(&[
            "--nodes", nodes, "--rows", "1000", "--verify", "--json", json,
        ]);
        let stderr = text(&output.stderr);
        assert!(output.status.success(), "{nodes} nodes: {stderr}");
        assert_eq!(stderr, "", "stderr should be empty");
        let json = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        (json, text(&output.stdout))
    }

    #[test]
    fn the_result_does_not_depend_on_the_number_of_nodes() {
        let [one, two, three] = ["1", "2", "3"].map(|nodes| {
            let (mut json, shown) = result(nodes);
            assert!(shown.contains("4,000 messages in "), "{shown}");
            assert!(
                shown.ends_with("verified: the result matches the single-threaded reference\n"),
                "{shown}"
            );
            let figures = json.as_object_mut().unwrap();
            assert_eq!(
                figures.remove("nodes"),
                Some(nodes.parse::<u64>().unwrap().into())
            );
            assert!(figures.remove("seconds").unwrap().as_f64().unwrap() > 0.0);
            json
        });
        assert_eq!(one["flights"], 1000);
        assert_eq!(one, two);
        assert_eq!(one, three);
    }

    #[test]
    fn csv_is_read_from_a_file_or_a_directory() {
        let csv = "\u{feff}Flights\r\n\r\n\
            Carrier;Flight;Tailnum;Origin;Dest;Dep_Delay;Distance;Minute;Time_Hour\r\n\
            UA;1;N1;EWR;IAH;2;400;0;2013-03-01T10:00:00Z\r\n\
            AA;2;;JFK;MIA;;20;0;2013-02-01T10:00:00Z\r\n\
            UA;3;N1;LGA;ORD;-4;100;0;2013-01-01T10:00:00Z\r\n";
        let file = scratch("export.csv");
        let directory = scratch("data-set");
        fs::write(&file, csv).unwrap();
        fs::create_dir_all(&directory).unwrap();
        let compressed = zstd::encode_all(csv.as_bytes(), 1).unwrap();
        fs::write(directory.join("flights.csv.zst"), compressed).unwrap();
        for (nodes, path) in [("1", file), ("2", directory)] {
            let path = path.to_str().unwrap();
            let output = flights(&["--nodes", nodes, "--rows", "2", "--verify", "--data", path]);
            let summary = "2 flights, 1 of them cancelled, over 120 miles";
            assert!(text(&output.stdout).starts_with(summary), "{output:?}");
        }
    }

    #[test]
    fn every_node_has_its_share() {
        let (_, shown) = result("4");
        for node in ["node 1", "node 2", "node 3", "node 4"] {
            let line = shown.lines().find(|line| line.starts_with(node));
            let line = line.unwrap_or_else(|| panic!("{node} is not in\n{shown}"));
            let grains = line.split_whitespace().last().unwrap().replace(',', "");
            // An even split of about 840 grains is 210 per node.
            assert!(grains.parse::<u32>().unwrap() > 40, "{shown}");
        }
        let share = shown.split("messages/s, ").nth(1).unwrap();
        let share: f64 = share.split(' ').next().unwrap().parse().unwrap();
        // The mean is 75 %, but it varies widely because a few grains get most messages.
        assert!((30.0..=99.0).contains(&share), "{shown}");
    }

    #[test]
    fn port_in_use_error_suggests_a_fix() {
        let taken = UdpSocket::bind("127.0.0.1:0").unwrap();
        let port = taken.local_addr().unwrap().port().to_string();
        let output = flights(&["--nodes", "2", "--rows", "10", "--port", &port]);
        assert_eq!(output.status.code(), Some(1));
        assert!(output.stdout.is_empty());
        let stderr = text(&output.stderr);
        assert!(
            stderr.starts_with(&format!("flights: node 1: cannot bind UDP port {port}: ")),
            "{stderr}"
        );
        assert!(stderr.contains("--port"), "{stderr}");
        assert_eq!(stderr.lines().count(), 1, "{stderr}");
    }

    #[test]
    fn bad_data_is_refused_before_a_node_starts() {
        let damaged = scratch("damaged-for-nodes.csv.zst");
        fs::write(&damaged, b"no archive").unwrap();
        for (path, start) in [
            ("no/such/file", "flights: no flight data at no/such/file: "),
            (damaged.to_str().unwrap(), "flights: cannot read "),
        ] {
            let output = flights(&["--nodes", "3", "--data", path]);
            assert_eq!(output.status.code(), Some(1));
            assert!(output.stdout.is_empty());
            let stderr = text(&output.stderr);
            assert!(stderr.starts_with(start), "{stderr}");
        }
    }

    #[test]
    fn a_node_without_a_launcher_ends() {
        let output = Command::new(env!("CARGO_BIN_EXE_flights"))
            .args(["node", "--number=1", "--of=2", "--bind=127.0.0.1:0"])
            .stdin(std::process::Stdio::null())
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(1));
    }
}

/// Tests that observe the node processes through `/proc`.
#[cfg(target_os = "linux")]
#[cfg(test)]
mod processes {
    use std::fs;
    use std::process::{Child, Command, Output, Stdio};
    use std::thread;
    use std::time::Duration;

    use tokio::time::Instant;

    /// A run must exit within this time of losing a node.
    const DEADLINE: Duration = Duration::from_secs(15);
    /// A polling timeout that allows for a loaded machine.
    const TIMEOUT: Duration = Duration::from_secs(60);
    /// A node reads the whole archive just before the replay, and nothing else near this size.
    const DATA_WAS_READ: u64 = 3 << 20;

    /// A three-node replay in progress, rate-limited so that it outlasts the test.
    struct Run {
        launcher: Option<Child>,
        /// The process IDs, ordered by node number.
        nodes: [u32; 3],
    }

    impl Run {
        fn start() -> Self {
            let launcher = Command::new(env!("CARGO_BIN_EXE_flights"))
                .args(["--nodes", "3", "--rate", "1000", "--rows", "300000"])
                .stdout(Stdio::piped())
                .stderr(Stdio::piped())
                .spawn()
                .unwrap();
            let id = launcher.id();
            let mut run = Self {
                launcher: Some(launcher),
                nodes: [0; 3],
            };
            until("all nodes are processes", || {
                run.nodes = [1, 2, 3].map(|number| node_of(id, number).unwrap_or_default());
                !run.nodes.contains(&0)
            });
            until("the first node replays", || {
                bytes_read(run.nodes[0]) > DATA_WAS_READ
            });
            run
        }

        fn signal_launcher(&self, signal: &str) {
            send(signal, self.launcher.as_ref().unwrap().id());
        }

        /// Waits for the launcher and all nodes to exit.
        fn end(mut self) -> (Output, Duration) {
            let began = Instant::now();
            let output = self.launcher.take().unwrap().wait_with_output().unwrap();
            let took = began.elapsed();
            until("no node is left", || {
                !self.nodes.iter().any(|node| lives(*node))
            });
            assert!(
                output.stdout.is_empty(),
                "{}",
                String::from_utf8_lossy(&output.stdout)
            );
            (output, took)
        }
    }

    impl Drop for Run {
        /// Kills the launcher if the test fails.
        fn drop(&mut self) {
            if let Some(mut launcher) = self.launcher.take() {
                let _ = launcher.kill();
                let _ = launcher.wait();
            }
        }
    }

    fn until(what: &str, mut holds: impl FnMut() -> bool) {
        let began = Instant::now();
        while !holds() {
            assert!(began.elapsed() < TIMEOUT, "in {TIMEOUT:?}: {what}");
            // Spinning would take a core from the processes being observed.
            thread::park_timeout(Duration::from_millis(5));
        }
    }

    /// Returns the state and parent ID of a process, if it exists.
    fn stat(process: u32) -> Option<(String, u32)> {
        let stat = fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
        // The command name may contain any character and ends at the last parenthesis.
        let mut fields = stat.rsplit_once(')')?.1.split_whitespace();
        Some((fields.next()?.to_owned(), fields.next()?.parse().ok()?))
    }

    /// Returns `true` if the process exists and is not a zombie.
    fn lives(process: u32) -> bool {
        stat(process).is_some_and(|(state, _)| state != "Z")
    }

    fn node_of(launcher: u32, number: u16) -> Option<u32> {
        fs::read_dir("/proc")
            .unwrap()
            .filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok())
            .filter(|process| stat(*process).is_some_and(|(_, parent)| parent == launcher))
            .find(|process| {
                let line = fs::read(format!("/proc/{process}/cmdline")).unwrap_or_default();
                let option = format!("--number={number}");
                line.split(|byte| *byte == 0)
                    .any(|word| word == option.as_bytes())
            })
    }

    fn bytes_read(process: u32) -> u64 {
        let io = fs::read_to_string(format!("/proc/{process}/io")).unwrap_or_default();
        let read = io.lines().find_map(|line| line.strip_prefix("rchar: "));
        read.map_or(0, |bytes| bytes.parse().unwrap())
    }

    fn send(signal: &str, process: u32) {
        let sent = Command::new("sh")
            .args(["-c", &format!("kill -{signal} {process}")])
            .status();
        assert!(sent.unwrap().success());
    }

    #[test]
    fn a_killed_node_ends_the_run_and_is_named() {
        for number in [1, 2, 3] {
            let run = Run::start();
            let node = run.nodes[number - 1];
            send("KILL", node);
            let (output, took) = run.end();
            assert_eq!(output.status.code(), Some(1));
            assert!(took < DEADLINE, "{took:?}");
            let stderr = String::from_utf8(output.stderr).unwrap();
            assert_eq!(
                stderr,
                format!(
                    "flights: node {number} (process {node}) died during the replay: killed (signal 9); \
                     replay aborted\n"
                )
            );
        }
    }

    #[test]
    fn a_node_that_hangs_ends_the_run_and_is_named() {
        let run = Run::start();
        let node = run.nodes[1];
        send("STOP", node);
        let (output, took) = run.end();
        assert_eq!(output.status.code(), Some(1));
        assert!(took < DEADLINE, "{took:?}");
        let stderr = String::from_utf8(output.stderr).unwrap();
        let start = format!("flights: node 2 (process {node}) is not responding: ");
        assert!(stderr.starts_with(&start), "{stderr}");
    }

    #[test]
    fn signals_that_end_the_program_end_its_nodes() {
        for (signal, code) in [("INT", 130), ("TERM", 143)] {
            let run = Run::start();
            run.signal_launcher(signal);
            let (output, took) = run.end();
            assert_eq!(output.status.code(), Some(code));
            assert!(took < DEADLINE, "{took:?}");
            let stderr = String::from_utf8(output.stderr).unwrap();
            assert_eq!(stderr, "flights: interrupted\n");
        }
    }

    #[test]
    fn ctrl_c_to_process_group_is_handled_once() {
        let run = Run::start();
        // A terminal also signals the nodes, possibly before the launcher.
        run.nodes.iter().for_each(|node| send("INT", *node));
        run.signal_launcher("INT");
        let (output, _) = run.end();
        assert_eq!(output.status.code(), Some(130));
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert_eq!(stderr, "flights: interrupted\n");
    }

    #[test]
    fn nodes_do_not_outlive_a_killed_launcher() {
        let run = Run::start();
        run.signal_launcher("KILL");
        let (output, _) = run.end();
        assert_eq!(output.status.code(), None);
    }
}

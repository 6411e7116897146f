//! Moves, damages and repairs the data of a bank that runs in its own process.

use std::io::{self, BufRead, BufReader, Lines, Write};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::{Duration, UNIX_EPOCH};
use std::{env, fs};

use akt::Node;
use akt::admin::Admin;
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx};
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::{Akt, DATA_TOKEN, TOKEN};

const READ_TOKEN: &str = "a-token-that-only-reads";
const HOUR: Duration = Duration::from_hours(1);

/// Makes the test's executable run the bank. Its value is the hour that the bank's clock shows.
const CHILD: &str = "BANK_HOUR";

#[message(name = "bank.Event")]
enum Event {
    Deposited(u64),
    Withdrawn { amount: u64 },
}

#[grain(key = String, name = "bank.Account", durable(events = Event))]
#[derive(Default)]
struct Account {
    balance: u64,
}

#[handlers]
impl Account {
    #[handler]
    pub(crate) fn deposit(&self, amount: u64, ctx: &mut Ctx<Self>) {
        ctx.emit(Event::Deposited(amount));
    }

    #[handler]
    pub(crate) fn withdraw(&self, amount: u64, ctx: &mut Ctx<Self>) {
        ctx.emit(Event::Withdrawn { amount });
    }

    #[handler]
    pub(crate) fn promise(&self, name: String, hours: u32, amount: u64, ctx: &mut Ctx<Self>) {
        ctx.reminder(&name)
            .once(HOUR * hours, |account| account.deposit(amount));
    }

    #[handler]
    pub(crate) fn balance(&self) -> u64 {
        self.balance
    }

    #[on(event)]
    fn apply(&mut self, event: Event) {
        match event {
            Event::Deposited(amount) => self.balance += amount,
            Event::Withdrawn { amount } => self.balance -= amount,
        }
    }
}

#[message(name = "bank.Transfer")]
struct Transfer {
    from: String,
    to: String,
    amount: u64,
}

impl Saga for Transfer {
    const NAME: &'static str = "bank.Transfer";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let [from, to] = [self.from, self.to].map(|name| ctx.grain::<Account>(name));
        ctx.call(from.withdraw(self.amount)).await;
        ctx.sleep(HOUR).await;
        ctx.call(to.deposit(self.amount)).await;
        Ok(())
    }
}

async fn open_accounts(node: &Node) {
    let account = |name: &str| node.grain::<Account>(name.to_owned());
    for name in ["ada", "bob", "cy"] {
        account(name).deposit(100).await.unwrap();
    }
    let ada = account("ada");
    ada.promise("interest".into(), 1, 5).await.unwrap();
    ada.promise("bonus".into(), 99, 1).await.unwrap();
    ada.promise("mistake".into(), 99, 1000).await.unwrap();
    for (from, to, amount) in [("ada", "bob", 30), ("bob", "cy", 20)] {
        let transfer = Transfer {
            from: from.into(),
            to: to.into(),
            amount,
        };
        node.saga::<Transfer>(from).start(transfer).await.unwrap();
    }
}

/// Prints the admin address, and then the balance of each account that standard input names.
fn serve(hour: u32) {
    let runtime = Runtime::new().unwrap();
    let node = Node::builder("bank")
        .system(move |system| system.wall_clock_from(UNIX_EPOCH + HOUR * hour))
        .grain::<Account>()
        .saga::<Transfer>()
        .admin(Admin::builder().listen("127.0.0.1:0"));
    let node = runtime.block_on(node.start()).unwrap();
    if hour == 1 {
        runtime.block_on(open_accounts(&node));
    }
    println!("\n> {}", node.admin().unwrap().local_addr().unwrap());
    for name in io::stdin().lines() {
        let account = node.grain::<Account>(name.unwrap());
        match runtime.block_on(async { account.balance().await }) {
            Ok(balance) => println!("> {balance}"),
            Err(error) => println!("> {error}"),
        }
    }
}

/// A bank's process, which is killed when this is dropped.
struct Bank {
    process: Child,
    output: Lines<BufReader<ChildStdout>>,
    url: String,
}

impl Bank {
    fn start(dir: &Path, store: &str, hour: u32) -> Self {
        let mut process = Command::new(env::current_exe().unwrap())
            .args(["--exact", "bank::moves_between_files", "--nocapture"])
            .current_dir(dir)
            .env_clear()
            .env(CHILD, hour.to_string())
            .env("AKT_STORE", store)
            .env("AKT_ADMIN_TOKEN", TOKEN)
            .env("AKT_DATA_READ_TOKEN", READ_TOKEN)
            .env("AKT_DATA_WRITE_TOKEN", DATA_TOKEN)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let output = BufReader::new(process.stdout.take().unwrap()).lines();
        let mut bank = Self {
            process,
            output,
            url: String::new(),
        };
        bank.url = format!("http://{}", bank.reply());
        bank
    }

    fn reply(&mut self) -> String {
        let mut lines = self.output.by_ref().map(Result::unwrap);
        let reply = lines.find_map(|line| Some(line.strip_prefix("> ")?.to_owned()));
        reply.expect("the bank is running")
    }

    fn balance(&mut self, name: &str) -> String {
        writeln!(self.process.stdin.as_ref().unwrap(), "{name}").unwrap();
        self.reply()
    }

    fn balances(&mut self) -> [String; 3] {
        ["ada", "bob", "cy"].map(|name| self.balance(name))
    }
}

impl Drop for Bank {
    fn drop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

fn await_balance(akt: &Akt<'_>, name: &str, balance: u64) {
    let show = format!("data show bank.Account {name}");
    akt.eventually(&show, 0, &format!("\"balance\": {balance}\n"));
}

fn shown(akt: &Akt<'_>, name: &str) -> Value {
    let (_, printed) = akt.run(&format!("data show bank.Account {name} --json --typed"));
    serde_json::from_str(printed.lines().next().unwrap()).unwrap()
}

/// Backs up and copies a store with reminders and sagas in flight.
fn move_store(akt: &mut Akt<'_>, target: &str) {
    let bank = Bank::start(akt.dir, "sqlite:old.db", 1);
    akt.url = bank.url.clone();
    await_balance(akt, "ada", 70);
    await_balance(akt, "bob", 80);
    // Both sagas are asleep once their reminders are an hour away.
    for id in ["ada", "bob"] {
        akt.eventually(&format!("data show bank.Transfer {id}"), 0, "Sleep");
    }
    akt.expect("data kinds", 0, "bank.Transfer");
    let keys = akt.expect("data keys bank.Account", 0, "");
    assert_eq!(keys, "cy\nada\nbob\n");
    assert_eq!(akt.run("data keys bank.Account --prefix b").1, "bob\n");
    akt.expect("data calls bank.Account", 0, "deposit(amount: 5)");
    akt.expect("get backlog", 0, "bank.Account");
    assert_eq!(akt.run("data tasks bank.Account"), (0, String::new()));
    akt.expect("store export sqlite:old.db live.akt", 0, "9 entities");
    akt.expect("store export sqlite:old.db live.akt", 1, "exists");
    akt.expect("store check live.akt", 0, "5 events");
    drop(bank);

    for kind in ["bank.Transfer", "bank.Account"] {
        let rename = format!("store rename sqlite:old.db {kind} bank.New --force");
        akt.expect(&rename, 1, "has not ended");
    }
    akt.expect("store copy sqlite:typo.db sqlite:x.db", 1, "does not exist");
    assert!(!akt.dir.join("typo.db").exists() && !akt.dir.join("x.db").exists());
    let copy = format!("store copy sqlite:old.db {target}");
    akt.expect(&copy, 0, "copied 9 entities, 5 events, 6 records");
    akt.expect(&copy, 1, "not empty");
    akt.expect(&format!("store import live.akt {target}"), 1, "not empty");
}

fn check_tokens(akt: &Akt<'_>) {
    fs::write(akt.dir.join("admin"), TOKEN).unwrap();
    fs::write(akt.dir.join("read"), READ_TOKEN).unwrap();
    akt.expect("data kinds --data-token-file admin", 4, "rejected");
    akt.expect("data exists bank.Account cy --data-token-file read", 0, "");
    let purge = "data purge bank.Account cy --data-token-file read";
    akt.expect(purge, 4, "can only read");
    akt.expect("members --token-file read", 4, "rejected");
}

/// `execute` runs a statement on the target.
fn run(dir: &Path, target: &str, execute: impl Fn(&str)) {
    let url = String::new();
    let mut akt = Akt { dir, url };
    move_store(&mut akt, target);

    let mut bank = Bank::start(dir, target, 3);
    akt.url = bank.url.clone();
    for (name, balance) in [("ada", 75), ("bob", 110), ("cy", 120)] {
        await_balance(&akt, name, balance);
    }
    assert_eq!(bank.balances(), ["75", "110", "120"]);
    akt.expect("store check", 0, "checked 5 grains");
    akt.expect("data show bank.Account ada --at 1", 0, "\"balance\": 100");
    let events = "data events bank.Account ada --after 1";
    akt.expect(events, 0, r#"{"Withdrawn":{"amount":30}}"#);
    let entries = "data entries bank.Account ada balance --reverse";
    akt.expect(entries, 1, "has no collection \"balance\"");
    akt.expect("data migrate bank.Account", 0, "visited 3 grains");
    akt.expect("data dropped bank.Account", 1, "has `events`");
    akt.expect("data erase-dropped bank.Account --force", 1, "has `events`");
    check_tokens(&akt);
    drop(bank);

    // Only the key of `cy` has ten bytes.
    execute(
        "UPDATE akt_events SET data = substr(data, 1, 9) WHERE length(key) = 10 AND number = 2",
    );
    let mut bank = Bank::start(dir, target, 3);
    akt.url = bank.url.clone();
    assert!(bank.balance("cy").contains("cannot be decoded"));
    akt.expect("store check", 5, "bank.Account  cy   event 2: ");
    let key = "--hex 00000000000000026379";
    akt.expect(&format!("store check {target}"), 5, key);
    akt.expect(&format!("data show bank.Account {key}"), 5, "event 2");

    let outdated = shown(&akt, "cy");
    let mut partial = outdated.clone();
    partial["last_event"] = 9.into();
    fs::write(dir.join("cy.json"), partial.to_string()).unwrap();
    akt.expect("data replace bank.Account cy cy.json", 2, "later events");
    akt.expect("data skip-event bank.Account cy 1", 1, "not skipped");
    akt.expect("data skip-event bank.Account cy 2", 0, "changed");
    assert_eq!(bank.balance("cy"), "100");
    let replace = |mut edited: Value, state: Value, code: i32, text: &str| {
        edited["state"] = state;
        fs::write(dir.join("cy.json"), format!("\u{feff}{edited:#}\r\n")).unwrap();
        akt.expect("data replace bank.Account cy cy.json", code, text);
    };
    replace(outdated, json!({ "balance": 120 }), 1, "changed meanwhile");
    replace(shown(&akt, "bob"), json!({ "balance": 120 }), 1, "changed");
    replace(shown(&akt, "cy"), json!({ "balanse": 120 }), 1, "unknown");
    replace(shown(&akt, "cy"), json!({ "balance": 120 }), 0, "changed");
    assert_eq!(bank.balances(), ["75", "110", "120"]);
    akt.expect("store check", 0, "checked 5 grains");

    // The reminders are listed by name.
    let calls = shown(&akt, "ada")["calls"]["rows"].take();
    let [bonus, mistake] = [0, 1].map(|row| calls[row]["id"].as_str().unwrap());
    akt.expect(&format!("data drop bank.Account ada {mistake}"), 0, "");
    akt.expect(&format!("data retry bank.Account ada {bonus}"), 0, "");
    await_balance(&akt, "ada", 76);
    assert_eq!(akt.run("data calls bank.Account"), (0, String::new()));
    akt.expect("data purge bank.Account bob", 0, "changed");
    akt.expect("data reset bank.Account nobody", 1, "nothing is stored");
    assert_eq!(akt.run("data exists bank.Account bob"), (6, String::new()));

    akt.expect(&format!("store copy {target} sqlite:back.db"), 0, "copied");
    drop(bank);
    let mut bank = Bank::start(dir, "sqlite:back.db", 200);
    assert_eq!(bank.balances(), ["76", "0", "120"]);
}

#[test]
fn moves_between_files() {
    if let Ok(hour) = env::var(CHILD) {
        return serve(hour.parse().unwrap());
    }
    let dir = tempfile::tempdir().unwrap();
    run(dir.path(), "sqlite:new.db", |sql| {
        let db = rusqlite::Connection::open(dir.path().join("new.db")).unwrap();
        db.execute_batch(sql).unwrap();
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn moves_to_postgres_and_back() {
    let runtime = Runtime::new().unwrap();
    let execute = |url: &str, sql: &str| {
        let connect = tokio_postgres::connect(url, tokio_postgres::NoTls);
        let (client, connection) = runtime.block_on(connect).unwrap();
        runtime.spawn(connection);
        runtime.block_on(client.batch_execute(sql)).unwrap();
    };
    let server = env::var("AKT_TEST_POSTGRES").unwrap();
    execute(
        &server,
        "DROP DATABASE IF EXISTS akt_test_bank WITH (FORCE)",
    );
    execute(&server, "CREATE DATABASE akt_test_bank");
    let url = format!("{}/akt_test_bank", server.rsplit_once('/').unwrap().0);
    let dir = tempfile::tempdir().unwrap();
    run(dir.path(), &url, |sql| execute(&url, sql));
}

//! Two processes on PostgreSQL, with a locked row, a webhook that never responds and a bulk job.
//!
//! Each case checks the order of events. The trouble lasts until the bystanders have been served.

use std::path::Path;
use std::time::Instant;

use akt_tests::harness::Harness;
use akt_tests::support::threads;
use tokio::io::{AsyncBufReadExt, BufReader};

use super::app::*;
use crate::durable::fixtures::*;
use crate::durable::postgres::{connect, database};

const NODES: usize = 2;
const BYSTANDERS: usize = 20;
const TELLS: usize = 30_000;

#[tokio::main(worker_threads = 2)]
async fn serve(_: &Path) {
    let world = World::default();
    let node = world.host(Node::builder("isolation"));
    let node = node.projection(World::webhooks()).start().await.unwrap();
    tokio::spawn(print_completions(world.clone()));
    println!("ready");

    let mut keys = bystanders();
    let mut commands = BufReader::new(tokio::io::stdin()).lines();
    while let Some(command) = commands.next_line().await.unwrap() {
        let bad = node.grain::<Tenant>(BAD);
        let others = keys.by_ref().take(BYSTANDERS);
        let others = others.map(|key| node.grain::<Tenant>(key));
        let set_trouble = |place, trouble| world.trouble.send_replace(Some((place, trouble)));
        match command.as_str() {
            "slow tasks" => drop(set_trouble(Place::Task, Trouble::Slow)),
            "stuck webhook" => drop(set_trouble(Place::Projection, Trouble::Stuck)),
            "bad exports" => bad.export(400).await.unwrap(),
            "bad event" => bad.work().await.unwrap(),
            "exports" => {
                for tenant in others {
                    tenant.export(1).await.unwrap();
                }
            }
            "events" => {
                for tenant in others {
                    tenant.work().await.unwrap();
                }
            }
            "flood" => {
                flood(&node).await;
                println!("tells handled: {}", world.count(Place::Handler, BULK));
            }
            other => panic!("unknown command {other}"),
        }
        println!("done");
    }
}

/// Makes first calls behind a bulk job. All grains are on this node, so that they share its queues.
async fn flood(node: &Node) {
    let is_local = |key: &u64| {
        let owner = node.grains().explain::<Tenant>(key).unwrap().owner;
        owner == Some(node.cluster().local_node())
    };
    for key in (BULK..).filter(is_local).take(TELLS) {
        node.grain::<Tenant>(key).work().tell().unwrap();
    }
    let calls = (BULK / 2..).filter(is_local).take(BYSTANDERS);
    let calls = calls.map(async |key| node.grain::<Tenant>(key).work().await.unwrap());
    let began = Instant::now();
    join_all(calls).await;
    eprintln!("the first calls took {:?}", began.elapsed());
}

async fn print_completions(world: World) {
    let mut completions = world.completions.subscribe();
    let mut printed = Completions::new();
    while completions.changed().await.is_ok() {
        let current = completions.borrow_and_update().clone();
        for (place, key) in current.keys().filter(|entry| !printed.contains_key(entry)) {
            let tenant = if *key == BAD { "bad" } else { "other" };
            println!("{place:?} of {tenant}");
        }
        printed = current;
    }
}

fn command(harness: &mut Harness, node: usize, command: &str) {
    harness.send(node, command);
    harness.expect(node, "done");
}

fn await_bystanders(harness: &mut Harness, line: &str) {
    let began = Instant::now();
    harness.until(line, |history| {
        let counts = (0..NODES).map(|node| history.count(node, line));
        counts.sum::<usize>() >= BYSTANDERS
    });
    println!("{line}: {:?}", began.elapsed());
}

#[test]
#[ignore = "needs PostgreSQL"]
fn locked_row_hung_webhook_and_bulk_job_delay_only_themselves() {
    let mut harness = Harness::new(serve);
    let runtime = threads(1);
    let url = runtime.block_on(database("isolation"));
    harness.env = vec![("AKT_STORE", url.clone().leak())];
    for node in 0..NODES {
        harness.start(node);
        command(&mut harness, node, "slow tasks");
    }

    command(&mut harness, 0, "bad exports");
    let holder = runtime.block_on(async {
        let holder = connect(&url).await;
        holder.batch_execute("BEGIN").await.unwrap();
        let lock = "SELECT FROM akt_entities WHERE kind = 'Tenant' AND key = $1 FOR UPDATE";
        let key = row_of(BAD).key.to_vec();
        assert_eq!(holder.execute(lock, &[&key]).await.unwrap(), 1);
        holder
    });
    command(&mut harness, 0, "exports");
    await_bystanders(&mut harness, "Task of other");
    runtime.block_on(holder.batch_execute("ROLLBACK")).unwrap();

    (0..NODES).for_each(|node| command(&mut harness, node, "stuck webhook"));
    command(&mut harness, 0, "bad event");
    let began = Instant::now();
    command(&mut harness, 0, "events");
    await_bystanders(&mut harness, "Projection of other");
    // They must not have waited for the timeout of the webhook.
    let projection_timeout = std::time::Duration::from_secs(30);
    assert!(began.elapsed() < projection_timeout);

    command(&mut harness, 0, "flood");
    let mut lines = harness.history.lines.iter();
    let handled = lines.find_map(|(_, line)| line.strip_prefix("tells handled: "));
    let handled: usize = handled.unwrap().parse().unwrap();
    assert!(handled < TELLS, "the first calls waited for the whole job");
}

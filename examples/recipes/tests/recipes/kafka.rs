//! The consumer, against a real broker.

use std::net::{SocketAddr, TcpListener};
use std::path::Path;

use akt_recipes::Account;
use akt_recipes::kafka::{Position, consume};
use rskafka::client::ClientBuilder;
use rskafka::client::partition::{Compression, UnknownTopicHandling};
use rskafka::record::Record;
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

use crate::{balance, eventually, host, sqlite};

fn start_broker(folder: &Path, address: SocketAddr, controller: SocketAddr) -> Child {
    std::env::var("AKT_TEST_KAFKA").expect("run .ci/recipes");
    let script = format!(
        r#"set -ef
        echo 'process.roles=broker,controller
            node.id=1
            log.dirs=data
            listeners=PLAINTEXT://{address},CONTROLLER://{controller}
            controller.listener.names=CONTROLLER
            controller.quorum.voters=1@{controller}' >config
        java="java -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=error -cp $AKT_TEST_KAFKA"
        $java kafka.tools.StorageTool format -c config -t MkU3OEVBNTcwNTJENDM2Qk >/dev/null
        exec $java kafka.Kafka config"#
    );
    let mut shell = Command::new("sh");
    shell.args(["-c", &script]).current_dir(folder);
    shell.kill_on_drop(true).spawn().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn records_take_effect_once_despite_a_restart_and_a_second_consumer() {
    let folder = tempfile::tempdir().unwrap();
    let listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let [address, controller] = listeners.map(|listener| listener.local_addr().unwrap());
    let _broker = start_broker(folder.path(), address, controller);
    eventually(async || TcpStream::connect(address).await.is_ok()).await;
    let client = ClientBuilder::new(vec![address.to_string()])
        .build()
        .await
        .unwrap();
    let topics = client.controller_client().unwrap();
    topics.create_topic("deposits", 1, 1, 30_000).await.unwrap();
    let partition = client.partition_client("deposits", 0, UnknownTopicHandling::Retry);
    let partition = partition.await.unwrap();
    let records = (0..=600).map(|offset| Record {
        key: Some("ada".into()),
        value: Some(if offset == 300 { "malformed" } else { "1" }.into()),
        headers: Default::default(),
        timestamp: std::time::SystemTime::now().into(),
    });
    partition
        .produce(records.collect(), Compression::NoCompression)
        .await
        .unwrap();

    let start = async || {
        host(&sqlite(&folder))
            .grain::<Position>()
            .start()
            .await
            .unwrap()
    };
    // A consumer that crashed has applied these, but has not saved its position.
    let node = start().await;
    let account = node.grain::<Account>("ada".into());
    for offset in 0..44 {
        let key = format!("deposits/0/{offset}");
        account.deposit(1).idempotency_key(key).await.unwrap();
    }
    node.shutdown().await;

    for _ in 0..2 {
        let node = start().await;
        let error = consume(&node, &partition).await.unwrap_err();
        assert_eq!(error.to_string(), "deposits/0/300 is malformed");
        assert_eq!(balance(&node, "ada").await, 300);
        node.shutdown().await;
    }

    let node = start().await;
    let position = node.grain::<Position>("deposits/0".into());
    assert_eq!(position.offset().await, Ok(300));
    position.advance(301).await.unwrap();
    tokio::try_join!(consume(&node, &partition), consume(&node, &partition)).unwrap();
    assert_eq!(consume(&node, &partition).await.unwrap(), 0);
    assert_eq!(balance(&node, "ada").await, 600);
}

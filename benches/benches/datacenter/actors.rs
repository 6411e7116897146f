//! akt: nodes 0 to 2 are `eu`, and 3 to 5 are `us`. Node 0 calls a grain in `us`.

use std::net::SocketAddr;
use std::time::Duration;

use akt::datacenter::{DatacenterConfig, Record, StaticList};
use akt::prelude::*;

use crate::workloads::{Caller, measure, serve_at};

#[grain(key = u64)]
#[derive(Default)]
struct Sink(u64);

#[handlers]
impl Sink {
    #[handler]
    pub fn take(&mut self, bytes: Vec<u8>) {
        self.0 += u64::from(bytes[0]);
    }

    #[handler]
    pub fn count(&self) -> u64 {
        self.0
    }
}

impl Caller for SinkRef {
    async fn tell(&self, count: u64, size: usize) {
        for _ in 0..count {
            self.take(vec![1; size]).send().await.unwrap();
        }
    }

    async fn ask(&self) -> u64 {
        self.count().await.unwrap()
    }
}

pub async fn run(listen: SocketAddr, index: usize, addresses: String) {
    let addresses: Vec<_> = addresses.split(',').collect();
    let records = [("eu", &addresses[..3]), ("us", &addresses[3..])]
        .map(|(name, hosts)| Record::new(name).endpoints(hosts));
    let local = records[index / 3].clone();
    let node = akt::Node::builder("bench")
        .listen(listen)
        .advertise(addresses[index])
        .seeds(&local.endpoints)
        .identity(Identity::development("a phrase for benches").unwrap())
        .datacenter(DatacenterConfig::new(local, StaticList::new(records)).trust(["eu", "us"]))
        .grain::<Sink>();
    let node = node.start().await.unwrap();
    if index > 0 {
        return serve_at(listen).await;
    }
    let datacenters = node.datacenters().unwrap();
    while datacenters.table().get("us").unwrap().members < 3 {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    // The grain must not move once it has started counting.
    tokio::time::sleep(Duration::from_secs(2)).await;
    measure(datacenters.get("us").grain::<Sink>(0)).await;
}

//! The ractor_cluster and kameo columns of the bench `remote`.

mod with_kameo;
mod with_ractor;
#[path = "../../../benches/remote/workloads.rs"]
mod workloads;

#[tokio::main(worker_threads = 2)]
async fn main() {
    let mut args = std::env::args().skip(2);
    match args.next().as_deref() {
        Some("kameo") => tokio::spawn(with_kameo::run(args.next())),
        Some("ractor") => tokio::spawn(with_ractor::run(args.next())),
        _ => panic!("usage: remote-peers run kameo|ractor [ADDRESS]"),
    }
    .await
    .unwrap();
}

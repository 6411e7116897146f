//! Invalid and conflicting settings, which are reported before any request is sent.

use std::time::Duration;

use akt::integration::consul::Consul;
use akt::integration::dns::Dns;
use akt::integration::etcd::{Etcd, EtcdConfig};
use akt::integration::kubernetes::Kubernetes;
use akt::integration::nats::{Nats, NatsConfig};
use akt::integration::{Secret, Tls};

use crate::discovery::fake_http::serve;
use crate::discovery::watch::assert_fails;

#[tokio::test]
async fn invalid_urls() {
    let host = serve(Vec::new()).await;
    for url in [
        String::new(),
        format!("{host}"),
        format!("ftp://{host}"),
        format!("http://{host}?a"),
        format!("http://{host}99999"),
    ] {
        assert_fails!(Consul::new(url), Config, "invalid URL");
    }
    let plain = Consul::new(format!("http://{host}"));
    assert_fails!(plain.tls(Tls::new()), Config, "require https");
    assert_fails!(
        Consul::new(format!("http://a:b@{host}")),
        Config,
        "credentials"
    );
    let nats = |url: String| Nats::new(NatsConfig::new([url]));
    assert_fails!(nats(format!("a:b@{host}")), Config, "credentials");
    assert_fails!(nats(format!("http://{host}")), Config, "invalid URL");
    assert_fails!(nats(String::new()), Config, "invalid URL");
    assert_fails!(Nats::new(NatsConfig::new([""; 0])), Config, "no NATS");
    assert_fails!(Etcd::new(EtcdConfig::new([""; 0])), Config, "no etcd");
}

#[tokio::test]
async fn invalid_names_and_durations() {
    let host = serve(Vec::new()).await;
    let url = &format!("http://{host}");
    let nats = || Nats::new(NatsConfig::new([host.to_string()]));
    let pods = |selector| Kubernetes::new(selector).api_server(url);
    let dns = |name, port| Dns::host(name, port).name_server(host);
    for name in ["", "a/../b", "a b"] {
        assert_fails!(Consul::new(url).service(name), Config, "service name");
        assert_fails!(pods("a").namespace(name), Config, "namespace");
        assert_fails!(nats().prefix(name), Config, "subject");
        assert_fails!(dns(name, 1), Config, "DNS name");
    }
    assert_fails!(nats().prefix("a.*"), Config, "subject");
    assert_fails!(pods(" "), Config, "selector");
    assert_fails!(dns("a.test:7000", 1), Config, "DNS name");
    assert_fails!(dns("a.test", 0), Config, "port");
    for time in [Duration::ZERO, Duration::MAX] {
        assert_fails!(Consul::new(url).ttl(time), Config, "ttl");
        assert_fails!(Etcd::new(EtcdConfig::new([url])).ttl(time), Config, "ttl");
        assert_fails!(nats().ttl(time), Config, "ttl");
        assert_fails!(pods("a").watch_timeout(time), Config, "watch_timeout");
        assert_fails!(dns("a.test", 1).interval(time), Config, "interval");
    }
}

#[tokio::test]
async fn invalid_credential_files() {
    let host = serve(Vec::new()).await;
    let consul = || Consul::new(format!("https://{host}"));
    let directory = tempfile::tempdir().unwrap();
    let path = &directory.path().join("my-file");
    assert_fails!(consul().token(Secret::file(path)), Config, "my-file");
    std::fs::write(path, "two\r\nlines: here").unwrap();
    assert_fails!(consul().token(Secret::file(path)), Config, "control");
    assert_fails!(consul().tls(Tls::new().ca_file(path)), Config, "PEM");
    let tls = Tls::new().client_certificate(path, path);
    assert_fails!(consul().tls(tls), Config, "private key");
    std::fs::write(path, "a".repeat(2 << 20)).unwrap();
    assert_fails!(consul().token(Secret::file(path)), Config, "larger than");
}

#[test]
fn debug_output_omits_secrets() {
    let text = format!("{:?}", EtcdConfig::new([""; 0]).user("shop", "hidden"));
    assert!(text.contains("shop") && !text.contains("hidden"), "{text}");
}

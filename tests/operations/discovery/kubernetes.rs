//! Discovery against kube-apiserver. There is no kubelet, so the test sets each pod's status.

use std::time::Duration;

use akt::cluster::discovery::Discovery;
use akt::integration::Secret;
use akt::integration::kubernetes::Kubernetes;
use futures_util::StreamExt;
use serde_json::{Value, json};

use crate::discovery::server::{Server, curl, eventually, free_port, rerun, role, shell, tls};
use crate::discovery::watch::{Watch, address, assert_fails, first, node, within};

const PODS: &str = "api/v1/namespaces/shop/pods";

/// The scenarios share a server because it is slow to start.
#[tokio::test]
#[ignore = "needs .ci/services"]
async fn follows_pods() {
    if role() == "pod" {
        return uses_the_service_account().await;
    }
    let (_etcd, etcd) = crate::discovery::etcd::start("http", "").await;
    let mut api = Api::new(&etcd);
    api.start("old").await;
    api.create_namespace().await;
    reports_rejected_requests(&api).await;
    follows_the_pod_lifecycle(&api).await;
    reads_every_page(&api).await;
    survives_a_restart_and_a_rotated_token(&mut api).await;

    api.server.write("namespace", "shop");
    let output = shell(&format!(
        "ACCOUNT={:?} KUBERNETES_SERVICE_HOST=127.0.0.1 KUBERNETES_SERVICE_PORT={} {}",
        api.server.path(""),
        api.port,
        rerun("--map-root-user --mount", "pod")
    ));
    assert!(output.contains("1 passed"));
}

async fn reports_rejected_requests(api: &Api) {
    assert_fails!(api.provider("app").token("wrong"), Denied, "401");
    assert_fails!(api.provider("app").namespace("bank"), Denied, "cannot list");
    assert_fails!(api.provider("app&limit=1"), Config, "app");
}

async fn follows_the_pod_lifecycle(api: &Api) {
    let provider = api
        .provider("app in (web, api)")
        .watch_timeout(Duration::from_secs(1));
    let mut watch = Watch::new(&provider, node(1));
    watch.expect(&[]).await;
    api.run_pod("unrelated", 9).await;
    for host in 1..=4 {
        api.run_pod("web", host).await;
    }
    watch.expect(&[1, 2, 3, 4].map(address)).await;

    // Wait until the server has ended the provider's watch by timeout.
    api.pods("GET", "?watch=true&timeoutSeconds=2", Value::Null)
        .await;
    // The pod stays in the terminating state.
    api.pods("DELETE", "/web-4", Value::Null).await;
    assert_eq!(watch.next().await.unwrap(), [1, 2, 3].map(address));
    let failed = json!({ "status": { "phase": "Failed" } });
    api.pods("PATCH", "/web-3/status", failed).await;
    assert_eq!(watch.next().await.unwrap(), [1, 2].map(address));
    let unlabeled = json!({ "metadata": { "labels": null } });
    api.pods("PATCH", "/web-2", unlabeled).await;
    assert_eq!(watch.next().await.unwrap(), [address(1)]);

    let named = first(&provider.clone().port_name("akt")).await;
    assert_eq!(
        named.unwrap(),
        ["127.0.0.1:7100".parse::<std::net::SocketAddr>().unwrap()]
    );
    assert!(first(&provider.port_name("none")).await.unwrap().is_empty());
}

async fn reads_every_page(api: &Api) {
    api.run_pod("paged", 1).await;
    api.run_pod("paged", 3).await;
    // curl expands the range, which puts a page of pending pods between the two running ones.
    api.pods(
        "POST",
        "?n=[1-100]",
        pod("paged", "generateName", "paged-2"),
    )
    .await;
    assert_eq!(
        first(&api.provider("app=paged")).await.unwrap(),
        [1, 3].map(address)
    );
}

async fn survives_a_restart_and_a_rotated_token(api: &mut Api) {
    let provider = api.provider("app=web");
    // This stream pauses between its list and its watch, until its version has expired.
    let mut paused = provider.watch(&node(1));
    within(paused.next()).await.unwrap().unwrap();
    let list: Value =
        serde_json::from_str(&api.pods("GET", "?limit=1", Value::Null).await).unwrap();
    let version = list["metadata"]["resourceVersion"].as_str().unwrap();
    api.run_pod("web", 5).await;
    let mut watch = Watch::new(&provider, node(1));
    watch.expect(&[1, 5].map(address)).await;

    api.server.kill();
    watch.expect_outage().await;
    api.start("new").await;
    watch.recover(&[1, 5].map(address)).await;
    let query = format!("?watch=true&timeoutSeconds=5&resourceVersion={version}");
    assert!(
        api.pods("GET", &query, Value::Null)
            .await
            .contains("Expired")
    );
    assert_eq!(
        within(paused.next()).await.unwrap().unwrap(),
        [1, 5].map(address)
    );
}

/// Runs in a private mount namespace.
async fn uses_the_service_account() {
    shell(
        "mount -n -t tmpfs tmpfs /var/run
         mkdir -p /var/run/secrets/kubernetes.io
         ln -s \"$ACCOUNT\" /var/run/secrets/kubernetes.io/serviceaccount",
    );
    assert_eq!(
        first(&Kubernetes::new("app=web")).await.unwrap(),
        [1, 5].map(address)
    );
}

fn pod(app: &str, name_field: &str, name: &str) -> Value {
    let ports = json!([
        { "containerPort": 80 },
        { "containerPort": 7100, "name": "akt", "protocol": "UDP" },
    ]);
    json!({
        "metadata": { name_field: name, "labels": { "app": app } },
        "spec": { "nodeName": "a", "containers": [{ "name": "a", "image": "a", "ports": ports }] },
    })
}

pub struct Api {
    server: Server,
    pub port: u16,
}

impl Api {
    pub fn new(etcd: &str) -> Self {
        let port = free_port();
        let server = Server::new(format!(
            "kube-apiserver --etcd-servers {etcd} --bind-address 127.0.0.1 --secure-port {port} \
             --advertise-address 127.0.0.1 --endpoint-reconciler-type none \
             --tls-cert-file server.crt --tls-private-key-file server.key \
             --token-auth-file tokens.csv --authorization-mode RBAC \
             --service-account-key-file server.crt --service-account-signing-key-file server.key \
             --service-account-issuer https://127.0.0.1:{port} \
             --service-cluster-ip-range 127.9.0.0/24 --disable-admission-plugins ServiceAccount"
        ));
        Self { server, port }
    }

    pub fn url(&self, path: &str) -> String {
        format!("https://127.0.0.1:{}/{path}", self.port)
    }

    /// Starts the server with `token` as the provider's only valid token.
    pub async fn start(&mut self, token: &str) {
        let tokens = format!("admin,admin,1,system:masters\n{token},akt,2\n");
        self.server.write("tokens.csv", &tokens);
        self.server.write("token", token);
        self.server.start("Serving securely").await;
        let url = self.url("readyz");
        eventually(async || curl("GET", &url, "admin", Value::Null).await.is_ok()).await;
    }

    /// Creates the namespace with the permissions that the manual lists.
    async fn create_namespace(&self) {
        let rbac = "apis/rbac.authorization.k8s.io/v1/namespaces/shop";
        let rule = json!({ "apiGroups": [""], "resources": ["pods"], "verbs": ["list", "watch"] });
        let binding = json!({
            "roleRef": { "kind": "Role", "name": "shop" },
            "subjects": [{ "kind": "User", "name": "akt" }],
        });
        for (path, mut object) in [
            ("api/v1/namespaces".to_owned(), json!({})),
            (format!("{rbac}/roles"), json!({ "rules": [rule] })),
            (format!("{rbac}/rolebindings"), binding),
        ] {
            object["metadata"] = json!({ "name": "shop" });
            curl("POST", &self.url(&path), "admin", object)
                .await
                .unwrap();
        }
        eventually(async || first(&self.provider("app")).await.is_ok()).await;
    }

    fn provider(&self, selector: &str) -> Kubernetes {
        Kubernetes::new(selector)
            .api_server(self.url(""))
            .namespace("shop")
            .tls(tls())
            .token(Secret::file(self.server.path("token")))
    }

    async fn pods(&self, method: &str, suffix: &str, body: Value) -> String {
        let url = self.url(&format!("{PODS}{suffix}"));
        curl(method, &url, "admin", body).await.unwrap()
    }

    /// Creates a dual-stack pod that is running but not ready.
    async fn run_pod(&self, app: &str, host: u8) {
        let name = format!("{app}-{host}");
        self.pods("POST", "", pod(app, "name", &name)).await;
        let ips = json!([{ "ip": "::1" }, { "ip": address(host).ip() }]);
        let status = json!({ "status": { "phase": "Running", "podIP": "::1", "podIPs": ips } });
        self.pods("PATCH", &format!("/{name}/status"), status).await;
    }
}

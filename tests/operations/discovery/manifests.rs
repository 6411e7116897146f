//! Applies `deploy/kubernetes` to kube-apiserver, and runs the `bank` example as its pods.
//!
//! There are no controllers and no kubelet. The test creates the pods from the stored template, and
//! starts each as a process with the template's arguments, environment, mounts and service account.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::discovery::kubernetes::Api;
use crate::discovery::server::{Server, certificate, curl, eventually, shell};

const CORE: &str = "api/v1/namespaces/bank";
const ADMIN_TOKEN: &str = "the-token-of-this-test";

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn bank_pods_form_a_cluster_and_drain() {
    let (_etcd, etcd) = crate::discovery::etcd::start("http", "").await;
    let mut api = Api::new(&etcd);
    api.start("unused").await;
    apply(&api);
    let set = request(
        &api,
        "GET",
        "apis/apps/v1/namespaces/bank/statefulsets/bank",
        Value::Null,
    )
    .await;
    let template = &set["spec"]["template"];
    let container = &template["spec"]["containers"][0];

    let account = format!(
        "{CORE}/serviceaccounts/{}/token",
        text(&template["spec"]["serviceAccountName"])
    );
    let token = request(&api, "POST", &account, json!({ "spec": {} })).await;
    let token = text(&token["status"]["token"]);
    eventually(async || {
        curl("GET", &api.url(&format!("{CORE}/pods")), token, Value::Null)
            .await
            .is_ok()
    })
    .await;
    for path in [&format!("{CORE}/secrets"), "api/v1/namespaces/default/pods"] {
        assert!(
            curl("GET", &api.url(path), token, Value::Null)
                .await
                .unwrap_err()
                .contains("forbidden")
        );
    }
    let files = tempfile::tempdir().unwrap();
    let akt = program("akt");
    let dir = files.path();
    shell(&format!(
        "cd {dir:?}; {akt:?} cert ca; {akt:?} cert node tls"
    ));

    let mut pods = Vec::new();
    for number in 0..set["spec"]["replicas"].as_u64().unwrap() {
        let [_, _, high, low] = std::process::id().to_be_bytes();
        let name = format!("bank-{number}");
        let ip = format!("127.{high}.{low}.{}", 31 + number);
        create_pod(&api, template, &name, &ip).await;
        let mut pod = Server::new("unshare --map-root-user --mount sh -e pod.sh".into());
        pod.write("pod.sh", &script(&api, template, &name, &ip, dir));
        pod.write("token", token);
        pod.write("namespace", "bank");
        pod.start("").await;
        if number == 0 {
            eventually(async || get(&probe(container, "livenessProbe", &ip)).await.is_ok()).await;
            assert!(
                get(&probe(container, "startupProbe", &ip))
                    .await
                    .unwrap_err()
                    .contains("starting")
            );
        }
        pods.push((pod, ip));
    }
    for (_, ip) in &pods {
        for name in ["startupProbe", "readinessProbe"] {
            eventually(async || get(&probe(container, name, ip)).await.is_ok()).await;
        }
    }

    let http = |pod: usize| format!("http://{}:{}", pods[pod].1, port(container, "http"));
    let accounts = format!("pod-test-{}-[1-12]", std::process::id());
    let deposit = format!(
        "curl -fsS --noproxy '*' -X POST -H 'Idempotency-Key: 1' '{}/{accounts}/deposit/5'",
        http(0)
    );
    assert_eq!(shell(&deposit), "5\n".repeat(12));
    pods[2].0.signal("TERM");
    let members = format!(
        "http://{}:{}/api/v1/tables/members",
        pods[0].1,
        port(container, "admin")
    );
    eventually(async || {
        let page: Value = serde_json::from_str(&get(&members).await.unwrap()).unwrap();
        let states = page["rows"]
            .as_array()
            .unwrap()
            .iter()
            .map(|row| [text(&row["node"]), text(&row["status"])]);
        states.eq([["bank-0", "up"], ["bank-1", "up"], ["bank-2", "left"]])
    })
    .await;
    assert_eq!(
        get(&format!("{}/{accounts}", http(1))).await.unwrap(),
        "5\n".repeat(12)
    );
}

/// Creates every object, and rejects unknown fields.
fn apply(api: &Api) {
    let folder =
        Path::new(&std::env::var("CARGO_MANIFEST_DIR").unwrap()).join("../deploy/kubernetes");
    let mut files: Vec<_> = folder
        .read_dir()
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    files.sort();
    for file in files {
        for object in std::fs::read_to_string(file).unwrap().split("\n---\n") {
            let field = |name| {
                object
                    .lines()
                    .find_map(|line| line.strip_prefix(name))
                    .unwrap()
            };
            let version = field("apiVersion: ");
            let plural = format!("{}s", field("kind: ").to_lowercase());
            let group = if version == "v1" { "api" } else { "apis" };
            let scope = if plural == "namespaces" {
                ""
            } else {
                "namespaces/bank/"
            };
            let url = api.url(&format!(
                "{group}/{version}/{scope}{plural}?fieldValidation=Strict"
            ));
            let response = shell(&format!(
                "curl -isS --fail-with-body --noproxy '*' --cacert {:?} --oauth2-bearer admin '{url}' \
                 -H 'Content-Type: application/yaml' --data-binary @- <<'END'\n{object}\nEND",
                certificate("ca.crt")
            ));
            assert!(
                !response.to_lowercase().contains("\nwarning:"),
                "{response}"
            );
        }
    }
}

/// The namespace's `restricted` policy must admit the pod.
async fn create_pod(api: &Api, template: &Value, name: &str, ip: &str) {
    let mut pod = template.clone();
    pod["metadata"]["name"] = name.into();
    let claim =
        json!({ "name": "data", "persistentVolumeClaim": { "claimName": format!("data-{name}") } });
    pod["spec"]["volumes"].as_array_mut().unwrap().push(claim);
    request(api, "POST", &format!("{CORE}/pods"), pod).await;
    let status = json!({ "status": { "phase": "Running", "podIP": ip, "podIPs": [{ "ip": ip }] } });
    request(api, "PATCH", &format!("{CORE}/pods/{name}/status"), status).await;
}

/// Returns the script of a pod. Pods share the network here, so each listens only on its own address.
fn script(api: &Api, template: &Value, name: &str, ip: &str, certificates: &Path) -> String {
    let container = &template["spec"]["containers"][0];
    let local = |value: &Value| {
        text(value)
            .replace("0.0.0.0", ip)
            .replace("$(POD_IP)", "$POD_IP")
    };
    let mut script = format!(
        "mount -n -t tmpfs tmpfs /var/run
         mount -n -t tmpfs tmpfs /var/lib
         mkdir -p /var/run/secrets/kubernetes.io
         ln -s \"$PWD\" /var/run/secrets/kubernetes.io/serviceaccount
         export KUBERNETES_SERVICE_HOST=127.0.0.1 KUBERNETES_SERVICE_PORT={}\n",
        api.port
    );
    for mount in container["volumeMounts"].as_array().unwrap() {
        let path = text(&mount["mountPath"]);
        script += &format!("mkdir -p {path}\n");
        if mount["name"] == "tls" {
            script += &format!("cp {certificates:?}/ca.crt {certificates:?}/tls.* {path}\n");
        }
    }
    let store = std::env::var("AKT_TEST_POSTGRES").unwrap();
    let sources = BTreeMap::from([
        ("status.podIP", ip),
        ("metadata.name", name),
        ("store-url", &store),
        ("admin-token", ADMIN_TOKEN),
    ]);
    for variable in container["env"].as_array().unwrap() {
        let from = &variable["valueFrom"];
        let value = match from["fieldRef"]["fieldPath"]
            .as_str()
            .or(from["secretKeyRef"]["key"].as_str())
        {
            Some(source) => sources[source].to_owned(),
            None => local(&variable["value"]),
        };
        script += &format!("export {}=\"{value}\"\n", text(&variable["name"]));
    }
    script
        + &format!(
            "exec {:?} {}\n",
            program("bank"),
            local(&container["args"][0])
        )
}

/// Returns the path of a program that `.ci/services` has built.
fn program(name: &str) -> PathBuf {
    akt_tests::support::programs_folder().join(name)
}

fn port<'a>(container: &'a Value, name: &str) -> &'a Value {
    let mut ports = container["ports"].as_array().unwrap().iter();
    &ports.find(|port| port["name"] == name).unwrap()["containerPort"]
}

fn probe(container: &Value, name: &str, ip: &str) -> String {
    let get = &container[name]["httpGet"];
    format!(
        "http://{ip}:{}{}",
        port(container, text(&get["port"])),
        text(&get["path"])
    )
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

async fn get(url: &str) -> Result<String, String> {
    curl("GET", url, ADMIN_TOKEN, Value::Null).await
}

async fn request(api: &Api, method: &str, path: &str, body: Value) -> Value {
    serde_json::from_str(&curl(method, &api.url(path), "admin", body).await.unwrap()).unwrap()
}

//! Policies for HTTP and QUIC callers, the verified caller, and the call hook.

use std::net::SocketAddr;
use std::time::Duration;

use akt::actor::{CallInfo, Caller, MessageContext, SendFault, as_service};
use akt::datacenter::{DatacenterConfig, InMemory, Trust};
use akt::grain::{GrainKind, IsActiveError};
use akt::prelude::*;
use akt::remote::{ActorKind, Permissions, RemoteBuilder, Spawnable};
use akt::testkit::TestKit;
use akt::{Client, Node};
use akt_tests::nodes::PATIENCE;
use akt_tests::support::{Wait, Warnings, eventually};
use serde_json::json;

use crate::http::client::{problem, reply};
use crate::http::fixtures::{
    Account, PHRASE, Probe, Review, Server, Vault, api, authenticate, bare, describe, host, member,
    runtime,
};

const ADA: &str = "Authorization: Bearer ada";

fn denied<T, E>() -> Result<T, AskError<E>> {
    Err(AskError::NotSent(SendFault::Unauthorized))
}

/// Lets anyone use the key `open`, or call a probe.
fn policy(call: &CallInfo) -> bool {
    match (call.kind(), call.method()) {
        ("Account", "withdraw") => panic!("a faulty policy"),
        ("Account", _) => call.key() == "open",
        ("Teller", method) => method == "caller" && call.key() == "/user/teller",
        (kind, _) => kind == "Probe",
    }
}

fn with_policy(remote: RemoteBuilder) -> RemoteBuilder {
    remote.authorize_call(policy)
}

fn addr(node: &Node) -> SocketAddr {
    node.cluster().local_node().addr
}

async fn client(name: &str, contact: &Node) -> Client {
    let client = Client::builder("shop").contacts([addr(contact)]);
    let client = client.identity(Identity::development_client(PHRASE, name).unwrap());
    client
        .remote(|remote| remote.bind("127.0.0.1:0"))
        .start()
        .await
        .unwrap()
}

#[actor(remote, name = "Teller")]
struct Teller;

impl Spawnable for Teller {
    type Args = ();
}

#[handlers]
impl Teller {
    #[handler]
    pub fn caller(&self, ctx: &Ctx<Self>) -> String {
        describe(&ctx.caller())
    }

    #[handler]
    pub fn secret(&self) {}
}

#[test]
fn router_refuses_before_it_activates() {
    let server = Server::single(|api| api.authorize(authenticate, policy));
    let get = |path: &str| server.begin("GET", path, &[ADA], "").response();
    for path in [
        "/Account/open/balance",
        "/Account/open/nothing",
        "/openapi.json",
    ] {
        let response = server.get(path);
        problem(&response, 401, "unauthenticated");
        assert!(response.head.contains("www-authenticate: bearer"));
    }
    for path in [
        "/Account/closed/balance",
        "/Account/closed/events",
        "/Review/1/status",
    ] {
        problem(&get(path), 403, "forbidden");
    }
    assert_eq!(server.activations(), 0);
    assert_eq!(reply(get("/Account/%6fpen/balance")), "0");
    assert_eq!(
        reply(get("/openapi.json"))["security"],
        json!([{ "credentials": [] }])
    );
}

#[test]
fn caller_reaches_the_owner_and_no_further() {
    let runtime = runtime();
    let owner = runtime.wait(member(host(), None).start()).unwrap();
    let entry = runtime.wait(member(bare(), Some(&owner)).start()).unwrap();
    for node in [owner, entry] {
        let router = api(node.system()).authorize(authenticate, policy);
        let server = Server::start(&runtime, node.system(), 0, router);
        let get = |path: &str| reply(server.begin("GET", path, &[ADA], "").response());
        assert_eq!(get("/Probe/1%2Fa/caller"), "ada/customer/");
        assert_eq!(get("/Probe/1%2Fa/relayed"), "internal false");
    }
    assert_eq!(reply(Server::public().get("/Probe/1%2Fa/caller")), "-/-/");
}

#[test]
fn hook_precedes_the_stored_reply() {
    let server = Server::single(|api| api.authorize(authenticate, |_| true));
    let open = |key: &str| {
        server.post_with(
            &format!("/Vault/{key}/open"),
            &[ADA, "Idempotency-Key: 1"],
            json!({}),
        )
    };
    let lock = |is_locked| {
        let vault = server.system.grain::<Vault>("ada".into());
        server.runtime.wait(as_service(vault.lock(is_locked)))
    };
    problem(&open("bob"), 403, "forbidden");
    problem(
        &server.post_with("/Vault/bob/open", &[ADA], json!({})),
        403,
        "forbidden",
    );
    assert_eq!(reply(open("ada")), 1);
    assert_eq!(lock(true), Ok(1));
    problem(&open("ada"), 403, "forbidden");
    assert_eq!(lock(false), Ok(1));
    assert_eq!(reply(open("ada")), 1);
}

#[test]
fn refused_reminder_is_retried() {
    TestKit::builder().grain::<Vault>().run(async |kit| {
        let vault = kit.grain::<Vault>("ada".into());
        let lock = |is_locked| as_service(vault.lock(is_locked));
        as_service(vault.open_later()).await.unwrap();
        assert_eq!(lock(true).await, Ok(0));
        assert_eq!(as_service(vault.open()).await, denied());
        kit.time().advance(Duration::from_secs(3610)).await;
        assert_eq!(lock(false).await, Ok(0));
        kit.time().advance(Duration::from_secs(600)).await;
        assert_eq!(lock(false).await, Ok(1));
    });
}

#[actor]
struct Door(u8);

#[handlers]
impl Door {
    #[handler]
    pub fn enter(&mut self) {
        self.0 += 1;
    }

    #[on(call)]
    fn has_room(&self, call: &CallInfo) -> bool {
        self.0 < 2 && call.caller().user() != Some("eve")
    }
}

#[test]
fn hook_sees_plain_local_calls() {
    TestKit::run(async |kit| {
        let door = kit.spawn(Door(0)).await.unwrap();
        let eve = MessageContext::new().with_caller(Caller::new("eve"));
        assert_eq!(eve.scope(async { door.enter().await }).await, denied());
        assert_eq!(
            [door.enter().await, door.enter().await, door.enter().await],
            [Ok(()), Ok(()), denied()]
        );
    });
}

#[actor]
struct Lobby;

#[handlers]
impl Lobby {
    #[handler]
    pub fn wait(&mut self, reply: Reply<String>, ctx: &mut Ctx<Self>) {
        let me = ctx.this();
        ctx.stash(me.caller().reply_to(reply)).unwrap();
        ctx.unstash();
    }

    #[handler]
    pub fn caller(&self, ctx: &Ctx<Self>) -> String {
        describe(&ctx.caller())
    }
}

#[test]
fn stashed_call_keeps_its_caller() {
    TestKit::run(async |kit| {
        let lobby = kit.spawn(Lobby).await.unwrap();
        let eve = MessageContext::new().with_caller(Caller::new("eve"));
        let caller = eve.scope(async { lobby.wait().await }).await;
        assert_eq!(caller.unwrap(), "eve/-/");
    });
}

#[grain(key = (String, String), name = "File")]
#[derive(Default)]
struct File;

#[handlers]
impl File {
    #[handler]
    pub fn read(&self) {}
}

#[tokio::test]
async fn is_active_finds_a_grain_on_any_host_and_activates_nothing() {
    // A stateless worker runs on its caller's node, whichever node owns its key.
    let files = || bare().grain_kind(GrainKind::<File>::default().stateless(2));
    let first = member(files(), None).start().await.unwrap();
    let second = member(files(), Some(&first)).start().await.unwrap();
    let frontend = member(bare(), Some(&first)).start().await.unwrap();
    let client = client("web", &frontend).await;
    let key = ("ada".to_owned(), "a".to_owned());
    assert_eq!(frontend.is_active::<File>(&key).await, Ok(false));
    assert_eq!(client.is_active::<File>(&key).await, Ok(false));
    assert_eq!(first.grains().count() + second.grains().count(), 0);

    let file = second.grain::<File>(key.clone());
    file.read().await.unwrap();
    for node in [&first, &second, &frontend] {
        assert_eq!(node.is_active::<File>(&key).await, Ok(true));
    }
    assert_eq!(client.is_active::<File>(&key).await, Ok(true));
    file.stop();
    let has_stopped = async || client.is_active::<File>(&key).await == Ok(false);
    eventually("the grain has stopped", has_stopped).await;

    let no_host = Err(IsActiveError::Ask(SendFault::NoSuchGrainKind.into()));
    assert_eq!(client.is_active::<Vault>(&key.0).await, no_host);
}

#[tokio::test]
async fn is_active_needs_a_policy_if_the_kind_has_a_hook() {
    let refused = Err(IsActiveError::Ask(SendFault::Unauthorized.into()));
    let ada = "ada".to_owned();
    let bob = "bob".to_owned();
    let node = member(host(), None).start().await.unwrap();
    let web = client("web", &node).await;
    assert_eq!(web.is_active::<Vault>(&ada).await, refused);
    assert_eq!(node.is_active::<Vault>(&ada).await, Ok(false));

    let policy = |call: &CallInfo| call.method() == "akt/is_active" && call.key() == "ada";
    let node = member(host(), None).remote(|remote| remote.authorize_call(policy));
    let node = node.start().await.unwrap();
    let web = client("web", &node).await;
    assert_eq!(web.is_active::<Vault>(&ada).await, Ok(false));
    assert_eq!(web.is_active::<Vault>(&bob).await, refused);
}

#[tokio::test]
async fn member_without_the_policy_of_the_others_warns_once() {
    let warnings = Warnings::capture();
    let mut nodes: Vec<Node> = Vec::new();
    for (has_policy, expected) in [(true, 0), (true, 0), (false, 1), (true, 0)] {
        let mut node = member(bare(), nodes.first());
        if has_policy {
            node = node.remote(with_policy);
        }
        nodes.push(node.start().await.unwrap());
        // A node checks the members before it publishes them.
        for node in &nodes {
            let members = node.cluster().wait_for_members(nodes.len(), PATIENCE);
            members.await.unwrap();
        }
        let logged = warnings.take();
        let count = logged.matches("sets `authorize_call`").count();
        assert_eq!(count, expected, "{logged}");
    }
}

#[tokio::test]
async fn member_without_the_policy_of_the_others_serves_no_client() {
    let owner = member(host(), None).start().await.unwrap();
    let web = client("web", &owner).await;
    let account = web.grain::<Account>("closed".into());
    assert_eq!(account.deposit(1).await, Ok(1));

    let strict = member(bare(), Some(&owner)).remote(with_policy);
    let strict = strict.start().await.unwrap();
    let members = owner.cluster().wait_for_members(2, PATIENCE);
    members.await.unwrap();
    assert_eq!(account.deposit(1).await, denied());
    let refused = Err(IsActiveError::Ask(SendFault::Unauthorized.into()));
    assert_eq!(web.is_active::<Account>(&"closed".into()).await, refused);
    let own = strict.grain::<Account>("closed".into());
    assert_eq!(own.deposit(1).await, Ok(2));

    strict.shutdown().await;
    let is_served = async || account.balance().await == Ok(2);
    eventually("no member has a policy", is_served).await;
}

#[tokio::test]
async fn member_that_allows_unchecked_calls_serves_during_a_deploy() {
    let owner = member(host(), None).remote(RemoteBuilder::allow_unchecked_calls);
    let owner = owner.start().await.unwrap();
    let strict = member(bare(), Some(&owner)).remote(with_policy);
    let _strict = strict.start().await.unwrap();
    let members = owner.cluster().wait_for_members(2, PATIENCE);
    members.await.unwrap();
    let web = client("web", &owner).await;
    let account = web.grain::<Account>("closed".into());
    assert_eq!(account.deposit(1).await, Ok(1));
}

#[tokio::test]
async fn client_with_a_members_certificate_is_no_member() {
    let node = member(host(), None).remote(with_policy);
    let node = node.start().await.unwrap();
    let client = Client::builder("shop")
        .contacts([addr(&node)])
        .identity(Identity::development(PHRASE).unwrap())
        .remote(|remote| remote.bind("127.0.0.1:0"));
    let client = client.start().await.unwrap();
    let account = |key: &str| client.grain::<Account>(key.into());
    assert_eq!(as_service(account("closed").deposit(1)).await, denied());
    assert_eq!(account("open").deposit(1).await, Ok(1));

    let probe = client.grain::<Probe>((1, "a".into()));
    let own = as_service(probe.caller()).await.unwrap();
    assert!(own.starts_with("-/-/"), "{own}");
    let named = Caller::new("ada").scope(probe.caller()).await.unwrap();
    assert!(named.starts_with("ada/-/"), "{named}");
}

#[tokio::test]
async fn key_cannot_borrow_the_text_of_another() {
    let node = member(bare().grain::<File>(), None);
    let node = node.remote(|remote| remote.authorize_call(|call| call.key().starts_with("ada/")));
    let node = node.start().await.unwrap();
    let client = client("web", &node).await;
    let file = |user: &str, path: &str| client.grain::<File>((user.into(), path.into()));
    assert_eq!(file("ada", "b/c").read().await, Ok(()));
    assert_eq!(file("ada/b", "c").read().await, denied());
}

#[tokio::test]
async fn policy_checks_clients_and_not_members() {
    let node = member(host(), None)
        .remote(with_policy)
        .actor(ActorKind::<Teller>::new(|_| Teller));
    let node = node.start().await.unwrap();
    let client = client("web", &node).await;
    let closed = client.grain::<Account>("closed".into());
    assert_eq!(closed.deposit(1).await, denied());
    assert_eq!(closed.deposit(1).idempotency_key("1").await, denied());
    assert_eq!(
        client.saga::<Review>("1").start(Review { pages: 1 }).await,
        denied()
    );
    let open = client.grain::<Account>("open".into());
    assert!(matches!(
        open.withdraw(1).await,
        Err(AskError::NotSent(SendFault::Unauthorized))
    ));
    assert_eq!(node.grains().count(), 0);
    assert_eq!(open.deposit(1).idempotency_key("1").await, Ok(1));
    assert_eq!(
        node.grain::<Account>("closed".into()).deposit(1).await,
        Ok(1)
    );

    node.spawn_global::<Teller>(())
        .name("teller")
        .await
        .unwrap();
    let by_name = client.lookup_global::<Teller>("teller").await.unwrap();
    for teller in [
        by_name,
        client.lookup_on_members::<Teller>("teller").await.unwrap(),
    ] {
        assert_eq!(teller.caller().await.unwrap(), "-/-/web");
        assert_eq!(teller.secret().await, denied());
    }
}

#[tokio::test]
async fn policy_checks_each_call_of_a_burst() {
    let node = member(host(), None).remote(with_policy);
    let node = node.start().await.unwrap();
    let client = client("web", &node).await;
    let open = client.grain::<Account>("open".into());
    for balance in 1..=32 {
        assert_eq!(open.deposit(1).await, Ok(balance));
    }
    assert!(matches!(
        open.withdraw(1).await,
        Err(AskError::NotSent(SendFault::Unauthorized))
    ));
}

/// The member that the client can reach has no policy, and does not know the kinds.
#[tokio::test]
async fn forwarded_call_keeps_its_origin() {
    let owner = member(host(), None).remote(|remote| with_policy(remote).max_connections(16, 0));
    let owner = owner.start().await.unwrap();
    let entry = member(bare(), Some(&owner)).start().await.unwrap();
    let client = client("web", &entry).await;
    let probe = client.grain::<Probe>((1, "a".into()));
    assert_eq!(probe.caller().await.unwrap(), "-/-/web");
    assert_eq!(
        client.grain::<Account>("closed".into()).balance().await,
        denied()
    );
    assert_eq!(client.members(), [addr(&entry)]);
}

#[test]
fn only_a_delegate_names_its_users() {
    let runtime = runtime();
    let node = member(host(), None).remote(|remote| {
        remote.authorize(|peer| match peer.names() == ["gateway"] {
            true => Permissions::CALL | Permissions::DELEGATE,
            false => peer.default_permissions(),
        })
    });
    let node = runtime.wait(node.start()).unwrap();
    for (name, status) in [("web", 403), ("gateway", 200)] {
        let client = runtime.wait(client(name, &node));
        let router = api(client.system()).authorize(authenticate, |_| true);
        let server = Server::start(&runtime, client.system(), 0, router);
        let seen = server.begin("GET", "/Probe/1%2Fa/caller", &[ADA], "");
        let seen = seen.response();
        assert_eq!(seen.status, status);
        if status == 200 {
            assert_eq!(reply(seen), "ada/customer/gateway");
        }
        let opened = server.post_with("/Vault/ada/open", &[ADA, "Idempotency-Key: 1"], json!({}));
        assert_eq!(opened.status, status);

        // A call that names nobody needs no delegate.
        let probe = client.grain::<Probe>((1, "a".into()));
        let anonymous = runtime.wait(Caller::anonymous().scope(probe.caller()));
        assert_eq!(anonymous.unwrap(), format!("-/-/{name}"));
        server.stop();
    }
}

#[tokio::test]
async fn user_reaches_another_datacenter_only_if_that_grants_delegate() {
    let plane = InMemory::new(Duration::from_secs(60));
    let start = async |name: &str, other: Trust| {
        let config = DatacenterConfig::new(name, plane.clone())
            .trust([other])
            .refresh_interval(Duration::from_millis(100));
        let node = member(host(), None).datacenter(config);
        node.start().await.unwrap()
    };
    let delegate = Permissions::CALL | Permissions::DELEGATE;
    let eu = start("eu", Trust::new("us").permissions(delegate)).await;
    let us = start("us", Trust::new("eu")).await;
    for (from, to, is_passed_on) in [(&us, "eu", true), (&eu, "us", false)] {
        let datacenter = from.datacenters().unwrap().get(to);
        let probe = datacenter.grain::<Probe>((1, "a".into()));
        eventually("they are connected", async || probe.caller().await.is_ok()).await;
        let seen = Caller::new("ada").scope(probe.caller()).await;
        if is_passed_on {
            assert!(seen.unwrap().starts_with("ada/"));
        } else {
            assert_eq!(seen, denied());
        }
    }
}

#[tokio::test]
async fn policy_checks_other_datacenters() {
    let plane = InMemory::new(Duration::from_secs(60));
    let start = async |name: &str, other: &str| {
        let config = DatacenterConfig::new(name, plane.clone())
            .trust([other])
            .refresh_interval(Duration::from_millis(100));
        let policy = |call: &CallInfo| call.caller().datacenter() == Some("us") && policy(call);
        let node = member(host(), None).datacenter(config);
        node.remote(|remote| remote.authorize_call(policy))
            .start()
            .await
            .unwrap()
    };
    let _eu = start("eu", "us").await;
    let us = start("us", "eu").await;
    let datacenters = us.datacenters().unwrap();
    let account = |key: &str| datacenters.get("eu").grain::<Account>(key.into());
    let connected = async {
        while account("open")
            .balance()
            .await
            .is_err_and(|error| error.is_transient())
        {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(PATIENCE, connected).await.unwrap();
    assert_eq!(account("open").deposit(1).await, Ok(1));
    assert_eq!(account("closed").deposit(1).await, denied());
}

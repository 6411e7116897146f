//! Certificate validation, rotation and revocation.

use akt::cluster::JoinError;
use akt::node::NodeError;
use akt::remote::{LookupError, RefusalReason};
use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, CertifiedIssuer, DnType,
    ExtendedKeyUsagePurpose, IsCa, KeyIdMethod, KeyPair, RevokedCertParams, SanType, date_time_ymd,
};

use super::*;

struct Authority(CertifiedIssuer<'static, KeyPair>);

impl Authority {
    fn new(name: &str) -> Self {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.distinguished_name.push(DnType::CommonName, name);
        Self(CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap())
    }

    /// Returns the authority, a certificate and its key.
    fn issue(&self, serial: u64, change: fn(&mut CertificateParams)) -> [String; 3] {
        let mut params = CertificateParams::new(["akt".to_owned()]).unwrap();
        let key = KeyPair::generate().unwrap();
        params.serial_number = Some(serial.into());
        change(&mut params);
        [
            self.0.pem(),
            params.signed_by(&key, &self.0).unwrap().pem(),
            key.serialize_pem(),
        ]
    }

    fn identity(&self, serial: u64, change: fn(&mut CertificateParams)) -> Identity {
        let [authority, certificate, key] = self.issue(serial, change);
        Identity::from_pem(&authority, &certificate, &key).unwrap()
    }

    fn revoke(&self, serial: u64) -> String {
        let time = date_time_ymd(2020, 1, 1);
        let revoked = RevokedCertParams {
            serial_number: serial.into(),
            revocation_time: time,
            reason_code: None,
            invalidity_date: None,
        };
        let list = CertificateRevocationListParams {
            this_update: time,
            next_update: date_time_ymd(2021, 1, 1),
            crl_number: serial.into(),
            issuing_distribution_point: None,
            revoked_certs: vec![revoked],
            key_identifier_method: KeyIdMethod::Sha256,
        };
        list.signed_by(&self.0).unwrap().pem().unwrap()
    }
}

async fn with(identity: Identity) -> Result<Node, Box<dyn std::error::Error>> {
    start(Remote::builder().bind("127.0.0.1:0").identity(identity)).await
}

fn expire_soon(params: &mut CertificateParams) {
    let now = Duration::from_secs(std::time::UNIX_EPOCH.elapsed().unwrap().as_secs());
    params.not_after = date_time_ymd(1970, 1, 1) + now + Duration::from_secs(6);
}

/// Returns the description of the refusal.
async fn until_refused(from: &Node, to: &Node) -> String {
    soon(async {
        loop {
            if let Err(LookupError::Refused {
                reason: RefusalReason::Identity,
                text,
                ..
            }) = from.remote.ping(to.addr()).await
            {
                return text.to_string();
            }
        }
    })
    .await
}

async fn until_connected(from: &Node, to: &Node) {
    soon(async { while from.remote.ping(to.addr()).await.is_err() {} }).await;
}

#[tokio::test]
async fn own_bad_certificate_fails_at_start_and_at_reload() -> TestResult {
    let authority = Authority::new("one");
    let running = with(authority.identity(1, |_| ())).await?;
    for (reason, identity) in [
        (
            "expired",
            authority.identity(1, |params| params.not_after = date_time_ymd(2020, 1, 1)),
        ),
        (
            "not valid for name",
            authority.identity(1, |_| ()).server_name("other")?,
        ),
        (
            "client authentication",
            authority.identity(1, |params| {
                params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth]
            }),
        ),
        (
            "Revoked",
            authority
                .identity(1, |_| ())
                .with_crls(&authority.revoke(1))?,
        ),
    ] {
        assert!(running.remote.set_identity(identity.clone()).is_err());
        let error = with(identity).await.err().unwrap().to_string();
        assert!(error.contains(reason), "{error}");
    }
    with(authority.identity(2, |_| ()))
        .await?
        .remote
        .ping(running.addr())
        .await?;
    Ok(())
}

#[tokio::test]
async fn revocation_closes_only_the_revoked_connection() -> TestResult {
    let authority = Authority::new("one");
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, authority.revoke(9))?;
    let server = with(authority.identity(1, |_| ()).with_crl_file(&file)?).await?;
    let good = with(authority.identity(2, |_| ())).await?;
    let bad = with(authority.identity(3, |_| ())).await?;
    let local = server.account().await?;
    let account = good
        .remote
        .lookup::<Account>(server.addr(), "account")
        .await?;
    local.suspend()?;
    let pending = account.deposit(1).into_future();
    bad.remote.ping(server.addr()).await?;

    std::fs::write(&file, authority.revoke(3))?;
    for (from, to) in [(&bad, &server), (&server, &bad)] {
        let text = until_refused(from, to).await;
        assert!(text.ends_with("replace the revoked certificate"), "{text}");
    }
    local.reinstate()?;
    assert_eq!(pending.await, Ok(1));
    bad.remote.set_identity(authority.identity(4, |_| ()))?;
    until_connected(&bad, &server).await;
    Ok(())
}

#[tokio::test]
async fn expiry_closes_the_connection_unless_the_peer_has_renewed() -> TestResult {
    let authority = Authority::new("one");
    let server = with(authority.identity(1, |_| ())).await?;
    let local = server.account().await?;
    let renewing = with(authority.identity(2, expire_soon)).await?;
    let expiring = with(authority.identity(3, expire_soon)).await?;
    let account = renewing
        .remote
        .lookup::<Account>(server.addr(), "account")
        .await?;
    expiring.remote.ping(server.addr()).await?;
    local.suspend()?;
    let pending = account.deposit(1).into_future();

    renewing
        .remote
        .set_identity(authority.identity(4, |_| ()))?;
    let text = until_refused(&expiring, &server).await;
    assert!(text.contains("renew the certificate"), "{text}");
    local.reinstate()?;
    assert_eq!(pending.await, Ok(1));
    Ok(())
}

#[tokio::test]
async fn renewal_counts_if_its_authority_is_trusted_later() -> TestResult {
    let old = Authority::new("old");
    let new = Authority::new("new");
    let trusting_both = |[_, certificate, key]: [String; 3]| {
        Identity::from_pem(&(old.0.pem() + &new.0.pem()), &certificate, &key)
    };
    let server = with(old.identity(1, |_| ())).await?;
    let local = server.account().await?;
    let renewing = with(old.identity(2, expire_soon)).await?;
    let expiring = with(old.identity(3, expire_soon)).await?;
    let account = renewing
        .remote
        .lookup::<Account>(server.addr(), "account")
        .await?;
    local.suspend()?;
    let pending = account.deposit(1).into_future();

    renewing
        .remote
        .set_identity(trusting_both(new.issue(4, |_| ()))?)?;
    // The renewal arrives during these round trips.
    expiring.remote.ping(server.addr()).await?;
    renewing.remote.ping(server.addr()).await?;
    server
        .remote
        .set_identity(trusting_both(old.issue(5, |_| ()))?)?;
    until_refused(&expiring, &server).await;
    local.reinstate()?;
    assert_eq!(pending.await, Ok(1));
    Ok(())
}

#[tokio::test]
async fn changed_files_are_reloaded() -> TestResult {
    let old = Authority::new("old");
    let new = Authority::new("new");
    let folder = tempfile::tempdir()?;
    let paths = ["ca.crt", "tls.crt", "tls.key"].map(|name| folder.path().join(name));
    let write = |authority: &Authority| {
        paths
            .iter()
            .zip(authority.issue(1, |_| ()))
            .try_for_each(|(path, text)| std::fs::write(path, text))
    };
    write(&old)?;
    let server = with(Identity::from_files(&paths[0], &paths[1], &paths[2])?).await?;
    let client = with(new.identity(2, |_| ())).await?;
    let text = until_refused(&client, &server).await;
    assert!(text.contains("the same authority"), "{text}");
    write(&new)?;
    until_connected(&client, &server).await;
    Ok(())
}

#[tokio::test]
async fn refusal_for_another_server_name_names_the_setting() -> TestResult {
    let authority = Authority::new("one");
    let other = authority.identity(1, |params| {
        params.subject_alt_names = vec![SanType::DnsName("other".try_into().unwrap())];
    });
    let server = with(other.server_name("other")?).await?;
    let client = with(authority.identity(2, |_| ())).await?;
    let text = until_refused(&client, &server).await;
    assert!(text.contains("`server_name`"), "{text}");
    Ok(())
}

#[tokio::test]
async fn refused_join_names_the_cause() -> TestResult {
    let seed = start(builder("right")?).await?;
    for (joiner, expected) in [
        (builder("wrong")?, RefusalReason::Identity),
        (
            builder("right")?.cluster_id("other"),
            RefusalReason::Cluster,
        ),
    ] {
        let joining = member_with(joiner)
            .seeds([seed.addr()])
            .join_timeout(Duration::from_secs(2));
        let error = joining.start().await.unwrap_err();
        assert!(
            matches!(error, NodeError::Join(JoinError::Refused { reason, .. }) if reason == expected),
            "{error}"
        );
    }
    Ok(())
}

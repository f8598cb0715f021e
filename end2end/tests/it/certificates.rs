//! Certificates reach every balancer, whether they come from files, from uploads or from ACME. `curl` verifies the
//! certificates that the balancers serve.

use std::{net::SocketAddrV4, path::Path, time::Duration};

use anyhow::{Context, Result, ensure};
use end2end::{
    balancer::Balancer,
    cluster::Cluster,
    curl::{curl, get, send},
    pebble::{Pebble, self_signed},
    waiting::until,
};
use serde_json::json;
use wire::certificates::PATH;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Starts a cluster with an app for these virtual hosts. The app has no instances, because the balancer needs no
/// backend to complete a TLS handshake.
async fn cluster_with(vhosts: &str) -> Result<Cluster> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    let app = json!({"id": "shop", "cmd": "sleep 1000", "instances": 0, "portDefinitions": [{"port": 0}],
        "labels": {"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": vhosts}});
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    Ok(cluster)
}

async fn balancer(cluster: &Cluster, host: u8, extra_flags: &[String]) -> Result<Balancer> {
    let secret =
        format!("--cluster_secret_file={}", cluster.data().join("cluster_secret").display());
    let flags: Vec<_> = extra_flags.iter().chain([&secret]).map(String::as_str).collect();
    Balancer::start(cluster, host, &flags).await
}

/// Waits until the balancer serves a certificate for `host` that verifies against `trusted`.
async fn serves(balancer: &Balancer, host: &str, trusted: &Path) -> Result<()> {
    let authority = format!("{host}:{}", Balancer::HTTPS_PORT);
    let (url, address) =
        (format!("https://{authority}/"), format!("{authority}:{}", balancer.ip()));
    let trusted = trusted.display().to_string();
    until(&format!("{address} has the certificate"), TIMEOUT, async || {
        curl(&["--http1.1", "--cacert", &trusted, "--resolve", &address, &url]).await.map(drop)
    })
    .await
    .with_context(|| balancer.log())
}

#[tokio::test]
async fn one_acme_certificate_is_served_by_all_balancers_and_outlives_them() -> Result<()> {
    let cluster = cluster_with("shop.test,wrong.test").await?;
    let entry = SocketAddrV4::new(cluster.network().address(31), Balancer::HTTP_PORT);
    let pebble =
        Pebble::start(cluster.network().address(40), entry, Duration::from_secs(3_600)).await?;
    pebble.break_validation("wrong.test").await?;
    let (flags, root) = (pebble.flags(), pebble.root());
    // The CA sends its challenges to this balancer. The balancer does not serve the app's group, so it never orders the
    // app's certificates itself. It therefore has to answer the challenges for orders that the other balancers placed.
    let other_group = [flags.as_slice(), &["--group=other".to_owned()]].concat();
    let _entry = balancer(&cluster, 31, &other_group).await?;
    let (first, second) = tokio::join!(
        Box::pin(balancer(&cluster, 32, &flags)),
        Box::pin(balancer(&cluster, 33, &flags))
    );
    let mut both = [first?, second?];
    for balancer in &both {
        serves(balancer, "shop.test", &root).await.with_context(|| pebble.log())?;
    }
    until("the list shows the certificate and the failure", TIMEOUT, async || {
        let list = get(&cluster.marathon(PATH)).await?.expect(200)?;
        let (shop, wrong) = (&list["certificates"][0], &list["certificates"][1]);
        ensure!(shop["source"] == "acme" && shop["expires_at"].is_string(), "{list}");
        ensure!(wrong["last_error"].to_string().contains("connection refused"), "{list}");
        Ok(())
    })
    .await?;

    for balancer in &mut both {
        balancer.stop().await?;
    }
    let third = balancer(&cluster, 34, &flags).await?;
    serves(&third, "shop.test", &root).await?;
    ensure!(pebble.issued() == 1, "{}", pebble.log());
    Ok(())
}

#[tokio::test]
async fn shared_and_uploaded_certificates_are_served_even_without_marathon() -> Result<()> {
    let mut cluster = cluster_with("shop.test,blog.test").await?;
    let folder = tempfile::tempdir()?;
    let (shop, blog) = (folder.path().join("shop.pem"), folder.path().join("blog.pem"));
    self_signed(&shop, "DNS:shop.test").await?;
    let mut first = balancer(&cluster, 31, &[format!("--ssl_certs={}", shop.display())]).await?;
    let second = balancer(&cluster, 32, &[]).await?;
    serves(&second, "shop.test", &shop).await.with_context(|| first.log())?;

    // Simulate an operator replacing the certificate file with a renewed one.
    self_signed(&shop, "DNS:shop.test").await?;
    serves(&second, "shop.test", &shop).await.with_context(|| first.log())?;
    first.stop().await?;

    self_signed(&blog, "DNS:blog.test").await?;
    let url = cluster.marathon(&format!("{PATH}/blog"));
    curl(&["-H", "Expect:", "-T", &blog.display().to_string(), &url]).await?.expect(200)?;
    serves(&second, "blog.test", &blog).await?;

    cluster.stop().await?;
    until("the balancer notices that Marathon is down", TIMEOUT, async || {
        let log = second.log();
        ensure!(log.contains("cannot update the certificates"), "{log}");
        Ok(())
    })
    .await?;
    serves(&second, "shop.test", &shop).await?;
    serves(&second, "blog.test", &blog).await
}

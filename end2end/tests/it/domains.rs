//! From an empty cluster to a site with a database behind HTTPS, in the browser alone. Then the command line adds a domain.
//!
//! Every name is in the cluster's own hosts file, and the authority is `pebble`, so nothing leaves loopback.

use std::{net::SocketAddrV4, path::Path, time::Duration};

use anyhow::{Context, Result, ensure};
use end2end::{
    axe,
    balancer::Balancer,
    browser::{Browser, BrowserProfile, hook},
    cluster::{Cluster, program},
    curl::{curl, send},
    data_folders::tasks,
    pebble::{Pebble, self_signed},
    waiting::until,
};
use serde_json::json;
use tokio::process::Command;

const TIMEOUT: Duration = Duration::from_secs(60);
const BALANCER: u8 = 31;

struct Site {
    cluster: Cluster,
    pebble: Pebble,
    folder: tempfile::TempDir,
}

#[tokio::test]
async fn a_site_gets_a_domain_with_https_without_a_restart() -> Result<()> {
    let mut cluster = Cluster::prepare(1, &[])?;
    let names = ["shop.test", "own.test", "cli.test"].map(|it| (it, BALANCER));
    cluster.name_hosts(&[&names[..], &[("astray.test", 77)]].concat())?;
    let entry = SocketAddrV4::new(cluster.network().address(BALANCER), Balancer::HTTP_PORT);
    let pebble =
        Pebble::start(cluster.network().address(40), entry, Duration::from_secs(90 * 86_400));
    let (pebble, ()) = tokio::try_join!(pebble, cluster.run())?;
    let site = Site { cluster, pebble, folder: tempfile::tempdir()? };
    let profile = BrowserProfile {
        window: (1440, 900),
        accepts_any_certificate: true,
        ..BrowserProfile::ENGLISH
    };
    Browser::run_with_hosts("domains", profile, site.cluster.hosts(), async |browser| {
        axe::install(browser).await?;
        let mut balancer = Box::pin(site.find_a_balancer(browser)).await?;
        Box::pin(site.create(browser)).await?;
        Box::pin(site.add_a_database(browser)).await?;
        let before = tasks(&site.cluster, "shop/web").await?;
        Box::pin(site.add_with_acme(browser)).await.with_context(|| balancer.log())?;
        Box::pin(site.add_with_an_upload(browser)).await.with_context(|| balancer.log())?;
        Box::pin(site.find_the_broken_leg(browser)).await?;
        Box::pin(site.use_the_command_line()).await.with_context(|| balancer.log())?;
        Box::pin(site.see_the_traffic(browser)).await?;
        Box::pin(site.set_a_password(browser)).await.with_context(|| balancer.log())?;
        ensure!(tasks(&site.cluster, "shop/web").await? == before, "an instance has restarted");
        let errors = browser.console_errors().await?;
        ensure!(
            errors.iter().all(|it| it.contains("422")),
            "the browser's console has errors: {errors:?}"
        );
        browser.go("http://shop.test:8880/").await?;
        ensure!(browser.script("return location.href").await? == "https://shop.test:8443/");
        browser.text("h1", |it| it.contains("nginx")).await?;
        balancer.kill().await?;
        browser.go(&site.cluster.marathon("/ui/domains")).await?;
        leg(browser, "balancers", "is out of contact").await
    })
    .await
}

async fn leg(browser: &Browser, name: &str, words: &str) -> Result<()> {
    browser.long_text(&hook(&format!("leg-{name}")), words).await.map(drop)
}

impl Site {
    async fn find_a_balancer(&self, browser: &Browser) -> Result<Balancer> {
        browser.go(&self.cluster.marathon("/ui/apps")).await?;
        browser.click(&hook("nav-domains")).await?;
        browser.text(&hook("no-balancer"), |it| it.contains("ekiden init --lb")).await?;
        axe::check(browser).await?;
        let secret = format!(
            "--cluster_secret_file={}",
            self.cluster.data().join("cluster_secret").display()
        );
        let balancer =
            Balancer::start(&self.cluster, BALANCER, &[&secret, "--group=external"]).await?;
        browser.gone(&hook("no-balancer"), TIMEOUT).await?;
        Ok(balancer)
    }

    /// The app has no label of a balancer.
    async fn create(&self, browser: &Browser) -> Result<()> {
        let web = json!({"id": "/shop/web", "cpus": 0.1, "mem": 64, "networks": [{"mode": "container/bridge"}],
            "container": {"docker": {"image": "docker.io/nginx"}, "portMappings": [{"containerPort": 80}]}});
        browser.click(&hook("nav-apps")).await?;
        browser.click(&hook("btn-create-app")).await?;
        browser.click(&hook("json-toggle")).await?;
        browser.paste(&hook("json-editor"), &web.to_string()).await?;
        browser.click(&hook("btn-submit-app")).await?;
        self.cluster.settled("shop/web", 1).await.map(drop)
    }

    /// The site restarts for it, and moves to the cluster's network.
    async fn add_a_database(&self, browser: &Browser) -> Result<()> {
        let image = tokio::task::spawn_blocking(xtask::images::make_postgres).await??;
        browser.go(&self.cluster.marathon("/ui/apps")).await?;
        browser.click(&hook("new-database")).await?;
        browser.type_into("#database-subject", "/shop/db").await?;
        browser.type_into("#database-image", image).await?;
        browser.choose("#database-app", "/shop/web").await?;
        browser.click(&hook("dialog-confirm")).await?;
        browser.text("h1", |it| it == "db").await?;
        self.cluster.settled("shop/db", 1).await?;
        let web = self.cluster.settled("shop/web", 1).await?;
        ensure!(!web["env"]["DATABASE_URL"].is_null(), "the site has no database: {web}");
        Ok(())
    }

    async fn open_the_form(&self, browser: &Browser, name: &str) -> Result<()> {
        browser.go(&self.cluster.marathon("/ui/apps/shop/web")).await?;
        browser.click(&hook("open-add-domain")).await?;
        browser.type_into("#add-name", name).await
    }

    async fn add_with_acme(&self, browser: &Browser) -> Result<()> {
        self.open_the_form(browser, "Shop.test").await?;
        browser.click(&hook("other-authority")).await?;
        browser.type_into("#add-directory", &self.pebble.directory()).await?;
        browser.paste("#add-root", &self.pebble.server_certificate()?).await?;
        browser.click(&hook("btn-add-domain")).await?;
        browser.text(&hook("form-errors"), |it| it.contains("without your agreement")).await?;
        axe::check(browser).await?;
        browser.click("#add-terms").await?;
        browser.click(&hook("btn-add-domain")).await?;
        leg(browser, "certificate", "Valid for 89 days. Renews itself.").await?;
        leg(browser, "name", &format!("Leads to {}.", self.cluster.network().address(BALANCER)))
            .await?;
        leg(browser, "balancers", "ports 8880 and 8443").await?;
        leg(browser, "app", "1 of 1").await?;
        browser.text(&hook("domain-url"), |it| it == "https://shop.test:8443/").await?;
        self.serves("shop.test", &self.pebble.root()).await
    }

    async fn add_with_an_upload(&self, browser: &Browser) -> Result<()> {
        let file = self.folder.path().join("own.pem");
        self_signed(&file, "DNS:own.test").await?;
        let other = json!({"id": "/a", "cmd": "true", "instances": 0});
        send("POST", &self.cluster.marathon("/v2/apps"), &other).await?.expect(201)?;
        self.open_the_form(browser, "astray.test").await?;
        browser.click("#add-own").await?;
        browser.click(&hook("btn-add-domain")).await?;
        browser.text(&hook("form-errors"), |it| it.contains("No earlier upload")).await?;
        browser.find(&hook("pem-files")).await?.send_keys(file.to_string_lossy().as_ref()).await?;
        until("the file is read", TIMEOUT, async || {
            ensure!(browser.value("#add-pem").await?.contains("PRIVATE KEY"));
            Ok(())
        })
        .await?;
        browser.click(&hook("btn-add-domain")).await?;
        browser.text(&hook("form-errors"), |it| it.contains("not for astray.test")).await?;
        browser.type_into("#add-name", "own.test").await?;
        browser.click(&hook("btn-add-domain")).await?;
        leg(browser, "certificate", "Uploaded").await?;
        self.serves("own.test", &file).await
    }

    async fn find_the_broken_leg(&self, browser: &Browser) -> Result<()> {
        self.pebble.break_validation("astray.test").await?;
        // After an addition the form offers all apps, and the choice stays.
        browser.find("#add-target [value^='/a ']").await?;
        ensure!(browser.value("#add-target").await? == "/shop/web :80");
        browser.type_into("#add-name", "astray.test").await?;
        browser.click(&hook("btn-add-domain")).await?;
        browser.text(&hook("obstacle"), |it| it == "The name leads elsewhere").await?;
        let right = self.cluster.network().address(BALANCER).to_string();
        browser.text(&hook("records"), |it| it.contains(&right)).await?;
        leg(browser, "certificate", "The order has failed").await?;
        browser.click(&hook("check-again")).await?;
        axe::check(browser).await?;
        browser.keep_screenshot("domains-broken").await?;
        browser.click(&hook("open-domain-change")).await?;
        browser.click("#dialog-proxied").await?;
        browser.click("#dialog-none").await?;
        axe::check(browser).await?;
        browser.click(&hook("dialog-confirm")).await?;
        browser.gone(&hook("obstacle"), TIMEOUT).await?;
        browser.click(&hook("open-domain-remove")).await?;
        browser.click(&hook("dialog-confirm")).await?;
        browser.text(&hook("domain-counts"), |it| it.starts_with("2 domains")).await.map(drop)
    }

    async fn use_the_command_line(&self) -> Result<()> {
        let run = async |line: &str, succeeds: bool, wanted: &str| {
            let mut ekiden = Command::new(program()?);
            ekiden.arg("domain").args(line.split(' ')).env_clear();
            let output = ekiden.env("EKIDEN_URL", self.cluster.marathon("")).output().await?;
            let text = String::from_utf8([output.stdout, output.stderr].concat())?;
            ensure!(output.status.success() == succeeds && text.contains(wanted), "{line}: {text}");
            Ok(())
        };
        run("settings --email ops@shop.test", true, &self.pebble.directory()).await?;
        run("add cli.test /shop/web", true, "cli.test").await?;
        self.serves("cli.test", &self.pebble.root()).await?;
        run("check CLI.test", true, "Renews itself").await?;
        run("add astray.test /shop/web --https none", true, "Set the record: astray.test A")
            .await?;
        run("check astray.test", false, "the name leads elsewhere").await?;
        run("add astray.test /a --force", true, "It is served by HTTP").await?;
        run("remove astray.test", true, "Removed").await?;
        run("list /shop", true, "own.test").await
    }

    async fn see_the_traffic(&self, browser: &Browser) -> Result<()> {
        browser.go(&self.cluster.marathon("/ui/apps/shop/web")).await?;
        browser.text(&hook("address-vhost"), |it| it.contains("https://shop.test:8443/")).await?;
        until("the first chart has requests", TIMEOUT, async || {
            self.serves("shop.test", &self.pebble.root()).await?;
            let first = "return [...document.querySelectorAll('.chart-head')].slice(0, 3).map(it => it.textContent).join()";
            let heads = browser.script(first).await?.to_string().replace(' ', "");
            ensure!(heads.starts_with("\"Requests") && heads.contains("(5xx)0%,") && heads.contains("ms"), "{heads}");
            Ok(())
        })
        .await?;
        browser.keep_screenshot("domains-traffic").await?;
        axe::check(browser).await
    }

    async fn set_a_password(&self, browser: &Browser) -> Result<()> {
        browser.go(&self.cluster.marathon("/ui/domains?domain=cli.test")).await?;
        browser.long_text(&hook("requests"), "GET").await?;
        browser.click(&hook("open-domain-change")).await?;
        browser.type_into("#dialog-user", "ann").await?;
        browser.type_into("#dialog-password", "tiger").await?;
        browser.click(&hook("dialog-confirm")).await?;
        browser.text(&hook("route"), |it| it.contains("ann")).await?;
        axe::check(browser).await?;
        browser.keep_screenshot("domains-settings").await?;
        let ip = self.cluster.network().address(BALANCER);
        let url = format!("https://{ip}:{}/", Balancer::HTTPS_PORT);
        until("only the password passes", TIMEOUT, async || {
            for (login, status) in [("ann:lion", 401), ("ann:tiger", 200)] {
                let reply = curl(&["-k", "-H", "Host: cli.test", "--user", login, &url]).await?;
                ensure!(reply.status == status, "{login}: {reply:?}");
            }
            Ok(())
        })
        .await
    }

    /// Waits until the app answers for `host`, with a certificate that verifies against `trusted`.
    async fn serves(&self, host: &str, trusted: &Path) -> Result<()> {
        let authority = format!("{host}:{}", Balancer::HTTPS_PORT);
        let address = format!("{authority}:{}", self.cluster.network().address(BALANCER));
        let (trusted, url) = (trusted.display().to_string(), format!("https://{authority}/"));
        until(&format!("{url} answers"), TIMEOUT, async || {
            let reply =
                curl(&["--http1.1", "--cacert", &trusted, "--resolve", &address, &url]).await?;
            ensure!(reply.status == 200 && reply.body.contains("nginx"), "{reply:?}");
            Ok(())
        })
        .await
    }
}

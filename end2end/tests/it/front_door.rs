//! A compose project behind domains: with a wildcard certificate and a password, without an open port of its own, through an
//! upgrade without a health check, and beside a gRPC server.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::net::SocketAddrV4;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::balancer::Balancer;
use end2end::cluster::Cluster;
use end2end::curl::{Reply, curl, send};
use end2end::pebble::Pebble;
use end2end::waiting::until;
use end2end::{clients, fixture};
use serde_json::json;

use crate::additions::succeeds;
use crate::command_line::shell::Shell;

const TIMEOUT: Duration = Duration::from_secs(60);
const BALANCER: u8 = 31;
const DNS_PORT: u16 = 8_053;

struct Site {
    cluster: Cluster,
    shell: Shell,
    pebble: Pebble,
    balancer: Balancer,
}

#[tokio::test]
async fn domains_are_the_only_way_in_and_an_upgrade_without_a_check_loses_no_request() -> Result<()>
{
    let site = Box::pin(Site::start()).await?;
    let journey = async {
        site.deploy(1).await?;
        site.serves("any.apps.test", "version 1").await.with_context(|| site.pebble.log())?;
        site.keeps_strangers_out().await?;
        site.upgrades().await?;
        site.reaches_a_port_that_the_file_lacks().await?;
        site.stops_first_once_its_folder_is_written().await?;
        site.opens_a_port_for_ipv6().await?;
        site.carries_grpc().await?;
        site.stays_closed_after_a_restore().await
    };
    Box::pin(journey).await.with_context(|| site.balancer.log())
}

impl Site {
    async fn start() -> Result<Self> {
        let cluster = Cluster::start(1).await?;
        let at = |port| SocketAddrV4::new(cluster.network().address(BALANCER), port);
        let (ip, lifetime) = (cluster.network().address(40), Duration::from_hours(90 * 24));
        // The authority asks the balancer, as the user's NS record makes a real one do.
        let pebble =
            Pebble::start_with_resolver(ip, at(Balancer::HTTP_PORT), lifetime, at(DNS_PORT))
                .await?;
        let secret = cluster.data().join("cluster_secret");
        let mut flags = Vec::from(pebble.flags());
        flags.push(format!("--cluster_secret_file={}", secret.display()));
        flags.extend(["--group=external".to_owned(), format!("--acme_dns_port={DNS_PORT}")]);
        let flags = Vec::from_iter(flags.iter().map(String::as_str));
        let balancer = Balancer::start(&cluster, BALANCER, &flags).await?;
        Ok(Self { shell: Shell::new(&cluster)?, cluster, pebble, balancer })
    }

    async fn deploy(&self, version: u8) -> Result<String> {
        let file = fixture("compose/front-door.yaml");
        succeeds(&self.shell, &format!("VERSION={version} ekiden deploy '{}'", file.display()))
            .await
    }

    /// `target` is a host, with or without a path.
    async fn visit(&self, target: &str, more: &[&str]) -> Result<Reply> {
        let (host, path) = target.split_once('/').unwrap_or((target, ""));
        let authority = format!("{host}:{}", Balancer::HTTPS_PORT);
        let address = format!("{authority}:{}", self.balancer.ip());
        let (root, url) =
            (self.pebble.root().display().to_string(), format!("https://{authority}/{path}"));
        curl(&[&["--cacert", &root, "--resolve", &address, &url], more].concat()).await
    }

    async fn serves(&self, target: &str, words: &str) -> Result<()> {
        until(&format!("{target} answers"), TIMEOUT, async || {
            let reply = self.visit(target, &[]).await?;
            ensure!(reply.body.contains(words), "{reply:?}");
            Ok(())
        })
        .await
    }

    async fn says(&self, line: &str, words: &str) -> Result<String> {
        until(line, TIMEOUT, async || {
            let printed = succeeds(&self.shell, line).await?;
            ensure!(printed.contains(words), "{printed}");
            Ok(printed)
        })
        .await
    }

    async fn keeps_strangers_out(&self) -> Result<()> {
        for (login, status) in [("ann:lion", 401), ("ann:tiger", 200)] {
            let reply = self.visit("private.apps.test/?token=sesame", &["--user", login]).await?;
            ensure!(reply.status == status, "{login}: {reply:?}");
        }
        let log = self.says("ekiden domain logs private.apps.test", " 200 ").await?;
        ensure!(
            log.contains(" 401 ") && !log.contains("sesame") && !log.contains("tiger"),
            "{log}"
        );

        let web = self.cluster.app("shop/web").await?;
        ensure!(web["tasks"][0]["ports"] == json!([]), "it has a host port: {web}");
        let by_id =
            curl(&["-H", "X-Marathon-App-Id: /shop/web", &self.balancer.url(9_091, "/")]).await?;
        ensure!(by_id.status != 200, "{by_id:?}");
        let sockets = format!(
            "ss -Hltun src {} | grep -o ':[0-9][0-9]*' | sort -u | xargs",
            self.balancer.ip()
        );
        until("the balancer has no other port", TIMEOUT, async || {
            let open = succeeds(&self.shell, &sockets).await?;
            ensure!(open == ":8443 :8880 :9090 :9091\n", "{open}");
            Ok(())
        })
        .await
    }

    async fn upgrades(&self) -> Result<()> {
        let (workers, is_over) =
            (self.balancer.admin("/_haproxy_getpids").await?, Cell::new(false));
        let visits = async {
            let mut pages = BTreeSet::new();
            while !is_over.get() {
                pages.insert(self.visit("any.apps.test", &[]).await?.body.trim().to_owned());
            }
            anyhow::Ok(pages)
        };
        let upgrade = async {
            self.deploy(2).await?;
            is_over.set(true);
            anyhow::Ok(())
        };
        let (pages, ()) = tokio::try_join!(visits, upgrade)?;
        ensure!(pages.iter().eq(["version 1", "version 2"]), "{pages:?}");
        ensure!(self.balancer.admin("/_haproxy_getpids").await? == workers, "HAProxy has reloaded");
        Ok(())
    }

    async fn reaches_a_port_that_the_file_lacks(&self) -> Result<()> {
        let add =
            "ekiden domain add admin.apps.test/old /shop/web --port 81 --https own --strip-prefix";
        succeeds(&self.shell, add).await?;
        self.serves("admin.apps.test/old/", "orders").await?;
        succeeds(&self.shell, "ekiden domain add admin.apps.test /shop/web --https own").await?;
        self.serves("admin.apps.test", "version 2").await?;
        self.says("ekiden domain status admin.apps.test/old", " ms").await?;
        succeeds(&self.shell, "ekiden domain set admin.apps.test/old --maintenance 'Back at <3'")
            .await?;
        self.serves("admin.apps.test/old/", "Back at &lt;3").await?;
        succeeds(&self.shell, "ekiden domain set admin.apps.test/old --unset maintenance").await?;
        self.serves("admin.apps.test/old/", "orders").await
    }

    async fn stops_first_once_its_folder_is_written(&self) -> Result<()> {
        let (before, is_over) = (self.cluster.running("busybox").await?.len(), Cell::new(false));
        let watch = async {
            while !is_over.get() {
                ensure!(
                    self.cluster.running("busybox").await?.len() <= before,
                    "two containers have the folder"
                );
            }
            anyhow::Ok(())
        };
        let upgrade = async {
            // The deploy follows so soon that no report has told Marathon of the write.
            succeeds(&self.shell, "ekiden exec /shop/web touch /notes/written").await?;
            self.deploy(3).await.map(|_| is_over.set(true))
        };
        tokio::try_join!(watch, upgrade)?;
        self.serves("any.apps.test", "version 3").await
    }

    async fn opens_a_port_for_ipv6(&self) -> Result<()> {
        let port = std::net::TcpListener::bind("[::1]:0")?.local_addr()?.port();
        let service = format!(
            r#"{{image: busybox, command: httpd -f -p 80 -h /etc, ports: ["[::]:{port}:80"]}}"#
        );
        let file = format!("name: six\nservices:\n  web: {service}");
        succeeds(&self.shell, &format!("echo '{file}' > six.yaml; ekiden deploy six.yaml")).await?;
        self.says(&format!("curl -s --noproxy '*' http://[::1]:{port}/hosts"), "localhost")
            .await
            .map(drop)
    }

    async fn stays_closed_after_a_restore(&self) -> Result<()> {
        let (backup, set) = (
            self.cluster.data().join("open.backup"),
            "ekiden domain set admin.apps.test --allow 192.0.2.0/24",
        );
        self.cluster.manage(&["backup", &backup.to_string_lossy()]).await?;
        succeeds(&self.shell, set).await?;
        self.serves("admin.apps.test", "403 Forbidden").await?;
        self.cluster.restore_master(&backup).await?;
        self.says("ekiden status", "the allowed networks of admin.apps.test.").await?;
        ensure!(
            self.visit("admin.apps.test", &[]).await?.status == 403,
            "the restore has opened the domain"
        );
        Ok(())
    }

    async fn carries_grpc(&self) -> Result<()> {
        let script = format!("/usr/bin/python3 -B '{}'", clients::file("grpc_echo.py")?.display());
        let app = json!({"id": "/echo", "cmd": format!("exec {script} serve $HOST $PORT0"), "cpus": 0.1, "mem": 256,
            "domains": [{"name": "echo.apps.test", "https": "own", "settings": {"h2c": true}}]});
        send("POST", &self.cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
        let (ip, root) = (self.balancer.ip(), self.pebble.root());
        let ask = format!(
            "{script} ask {ip}:{} echo.apps.test '{}'",
            Balancer::HTTPS_PORT,
            root.display()
        );
        self.says(&ask, "ONE\nTWO\nOUT_OF_RANGE no more\n").await.map(drop)
    }
}

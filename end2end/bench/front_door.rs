//! Whether a request to a domain is ever lost or repeated, and how soon a change of a domain is served.

pub(crate) mod proxies;
mod visitor;
pub(crate) mod wake;

use std::cell::Cell;
use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::balancer::Balancer;
use end2end::cluster::Cluster;
use end2end::crowd::Crowd;
use end2end::plain_http::{exchange, request};
use end2end::waiting::until;
use futures_util::future::{join_all, try_join_all};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep};

use self::visitor::{Tally, Visitor};
use crate::journeys::{IMAGE, authority};
use crate::{Row, median};

const TIMEOUT: Duration = Duration::from_secs(120);
const POLL: Duration = Duration::from_millis(10);
/// These sleep side by side, each so many times.
const SLEEPERS: usize = 10;
const CYCLES: usize = 20;
const UPGRADES: usize = 20;
const RELOADS: usize = 100;
const BURSTS: u32 = 20;
const CLIENTS: usize = 8;

/// A cluster with a balancer.
struct Site {
    cluster: Cluster,
    balancer: Balancer,
    marathon: String,
    /// The balancer's address for HTTP.
    entry: String,
}

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let site = Box::pin(Site::start()).await?;
    let mut rows = Vec::new();
    for (what, tally) in [
        (format!("{} cycles of sleep", SLEEPERS * CYCLES), Box::pin(site.sleep_cycles()).await?),
        (format!("{UPGRADES} upgrades without a check"), Box::pin(site.upgrades()).await?),
        (format!("{RELOADS} reloads"), Box::pin(site.reloads()).await?),
        (
            format!("{BURSTS} bursts to an instance that closes idle connections after 2 s"),
            Box::pin(site.idle_closes()).await?,
        ),
    ] {
        rows.push(Row {
            what: format!("requests lost or repeated in {what} (goal 0)"),
            ours: tally.summary(),
            floor: "-".to_owned(),
        });
    }
    rows.extend(Box::pin(site.changes()).await?);
    Ok(rows)
}

/// A service on the cluster's network without a check, which waits for `pause` seconds before it listens.
fn container(name: &str, pause: f32) -> Value {
    json!({
        "id": name, "cpus": 0.1, "mem": 32, "networks": [{"name": "ekiden"}], "taskKillGracePeriodSeconds": 0,
        "args": ["sh", "-c", format!("echo up > /index.html; sleep {pause}; exec httpd -f -p 80 -h /")],
        "container": {"docker": {"image": IMAGE}}, "service": {"dockerDefaults": true},
        "domains": [{"name": format!("{name}.test"), "port": 80, "https": "none"}],
    })
}

impl Site {
    async fn start() -> Result<Self> {
        let cluster = Cluster::start(1).await?;
        let balancer = Balancer::start(&cluster, 100, &[]).await?;
        let (marathon, entry) =
            (authority(&cluster)?, format!("{}:{}", balancer.ip(), Balancer::HTTP_PORT));
        Ok(Self { cluster, balancer, marathon, entry })
    }

    /// Returns once the deployment has ended.
    async fn put(&self, app: &Value) -> Result<()> {
        request(&self.marathon, "PUT", "/v2/apps?partialUpdate=false", &json!([app]).to_string())
            .await?;
        self.cluster.idle().await
    }

    async fn status(&self, host: &str) -> Result<u16> {
        Ok(exchange(TcpStream::connect(&self.entry).await?, host, "GET", "/", "").await?.0)
    }

    async fn serves(&self, host: &str) -> Result<()> {
        until(host, TIMEOUT, async || {
            ensure!(self.status(host).await? == 200);
            Ok(())
        })
        .await
    }

    /// Runs an app that notes each request in the journal of `tally`.
    async fn echo(&self, name: &str, tally: &Tally, change: impl FnOnce(&mut Value)) -> Result<()> {
        let mut app = Crowd::app();
        (app["id"], app["healthChecks"], app["portDefinitions"]) =
            (name.into(), json!([]), json!([{"port": 0}]));
        (app["env"]["JOURNAL"], app["domains"]) =
            (json!(tally.journal()), json!([{"name": format!("{name}.test"), "https": "none"}]));
        change(&mut app);
        self.put(&app).await?;
        self.serves(&format!("{name}.test")).await
    }

    async fn falls_asleep(&self, name: &str) -> Result<()> {
        let (start, path) = (Instant::now(), format!("{}?scope=/{name}", wire::scaling::PATH));
        while serde_json::from_str::<Value>(&request(&self.marathon, "GET", &path, "").await?)?["apps"]
            [0]["instances"]
            != 0
        {
            ensure!(start.elapsed() < TIMEOUT, "/{name} stays awake");
            sleep(POLL).await;
        }
        Ok(())
    }

    /// The requests begin when Marathon has decided, so they arrive before, while and after the balancer loses its server.
    async fn sleep_cycles(&self) -> Result<Tally> {
        let (tally, names) =
            (Tally::new()?, Vec::from_iter((0..SLEEPERS).map(|it| format!("sleeper{it}"))));
        for name in &names {
            self.echo(name, &tally, |it| it["autoscale"] = wake::RULE.parse().unwrap_or_default())
                .await?;
        }
        let cycles = async |name: &String| {
            for _ in 0..CYCLES {
                self.falls_asleep(name).await?;
                join_all((0..20).map(async |it| {
                    sleep(Duration::from_millis(3) * it).await;
                    Visitor::new(&self.entry, name, &tally).ask("POST").await;
                }))
                .await;
            }
            anyhow::Ok(())
        };
        try_join_all(names.iter().map(cycles)).await?;
        for name in &names {
            request(&self.marathon, "DELETE", &format!("/v2/apps/{name}"), "").await?;
        }
        Ok(tally)
    }

    /// Keeps some visitors asking for as long as `work` takes.
    async fn visited(
        &self,
        (method, name): (&str, &str),
        tally: &Tally,
        work: impl Future<Output = Result<()>>,
    ) -> Result<()> {
        let is_over = Cell::new(false);
        let visits = join_all((0..CLIENTS).map(async |_| {
            let mut visitor = Visitor::new(&self.entry, name, tally);
            while !is_over.get() {
                visitor.ask(method).await;
            }
        }));
        let work = async {
            let outcome = work.await;
            is_over.set(true);
            outcome
        };
        tokio::join!(visits, work).1
    }

    async fn upgrades(&self) -> Result<Tally> {
        let (tally, mut app) = (Tally::new()?, container("upgraded", 0.5));
        self.put(&app).await?;
        self.serves("upgraded.test").await?;
        let upgrades = async {
            for version in 0..UPGRADES {
                app["env"] = json!({"VERSION": version.to_string()});
                self.put(&app).await?;
            }
            Ok(())
        };
        self.visited(("GET", "upgraded"), &tally, upgrades).await.map(|()| tally)
    }

    async fn reloads(&self) -> Result<Tally> {
        let (tally, admin) = (Tally::new()?, format!("{}:9090", self.balancer.ip()));
        self.echo("reloaded", &tally, |_| ()).await?;
        let reloads = async {
            for _ in 0..RELOADS {
                let before = self.balancer.admin("/_haproxy_getpids").await?;
                request(&admin, "POST", "/_mlb_signal/hup", "").await?;
                until("HAProxy has a new worker", TIMEOUT, async || {
                    let workers = self.balancer.admin("/_haproxy_getpids").await?;
                    ensure!(workers.split_whitespace().any(|it| !before.contains(it)));
                    Ok(())
                })
                .await?;
            }
            Ok(())
        };
        self.visited(("POST", "reloaded"), &tally, reloads).await.map(|()| tally)
    }

    async fn idle_closes(&self) -> Result<Tally> {
        let tally = Tally::new()?;
        self.echo("closing", &tally, |it| it["env"]["CLOSES_IDLE"] = "1".into()).await?;
        for burst in 0..BURSTS {
            join_all(
                (0..50)
                    .map(async |_| Visitor::new(&self.entry, "closing", &tally).ask("POST").await),
            )
            .await;
            sleep(Duration::from_millis(1_980) + Duration::from_millis(2) * burst).await;
        }
        Ok(tally)
    }

    async fn changes(&self) -> Result<Vec<Row>> {
        let others = (0..100).map(|app| {
            let domains = (0..10).map(|it| json!({"name": format!("d{it}.a{app}.test"), "https": "none"}));
            json!({"id": format!("/other{app}"), "cmd": "true", "instances": 0, "domains": Vec::from_iter(domains)})
        });
        request(&self.marathon, "PUT", "/v2/apps", &Value::from_iter(others).to_string()).await?;
        let path = format!("{}/changed.test", wire::domains::PATH);
        let change = async |settings: &Value, status: u16| {
            let (start, body) = (
                Instant::now(),
                json!({"app": "/reloaded", "https": "none", "settings": settings}),
            );
            request(&self.marathon, "PUT", &path, &body.to_string()).await?;
            while self.status("changed.test").await? != status {
                ensure!(start.elapsed() < TIMEOUT, "{settings} is not served");
                sleep(POLL / 5).await;
            }
            Ok(start.elapsed().as_secs_f64() * 1e3)
        };
        let mut rows = Vec::new();
        for (what, settings, status) in [
            ("a maintenance page", json!({"maintenance": "Soon"}), 503),
            ("allowed networks, which take a reload", json!({"allow": ["192.0.2.0/24"]}), 403),
        ] {
            let mut times = Vec::new();
            for _ in 0..10 {
                change(&json!({}), 200).await?;
                times.push(change(&settings, status).await?);
            }
            let what =
                format!("a change to one of 1,000 domains, until it is served (goal 1 s): {what}");
            rows.push(Row { what, ours: median(times), floor: "-".to_owned() });
        }
        Ok(rows)
    }
}

//! Tells Marathon how this balancer is, where it listens, how many requests each app has had, how the apps that are
//! being upgraded answer, and how many requests those have in flight that scale themselves.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use host::clock::Clock;
use tokio::net::UnixListener;
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::debug;
use web::consumers::HEARTBEAT;
use wire::consumers::{Abilities, Balancer, Heartbeat, UpgradeTraffic};

use super::admin::Status;
use super::control::Control;
use super::feed::Latest;
use super::in_flight::Gauge;
use super::plan::{Plan, Settings};
use super::requests::{self, Journal};
use super::totals::Tally;
use super::traffic::Meter;

/// The shortest pause between two counts of the requests in flight.
const COUNT_PAUSE: Duration = Duration::from_millis(200);
/// The longest, after which the last count would be too old for a heartbeat.
const LONGEST_COUNT_PAUSE: Duration = Duration::from_millis(1_500);

/// The shortest pause between two readings of the totals. A reload loses what has come since the last.
const TOTALS_PAUSE: Duration = Duration::from_secs(1);

/// The source of the heartbeats.
pub(super) struct Pulse {
    settings: Arc<Settings>,
    /// As far as they follow from the flags.
    abilities: Abilities,
    tally: watch::Sender<Tally>,
    control: Control,
    status: watch::Receiver<Status>,
    upgrades: watch::Sender<Vec<UpgradeTraffic>>,
    gauge: watch::Sender<Gauge>,
    log: UnixListener,
    journal: Mutex<Journal>,
}

impl Pulse {
    pub(super) fn new(
        settings: Arc<Settings>,
        abilities: Abilities,
        control: Control,
        status: watch::Receiver<Status>,
    ) -> anyhow::Result<Self> {
        Ok(Self {
            log: requests::listen(&control)?,
            journal: Mutex::default(),
            settings,
            abilities,
            tally: watch::Sender::default(),
            control,
            status,
            upgrades: watch::Sender::default(),
            gauge: watch::Sender::default(),
        })
    }

    pub(super) fn heartbeat(&self, own_ip: Option<std::net::IpAddr>) -> Heartbeat {
        let (status, settings) = (self.status.borrow(), &self.settings);
        let mut journal = self.journal.lock().unwrap_or_else(PoisonError::into_inner);
        let closed = status
            .plan
            .services
            .iter()
            .filter(|it| it.binds.is_empty() && !it.is_on_machine && !it.is_unlisted);
        let balancer = Balancer {
            ips: settings.ips.iter().copied().take(Balancer::MAX_ENTRIES).collect(),
            own_ip,
            groups: settings.groups.iter().take(Balancer::MAX_ENTRIES).cloned().collect(),
            http_port: settings.http_port,
            https_port: settings.https_port,
            allows_raw_labels: settings.allows_raw_labels,
            closed: closed.take(Balancer::MAX_ENTRIES).map(|it| it.backend.clone()).collect(),
            published: Some(
                status.plan.published_ports().into_iter().take(Balancer::MAX_ENTRIES).collect(),
            ),
            refused: status.plan.refused.iter().take(Balancer::MAX_ENTRIES).cloned().collect(),
            upgrades: self.upgrades.borrow().clone(),
            in_flight: self.gauge.borrow().figures(Clock.now()),
            abilities: Some(Abilities {
                has_http: !status.plan.lacks_http,
                has_https: !status.plan.certificates.is_empty(),
                is_https_taken: status.plan.warnings.iter().any(|it| it.subject == "https"),
                is_detached: status.plan.is_detached,
                ..self.abilities.clone()
            }),
            totals: self.tally.borrow().totals(),
            domains: journal.figures(Clock.wall().as_millis().unsigned_abs()),
            requests: journal.take_requests(),
            lost_protections: status.lost_protections.clone(),
        };
        Heartbeat { problem: status.problem(), balancer: Some(balancer) }
    }

    /// Resolves once the published ports or the one for HTTPS are no longer as they are now. Users wait to hear of that.
    pub(super) fn news(&self) -> impl Future<Output = ()> + use<> {
        let mut status = self.status.clone();
        let ports = |it: &Status| {
            (it.plan.published_ports(), it.plan.certificates.is_empty(), it.plan.is_detached)
        };
        let known = ports(&status.borrow());
        async move {
            if status.wait_for(|it| ports(it) != known).await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Never returns. It runs beside the heartbeats, so that a slow HAProxy does not make the balancer look dead.
    pub(super) async fn keep_measuring(&self, routes: watch::Receiver<Latest>) {
        tokio::join!(
            self.keep_counting(&routes),
            self.keep_comparing(&routes),
            self.keep_adding(),
            requests::follow(&self.log, &self.journal),
            self.keep_naming()
        );
    }

    /// Tells the journal which domains there are.
    async fn keep_naming(&self) {
        let (mut status, mut known) = (self.status.clone(), Arc::<Plan>::default());
        loop {
            let plan = Arc::clone(&status.borrow_and_update().plan);
            if !Arc::ptr_eq(&plan, &known) && plan.services != known.services {
                self.journal.lock().unwrap_or_else(PoisonError::into_inner).follow(&plan);
            }
            known = plan;
            if status.changed().await.is_err() {
                return;
            }
        }
    }

    async fn keep_adding(&self) {
        loop {
            let (started, plan) = (Clock.now(), Arc::clone(&self.status.borrow().plan));
            match self.control.current_backends().await {
                Ok((worker, table)) => self.tally.send_modify(|it| it.read(worker, &table, &plan)),
                Err(error) => debug!("could not count the requests: {error:#}"),
            }
            sleep((Clock.now().duration_since(started) * 20).max(TOTALS_PAUSE)).await;
        }
    }

    async fn keep_counting(&self, routes: &watch::Receiver<Latest>) {
        let mut followed = None;
        loop {
            let (started, latest) = (Clock.now(), routes.borrow().clone().unwrap_or_default());
            let (applied, plan) = {
                let status = self.status.borrow();
                (status.revision, Arc::clone(&status.plan))
            };
            let state = Some((latest.revision, applied, plan.services.len()));
            if std::mem::replace(&mut followed, state) != state {
                self.gauge.send_modify(|it| it.follow(&latest, &plan));
            }
            if !self.gauge.borrow().is_idle() {
                match self.control.backends().await {
                    Ok(tables) => self.gauge.send_modify(|it| it.read(Clock.now(), &tables)),
                    Err(error) => debug!("could not count the requests in flight: {error:#}"),
                }
            }
            // With thousands of backends, a count takes HAProxy a while.
            let took = Clock.now().duration_since(started);
            sleep((took * 10).clamp(COUNT_PAUSE, LONGEST_COUNT_PAUSE)).await;
        }
    }

    async fn keep_comparing(&self, routes: &watch::Receiver<Latest>) {
        let mut meters = BTreeMap::<(String, String), Meter>::new();
        loop {
            let latest = routes.borrow().clone().unwrap_or_default();
            let plan = Arc::clone(&self.status.borrow().plan);
            let (mut earlier, mut measured) = (std::mem::take(&mut meters), Vec::new());
            let upgrades = latest.apps.iter().filter_map(|app| Some((app, app.upgrade.as_ref()?)));
            for (app, upgrade) in upgrades.take(Balancer::MAX_ENTRIES).collect::<Vec<_>>() {
                let key = (app.id.clone(), upgrade.version.clone());
                let mut meter = earlier.remove(&key).unwrap_or_default();
                match self.tables(&plan, &app.id).await {
                    Ok(tables) if tables.is_empty() => {}
                    Ok(tables) => measured.push(meter.read(Clock.now(), &app.id, upgrade, &tables)),
                    Err(error) => debug!("could not count the requests to {}: {error:#}", app.id),
                }
                meters.insert(key, meter);
            }
            self.upgrades.send_replace(measured);
            sleep(HEARTBEAT).await;
        }
    }

    async fn tables(&self, plan: &Plan, app: &str) -> anyhow::Result<Vec<String>> {
        let mut tables = Vec::new();
        for service in &plan.services {
            if service.is_http && service.app == app {
                tables.push(self.control.servers_of(&service.backend).await?);
            }
        }
        Ok(tables)
    }
}

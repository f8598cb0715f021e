//! The loop that applies the latest routes to HAProxy and detects which tasks have drained.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use host::readiness;
use host::trouble::Trouble;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep};
use tracing::{debug, error, info, warn};
use wire::domains::Https;
use wire::routes::{Report, Routes};

use super::admin::Status;
use super::certificates::{Certificates, Served};
use super::control::Control;
use super::domains::Domain;
use super::feed::Latest;
use super::haproxy::{Haproxy, Refused};
use super::machine::{self, Machine};
use super::plan::{Plan, Service, Settings, identifier};
use super::refusals::Refusals;
use super::servers::Loaded;
use super::tunnel;

/// Retry interval for ports that are in use and for failed changes.
const RETRY: Duration = Duration::from_secs(2);
/// Interval for resolving host names again and for rechecking the raw labels that HAProxy rejected.
const REFRESH: Duration = Duration::from_secs(30);
const DRAIN_POLL: Duration = Duration::from_millis(100);
/// Pause before restarting HAProxy after its master process has died, so that the old workers can release their ports.
const RESTART_PAUSE: Duration = Duration::from_millis(200);

pub(super) struct Channels {
    pub(super) routes: watch::Receiver<Latest>,
    pub(super) drained: watch::Sender<Report>,
    pub(super) status: watch::Sender<Status>,
    pub(super) reload: Arc<Notify>,
}

pub(super) struct Balancer<'a> {
    settings: Arc<Settings>,
    haproxy: &'a mut Haproxy,
    certificates: Certificates,
    machine: Machine,
    refusals: Refusals,
    loaded: Loaded,
    /// Set while the configuration of the running HAProxy worker may differ from `loaded`.
    must_reload: bool,
}

impl<'a> Balancer<'a> {
    pub(super) fn new(
        settings: Arc<Settings>,
        haproxy: &'a mut Haproxy,
        certificates: Certificates,
    ) -> Self {
        let (machine, loaded) = (Machine::default(), Loaded::default());
        Self {
            settings,
            haproxy,
            certificates,
            machine,
            refusals: Refusals::default(),
            loaded,
            must_reload: true,
        }
    }

    /// Runs the balancer loop. Returns only if the initial start of HAProxy fails.
    pub(super) async fn run(&mut self, channels: Channels) -> Result<()> {
        let Channels { mut routes, drained, status, reload } = channels;
        routes.changed().await.context("the feed of routes has ended")?;
        let (mut files, control) = (self.certificates.files(), self.haproxy.control.clone());
        let mut trouble = Trouble::default();
        let (mut is_ready, mut refreshed) = (false, Instant::now());
        loop {
            if refreshed.elapsed() >= REFRESH {
                self.machine.refresh();
                self.refusals.refresh();
                refreshed = Instant::now();
            }
            let other_authority = self.certificates.other_authority();
            let latest = routes.borrow_and_update().clone();
            let revision = latest.as_ref().map(|routes| routes.revision);
            let (latest, certificates) =
                (latest.unwrap_or_default(), files.borrow_and_update().clone());
            let draining: &[String] = match self.apply(&latest, &certificates).await {
                Ok(()) => {
                    trouble.ended();
                    self.publish(revision, &status);
                    &latest.draining
                }
                Err(error) if !is_ready => return Err(error),
                Err(error) => {
                    let problem = format!("{error:#}");
                    if trouble.failed(&problem) {
                        error!("could not apply the routes: {problem}");
                    }
                    status.send_modify(|status| {
                        (status.haproxy_problem, status.is_refused) =
                            (Some(problem), error.is::<Refused>())
                    });
                    &[]
                }
            };
            if !is_ready {
                info!(
                    "the load balancer is ready on {:?}",
                    self.settings.addresses(self.settings.http_port)
                );
                readiness::report();
                is_ready = true;
            }
            // Report the drained tasks once before waiting. Otherwise a steady flow of changes could keep interrupting
            // the wait below, and no report would be sent.
            let mut is_drained = report_drained(&control, draining, &drained).await;
            let wait = async {
                let started = Instant::now();
                while !is_drained && started.elapsed() < RETRY {
                    sleep(DRAIN_POLL).await;
                    is_drained = report_drained(&control, draining, &drained).await;
                }
                tokio::time::sleep_until(started + RETRY).await;
            };
            tokio::select! {
                            () = wait => {}
                            Ok(()) = routes.changed() => {}
                            Ok(()) = files.changed() => {}
                            () = other_authority => {}
                            () = reload.notified() => {
                                self.machine.refresh();
            (self.refusals, self.must_reload) = (Refusals::default(), true);
                            }
                            exit = self.haproxy.ended() => {
                                warn!("HAProxy ended with {exit}; starting it again");
                                sleep(RESTART_PAUSE).await;
                            }
                        }
        }
    }

    async fn apply(&mut self, routes: &Routes, certificates: &[Served]) -> Result<()> {
        if !self.haproxy.is_running() {
            (self.loaded, self.must_reload) = (Loaded::default(), true);
            self.haproxy.inherited.clear();
        }
        let members =
            if routes.encrypting.is_empty() { &routes.attached } else { &routes.encrypting };
        let own = self.machine.own_among(members).await;
        let inside = (!members.is_empty()).then(|| tunnel::through(routes, &own));
        let routes = inside.as_ref().unwrap_or(routes);
        let mut plan =
            Plan::new(&self.settings, routes, self.machine.resolve(&self.settings, routes).await);
        plan.is_detached = own.is_empty() && inside.is_some();
        if plan.is_detached {
            plan.warn(
                "network",
                if routes.encrypting.is_empty() { tunnel::DETACHED } else { tunnel::OUTSIDE }
                    .to_owned(),
            );
        }
        plan.certificates = certificates.iter().map(|it| self.haproxy.relative(it)).collect();
        plan.lacks_authority = !self.certificates.has_authority();
        self.refusals.review(&plan).await?;
        self.refusals.remove_from(&mut plan);
        let inherited = &self.haproxy.inherited;
        let running =
            (self.haproxy.is_running() && inherited.is_empty()).then_some(&self.loaded.plan);
        machine::close_taken_ports(&self.settings, &mut plan, running, inherited).await;
        if self.change_servers(&plan).await {
            return Ok(());
        }
        let outcome = self.reload(plan.clone()).await;
        // Even if the reload fails (on a full disk, say), update the server list of the running HAProxy worker.
        // Marathon waits only a limited time before it kills a draining task, and HAProxy must stop using the task by
        // then.
        if outcome.is_err()
            && let Some((commands, after)) = self.loaded.change_towards(&self.settings, &plan)
        {
            match self.haproxy.control.change(&commands).await {
                Ok(()) => self.loaded = after,
                Err(_) => self.must_reload = true,
            }
        }
        outcome
    }

    async fn reload(&mut self, mut plan: Plan) -> Result<()> {
        self.refusals.find(self.haproxy, &self.settings, &plan).await?;
        self.refusals.remove_from(&mut plan);
        if self.change_servers(&plan).await {
            return Ok(());
        }
        self.must_reload = true;
        self.haproxy.load(&self.settings, &plan).await?;
        info!("HAProxy has loaded a configuration with {} backends", plan.services.len());
        (self.loaded, self.must_reload) = (Loaded::new(plan), false);
        Ok(())
    }

    /// Tries to apply `plan` without a reload, and returns whether that worked.
    async fn change_servers(&mut self, plan: &Plan) -> bool {
        let change = self.loaded.change_to(&self.settings, plan).filter(|_| !self.must_reload);
        let Some((commands, mut after)) = change else { return false };
        let control = &self.haproxy.control;
        let outcome = async {
            for certificate in self.loaded.new_certificates(plan) {
                control.load_certificate(&certificate).await?;
            }
            control.change(&commands).await?;
            for server in after.surplus().into_iter().filter(|_| !commands.is_empty()) {
                if control.delete_server(&server).await? {
                    after.forget(&server);
                }
            }
            anyhow::Ok(())
        };
        match outcome.await {
            Ok(()) => self.loaded = after,
            Err(error) => {
                warn!("could not update HAProxy in place; reloading HAProxy instead: {error:#}");
                self.must_reload = true;
            }
        }
        !self.must_reload
    }

    fn publish(&self, revision: Option<u64>, status: &watch::Sender<Status>) {
        let (plan, before) = (&self.loaded.plan, status.borrow().clone());
        for warning in plan.warnings.difference(&before.plan.warnings) {
            warn!("{}: {}", warning.subject, warning.message);
        }
        if revision != before.revision
            || (&plan.services, plan.lacks_authority)
                != (&before.plan.services, before.plan.lacks_authority)
        {
            // An order fails unless HAProxy passes its challenge on.
            let ordering = plan.services.iter().filter(|_| !plan.lacks_authority);
            let hosts = ordering.flat_map(|Service { options, .. }| {
                let ordered = options.domains.iter().filter(|it| it.https == Https::Auto);
                options
                    .vhosts
                    .iter()
                    .cloned()
                    .chain(ordered.flat_map(Domain::hosts).map(str::to_owned))
            });
            self.certificates.routes_changed(hosts.collect());
        }
        let plan = Arc::new(plan.clone());
        status.send_modify(|status| {
            (status.revision, status.plan, status.haproxy_problem) = (revision, plan, None);
            status.is_refused = false;
        });
    }
}

/// Reports which of the tasks in `draining` are no longer used by any HAProxy worker. Returns whether that is true of
/// every task in `draining`.
async fn report_drained(
    control: &Control,
    draining: &[String],
    report: &watch::Sender<Report>,
) -> bool {
    let mut drained = Vec::new();
    if !draining.is_empty() {
        match control.busy_servers().await {
            Ok(busy) => drained
                .extend(draining.iter().filter(|task| !busy.contains(&identifier(task))).cloned()),
            Err(error) => debug!("could not count the connections: {error:#}"),
        }
    }
    let all_drained = drained.len() == draining.len();
    if report.borrow().drained != drained {
        report.send_replace(Report { drained, ..Report::default() });
    }
    all_drained
}

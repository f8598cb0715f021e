//! Sends a deploy that the cluster has planned, and waits for its outcome.
//!
//! A project is one request. Anything else goes through Marathon's API, with its semantics and its records of changes.

use anyhow::{Context as _, Result, bail};
use console_data::AppRow;
use http::Method;
use model::PathId;
use wire::jobs::Job;
use wire::projects::{DeployKind, Plan};
use wire::volumes::DATA_PARAMETER;

use super::{Request, show};
use crate::apps::definition::Definition;
use crate::apps::order::Order;
use crate::apps::wait::{Wait, summary};
use crate::apps::{Api, Interrupted, jobs};
use crate::flags::DeployFlags;
use crate::output::{GREEN, note, paint};

pub(super) struct Sender<'a> {
    pub(super) api: &'a Api,
    pub(super) request: &'a Request<'a>,
    pub(super) plan: &'a Plan,
    pub(super) flags: &'a DeployFlags,
}

/// Stores the jobs that change, in the plan's order.
pub(super) async fn store_jobs(
    api: &Api,
    definition: &Definition,
    plan: &Plan,
) -> Result<Vec<Job>> {
    let (listed, mut stored) = (definition.jobs(), Vec::new());
    for job in &plan.jobs {
        let Some((id, json)) = listed.iter().find(|(id, _)| id.as_str() == job.id) else {
            continue;
        };
        // Storing the same definition twice does no harm, so this can be repeated during a failover.
        let path = format!("{}{id}", wire::jobs::PATH);
        let answer = api.client.read(Method::PUT, &path, serde_json::to_vec(json)?).await;
        stored.push(answer.with_context(|| format!("cannot deploy {id}"))?);
    }
    Ok(stored)
}

impl Sender<'_> {
    pub(super) async fn send_and_wait(&self) -> Result<()> {
        if self.request.kind == DeployKind::Project {
            return Box::pin(self.send_project()).await;
        }
        // The jobs come first, since the deployment of the apps may wait for them.
        for job in Box::pin(store_jobs(self.api, self.request.definition, self.plan)).await? {
            note(&jobs::outlook(&job));
        }
        if self.request.kind == DeployKind::Job { Ok(()) } else { Box::pin(self.send_apps()).await }
    }

    fn query(&self) -> String {
        format!("force={}&{DATA_PARAMETER}={}", self.flags.force, self.flags.data.choice().name())
    }

    /// Waits for all apps of the file.
    fn wait(&self) -> Wait<'_> {
        let mut wait = Wait::new(self.api, self.request.id(), self.flags.waiting);
        wait.apps = self.request.definition.apps().map(|part| part.id.to_string()).collect();
        wait.gives_way = self.request.kind == DeployKind::Project;
        wait
    }

    /// Waits for the apps that change.
    fn wait_for_changes(&self) -> Wait<'_> {
        let mut wait = self.wait();
        wait.apps = self.plan.apps.iter().map(|app| app.id.clone()).collect();
        (wait.rolls_back, wait.is_brief) = (self.flags.rollback, self.request.is_brief);
        wait
    }

    /// An app, a pod or a group.
    async fn send_apps(&self) -> Result<()> {
        let Self { api, request: Request { definition, kind, .. }, flags, .. } = *self;
        let id = self.request.id();
        let whole = if *kind == DeployKind::App { "&partialUpdate=false" } else { "" };
        let path = format!("{}?{}{whole}", definition.parts[0].kind.path(id), self.query());
        let order = Order::new(Method::PUT, path).with(&definition.body());
        if !self.plan.apps.is_empty() {
            return self.wait_for_changes().carry_out(&order).await;
        }
        let running = api.deployments(id).await?.into_iter().next();
        // The settings of a group can change although none of its apps does.
        let is_sent = flags.force || *kind == DeployKind::Group;
        let own = if is_sent { Some(order.send(api, id).await?) } else { None };
        let wait = self.wait();
        if wait.apps.is_empty() && !definition.jobs().is_empty() {
            return Ok(());
        }
        // The request does change apps if the running deployment has been rolled back meanwhile. Otherwise it ends at
        // once, and the outcome is that of the running one.
        let has_changed = own.is_some()
            && api.changes(id).await?.iter().any(|change| {
                Some(&change.deployment_id) == own.as_ref() && change.duration_ms != Some(0)
            });
        let awaited = if has_changed { own } else { running.or(own.filter(|_| flags.force)) };
        wait.join(awaited.as_deref()).await
    }

    async fn send_project(&self) -> Result<()> {
        let Self { api, request, plan, .. } = *self;
        if plan.is_empty {
            return Box::pin(self.wait_until_running(None)).await;
        }
        let path = format!("{}{}?{}", wire::projects::PATH, request.id(), self.query());
        let order = Order::new(Method::PUT, path).with(&request.body);
        let deployment = order.send(api, request.id()).await?;
        for job in show::stored_jobs(request.definition, plan) {
            if (!request.is_brief || !job.schedules.is_empty())
                && let Ok(Some(job)) = api.find_job(&PathId::parse(&job.id)?).await
            {
                note(&jobs::outlook(&job));
            }
        }
        if plan.apps.is_empty() && plan.runs.is_empty() {
            return Box::pin(self.wait_until_running(Some(&deployment))).await;
        }
        Box::pin(self.follow(&deployment)).await
    }

    /// Waits for the deployment of a project, and prints the output of the jobs that it has run.
    async fn follow(&self, deployment: &str) -> Result<()> {
        let Self { api, request: Request { definition, migrations, .. }, plan, flags } = *self;
        let mut wait = self.wait_for_changes();
        // `Done` is about all services, as with `docker compose up --wait`. But a change is not rolled back because a
        // service fails that it has not touched.
        if !flags.rollback {
            let services =
                definition.apps().filter(|part| definition.json_of(part)["service"].is_object());
            wait.apps.extend(services.map(|part| part.id.to_string()));
        }
        let outcome = wait.join(Some(deployment)).await;
        if flags.waiting.detach || outcome.as_ref().is_err_and(|error| error.is::<Interrupted>()) {
            return outcome;
        }
        // Scripts read the addresses from standard output, so a migration that has succeeded keeps its output to its log.
        let is_shown =
            |job: &&String| outcome.is_err() || !(migrations.contains(job) || flags.keeps_stdout());
        for job in plan.runs.iter().filter(is_shown) {
            let shown = Box::pin(jobs::print_run_for(api, &PathId::parse(job)?, deployment)).await;
            if let (Err(error), Ok(())) = (shown, &outcome) {
                bail!(error.context(format!("{job} has run, but its output cannot be shown")));
            }
        }
        outcome
    }

    /// No app of the project changes, so it is enough that all run. `own` is the deployment that has changed the rest.
    async fn wait_until_running(&self, own: Option<&str>) -> Result<()> {
        let (id, wait) = (self.request.id(), self.wait());
        let running = self.api.deployments(id).await?.into_iter().next();
        if self.flags.waiting.detach || running.is_some() {
            return wait.join(running.as_deref().or(own)).await;
        }
        let rows = self.api.rows(id).await?;
        if !rows.iter().filter(|row| wait.apps.contains(&row.id)).all(is_settled) {
            return wait.join(None).await;
        }
        if !rows.is_empty() {
            note(&format!("{} {id}: {}", paint(GREEN, "Done."), summary(&rows)));
        }
        Ok(())
    }
}

/// Whether the row alone shows that the app runs. Any other app is watched for some seconds.
fn is_settled(row: &AppRow) -> bool {
    let AppRow { tally, concern, step, per_agent, .. } = row;
    // A service's row says how long it has run, so watching it takes no time unless it has just started.
    let is_up = row.service.is_none() && tally.running >= tally.wanted && tally.unhealthy == 0;
    is_up && concern.is_none() && step.is_none() && (tally.wanted > 0 || per_agent.is_none())
}

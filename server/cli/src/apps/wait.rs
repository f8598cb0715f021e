//! Waits for a deployment, shows its progress, and explains its failure.
//!
//! It polls, so it has no state in a master, and goes on with any other.

mod judge;
mod services;

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use console_data::{Activity, AppRow, escape};
use http::Method;
use model::{PathId, Timestamp};
use tokio::time::{Instant, sleep, timeout};
use wire::attention::Subject;
use wire::changes::{self, Change, Outcome};
use wire::logs::{self, Page};
use wording::Lang::En;
use wording::attention::brief;

pub(super) use self::judge::summary;
use self::judge::{Judge, Verdict};
use super::order::Order;
use super::{Api, causes};
use crate::client::Failure;
use crate::flags::Waiting;
use crate::output::{GREEN, note, paint, print, warn};
use crate::progress::Progress;

const POLL: Duration = Duration::from_millis(250);
/// The most causes that a failure is explained with.
const MAX_CAUSES: usize = 10;

/// A signal has ended the command. Says what goes on without it.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Interrupted(pub(super) String);

pub(super) struct Wait<'a> {
    api: &'a Api,
    scope: &'a PathId,
    flags: Waiting,
    /// The apps that must run. Trouble elsewhere in a group is not this change's.
    pub(super) apps: BTreeSet<String>,
    pub(super) rolls_back: bool,
    /// Whether it is for a project, whose next deploy replaces a failing deployment by itself.
    pub(super) gives_way: bool,
    /// Whether a log gets a line only now and then, rather than for each change.
    pub(super) is_brief: bool,
}

impl<'a> Wait<'a> {
    pub(super) fn new(api: &'a Api, scope: &'a PathId, flags: Waiting) -> Self {
        Self {
            api,
            scope,
            flags,
            apps: [scope.to_string()].into(),
            rolls_back: false,
            gives_way: false,
            is_brief: false,
        }
    }

    pub(super) async fn carry_out(&self, order: &Order) -> Result<()> {
        self.join(Some(&order.send(self.api, self.scope).await?)).await
    }

    /// Waits for a deployment that has begun, or without one for the apps to run.
    pub(super) async fn join(&self, deployment: Option<&str>) -> Result<()> {
        if self.flags.detach {
            return print(&deployment.map(|it| format!("{it}\n")).unwrap_or_default());
        }
        tokio::select! {
            biased;
            Ok(_) = host::shutdown::requested(false) => bail!(Interrupted(format!(
                "Stopped waiting. The deployment goes on{}; `ekiden app list {}` shows it.",
                if self.rolls_back { ", without --rollback" } else { "" },
                self.scope
            ))),
            outcome = Box::pin(self.conclude(deployment)) => outcome,
        }
    }

    async fn conclude(&self, deployment: Option<&str>) -> Result<()> {
        let (scope, verdict) = (self.scope, self.watch(deployment).await?);
        let problem = match verdict {
            Verdict::Done => return self.report().await,
            Verdict::AwaitsPromotion => {
                note(&format!(
                    "The new version of {scope} runs, and waits for `ekiden app promote {scope}`."
                ));
                return Ok(());
            }
            Verdict::Unhealthy if !self.rolls_back => return self.report_unhealthy().await,
            Verdict::Unhealthy => format!("{scope} fails a health check"),
            Verdict::HasFailed => format!("a service of {scope} has ended with a failure"),
            Verdict::HeldBack => self.obstacles().await?,
            Verdict::KeepsFailing => format!("{scope} keeps failing"),
            Verdict::TimedOut => {
                let hint = hint_for_time_out(&self.api.rows(scope).await.unwrap_or_default());
                format!("{scope} is not ready after {} s{hint}", self.flags.timeout.as_secs_f64())
            }
            Verdict::Ended(Outcome::Failed) => format!("the cluster has rolled {scope} back"),
            Verdict::Ended(_) => bail!(
                "somebody has stopped or replaced the deployment; see `ekiden app history {scope}`"
            ),
        };
        let change = self.change(deployment).await.with_context(|| problem.clone())?;
        let failure = change.as_ref().and_then(Change::failure).unwrap_or_default();
        self.explain(&failure).await.with_context(|| problem.clone())?;
        match change {
            Some(ref change @ Change { reason: Some(ref reason), .. })
                if failure.kind == changes::FailureKind::JobAfterApps =>
            {
                anyhow::ensure!(self.rolls_back, "{reason}");
                self.roll_back(change)
                    .await
                    .with_context(|| format!("{reason}, and the rollback has failed"))?;
                bail!("{reason}, so the change was rolled back")
            }
            Some(Change { reason: Some(reason), .. }) if failure.is_by_job() => {
                bail!(
                    "the deployment has stopped, and the apps that waited are as before: {reason}"
                )
            }
            Some(Change { reason: Some(reason), .. }) => {
                bail!("the cluster has rolled {scope} back: {reason}")
            }
            Some(change) if self.rolls_back => {
                self.roll_back(&change)
                    .await
                    .with_context(|| format!("{problem}, and the rollback has failed"))?;
                bail!("{problem}, so the change was rolled back")
            }
            _ if verdict == Verdict::HasFailed => bail!(
                "{problem}, and its `restart` does not start it again; deploy again when that is mended"
            ),
            _ if self.gives_way => bail!(
                "{problem}; the cluster keeps trying until you deploy a fix, or run `ekiden app rollback {scope}` or `ekiden down {scope}`"
            ),
            _ => bail!(
                "{problem}; the cluster keeps trying until you deploy a fix, roll back or destroy it, each with --force"
            ),
        }
    }

    async fn watch(&self, deployment: Option<&str>) -> Result<Verdict> {
        let (mut judge, mut progress, start) = (Judge::default(), Progress::new(), Instant::now());
        let mut told = BTreeSet::new();
        let polls = async {
            loop {
                let state = match self.look(deployment).await {
                    Ok((outcome, rows)) => {
                        if let Some(verdict) = judge.observe(start.elapsed(), outcome, &rows) {
                            return Ok(verdict);
                        }
                        let mut reasons =
                            rows.iter().filter_map(|it| it.concern.as_ref()?.raw.as_ref());
                        if reasons.any(|it| it.contains(wire::network::NEEDS_ROOT)) {
                            warn(
                                "the cluster's network needs root; start the cluster again with `sudo ekiden local` and the same --data, or the agent with `sudo`",
                            );
                            return Ok(Verdict::KeepsFailing);
                        }
                        let causes = rows.iter().filter_map(|it| {
                            Some(format!("{}: {}", it.id, brief(En, &it.concern.as_ref()?.cause)))
                        });
                        causes
                            .filter(|it| told.insert(it.clone()))
                            .for_each(|it| progress.remark(&it));
                        if rows.is_empty() { "stopping".to_owned() } else { summary(&rows) }
                    }
                    Err(error) if Failure::is_passing(&error) => "waiting for a master".to_owned(),
                    Err(error) => {
                        return Err(error.context("the deployment goes on, but cannot be watched"));
                    }
                };
                let (text, seconds) =
                    (format!("{}: {state}", self.scope), start.elapsed().as_secs());
                if self.is_brief {
                    progress.show_seldom(text, seconds)
                } else {
                    progress.show(text, seconds)
                }
                sleep(POLL).await;
            }
        };
        timeout(self.flags.timeout, polls).await.unwrap_or(Ok(Verdict::TimedOut))
    }

    async fn look(&self, deployment: Option<&str>) -> Result<(Outcome, Vec<AppRow>)> {
        let outcome = self.change(deployment).await?.map_or(Outcome::Unknown, |it| it.outcome);
        let mut rows = self.api.rows(self.scope).await?;
        rows.retain(|it| self.apps.contains(&it.id));
        Ok((outcome, rows))
    }

    async fn change(&self, deployment: Option<&str>) -> Result<Option<Change>> {
        Ok(self
            .api
            .changes(self.scope)
            .await?
            .into_iter()
            .find(|it| Some(it.deployment_id.as_str()) == deployment))
    }

    async fn report(&self) -> Result<()> {
        let rows = self.api.rows(self.scope).await?;
        for row in rows.iter().filter(|it| it.per_agent == Some(1) && self.apps.contains(&it.id)) {
            self.warn_of_gaps(row).await?;
        }
        let state = if rows.is_empty() { "no app is left".to_owned() } else { summary(&rows) };
        note(&format!("{} {}: {state}", paint(GREEN, "Done."), self.scope));
        Ok(())
    }

    /// Like `docker compose up`, this is no error: the check may be what is wrong, and the service gets its traffic.
    async fn report_unhealthy(&self) -> Result<()> {
        self.explain(&changes::Failure::default()).await?;
        let state = summary(&self.api.rows(self.scope).await?);
        warn(&format!(
            "{} is deployed and gets its traffic, but fails a health check: {state}",
            self.scope
        ));
        Ok(())
    }

    /// Who waits for whose health.
    async fn obstacles(&self) -> Result<String> {
        let rows = self.api.rows(self.scope).await?;
        let all = rows.iter().filter_map(|AppRow { id, service, .. }| {
            let service = service.as_ref()?;
            Some(match service.obstacle.as_ref()? {
                other if other == id && service.failed > 0 => {
                    format!("the new version of {id} has ended with a failure")
                }
                other if other == id => {
                    format!("the deployment waits for {id}, which is not healthy")
                }
                other => format!("{id} waits for {other}, which is not healthy"),
            })
        });
        let text = Vec::from_iter(all.take(MAX_CAUSES)).join("; ");
        Ok(if text.is_empty() {
            format!("a service of {} was not healthy", self.scope)
        } else {
            text
        })
    }

    /// The deployment of an app on every agent succeeds without the agents that take no tasks.
    async fn warn_of_gaps(&self, AppRow { id, tally, .. }: &AppRow) -> Result<()> {
        if tally.wanted == 0 {
            warn(&format!(
                "{id} runs nowhere, since no agent suits it; `ekiden app status {id}` says why"
            ));
        }
        let detail = self.api.detail(&PathId::parse(id)?).await?;
        let changed =
            Timestamp::from_millis(detail.last_config_change_ms.try_into()?).to_rfc3339_millis();
        let old = detail.instances.iter().filter(|it| it.version < changed);
        for host in BTreeSet::from_iter(old.map(|it| &it.host)) {
            warn(&format!("{id} still has an earlier version on {host}"));
        }
        Ok(())
    }

    /// `reason` is why the cluster has ended the deployment. Other failures of jobs are not its own.
    async fn explain(&self, failure: &changes::Failure) -> Result<()> {
        let mut concerns = self.api.attention(self.scope).await?.concerns;
        concerns.retain(|it| match &it.subject {
            Subject::App { id, .. } => self.apps.contains(id),
            Subject::Job { id } => failure.is_by_job() && failure.id == *id,
            _ => true,
        });
        for mut concern in concerns.into_iter().take(MAX_CAUSES) {
            if let (Subject::App { id, .. }, Some(task)) = (&concern.subject, &mut concern.task) {
                let path = format!(
                    "{}?app={id}&task={}&stream=stderr&limit=10",
                    logs::PATH,
                    escape(&task.id)
                );
                // Not everybody may read logs, and the cause is worth telling without them.
                let lines =
                    self.api.get::<Page>(&path).await.map(|it| it.lines).unwrap_or_default();
                if !lines.is_empty() {
                    task.output = Some(lines.into_iter().map(|it| it.text + "\n").collect());
                }
            }
            note(&causes::one(&concern, causes::now_ms()));
        }
        Ok(())
    }

    async fn roll_back(
        &self,
        Change { version, deployment_id, outcome, .. }: &Change,
    ) -> Result<()> {
        let scope = self.scope;
        let order = if *outcome == Outcome::Running {
            Order::new(Method::DELETE, format!("/v2/deployments/{deployment_id}"))
        } else if self.api.changes(scope).await?.first().is_some_and(|it| it.version == *version) {
            Order::new(
                Method::POST,
                format!("/ekiden/v1/changes/{version}/rollback?scope={scope}&to=before"),
            )
        } else {
            bail!("it would also undo a later change; see `ekiden app history {scope}`");
        };
        note("Rolling back.");
        match self.watch(Some(&order.send(self.api, scope).await?)).await? {
            Verdict::Done | Verdict::Unhealthy => Ok(()),
            _ => bail!("the earlier version does not run yet; see `ekiden app list {scope}`"),
        }
    }
}

fn hint_for_time_out(rows: &[AppRow]) -> &'static str {
    let runs = |it: &AppRow| {
        it.tally.running + it.tally.ended >= it.tally.wanted
            && it.activity != Some(Activity::Paused)
    };
    if rows.iter().any(|it| it.activity == Some(Activity::AwaitingJob)) {
        " (it waits for a job, whose task goes on; see `ekiden job list`)"
    } else if !rows.is_empty() && rows.iter().all(runs) {
        " (it runs, so its checks may need longer, or its new version has no room)"
    } else {
        ""
    }
}

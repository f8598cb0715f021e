//! The upgrade of an app as its page shows it: the stages, and the old and the new instances side by side.

use console_data::{Cohort, PlannedStage, Rollout, Used, shortened};
use marathon_core::Snapshot;
use marathon_core::change::Kind;
use marathon_core::deployment::ActionKind;
use marathon_core::instance::{Condition, Instance};
use marathon_core::run_spec::RunSpec;
use marathon_core::strategy::{Phase, StagedUpgrade};
use model::{AppId, Instant};
use wire::consumers::{Traffic, UpgradeTraffic};

use super::rows::{command, count, image};
use super::usage::{RowUse, series_of};
use super::{AppsConsole, records, waits};

impl AppsConsole {
    /// `None` unless a deployment is replacing the app's instances.
    pub(super) fn rollout(&self, snapshot: &Snapshot, now: Instant, id: &AppId) -> Option<Rollout> {
        let mut rollout = rollout(snapshot, now, id, self.row_use(snapshot))?;
        let since = snapshot.apps.get(id)?.definition.info.last_config_change_at;
        if self.addresses(snapshot, id)?.is_balanced() {
            let mut weights = [0.0; 2];
            for target in snapshot.traffic_of(id) {
                weights[usize::from(target.instance.version >= since)] += f64::from(target.weight);
            }
            let total = Some(weights[0] + weights[1]).filter(|total| *total > 0.0);
            [rollout.old.share, rollout.new.share] = weights.map(|weight| Some(weight / total?));
        }
        let (balancers, version) = (self.balancers(), since.to_rfc3339_millis());
        let sum = |side: fn(&UpgradeTraffic) -> Traffic| {
            let all = balancers.iter().flat_map(|(_, balancer)| &balancer.upgrades);
            all.filter(|it| it.app == id.as_str() && it.version == version)
                .map(side)
                .reduce(Traffic::plus)
        };
        (rollout.old.traffic, rollout.new.traffic) = (sum(|it| it.old), sum(|it| it.new));
        Some(rollout)
    }
}

fn rollout(snapshot: &Snapshot, now: Instant, id: &AppId, uses: RowUse<'_>) -> Option<Rollout> {
    let deployment = snapshot.deployment_of(id)?;
    let (plan, staged) = (&deployment.plan, deployment.staged.get(id));
    let intent = plan.intent_of(id)?;
    let (original, target) = (intent.original.as_ref()?, intent.target.as_ref()?);
    let (new, old): (Vec<&Instance>, Vec<_>) = snapshot
        .instances_of(id)
        .filter(|instance| instance.is_wanted())
        .map(|instance| &**instance)
        .partition(|instance| instance.version >= target.info.last_config_change_at);
    let change = snapshot.changes.get(&plan.version);
    // Taking a deployment back keeps the earlier instances, and to call those new would confuse.
    let is_plain_upgrade = !old.is_empty() && change.is_none_or(|it| it.kind != Kind::Rollback);
    let is_its_turn = plan.action_of(id) == Some((deployment.current_step, ActionKind::Restart));
    let stages = staged.map(|it| it.strategy.stages()).unwrap_or_default();
    let stages = stages.into_iter().map(|stage| PlannedStage {
        split: waits::split(stage.split),
        wait_ms: stage.wait.map(|wait| wait.as_secs() * 1_000),
    });
    (is_its_turn && (staged.is_some() || is_plain_upgrade)).then(|| Rollout {
        stages: stages.collect(),
        current: staged.map_or(0, |it| it.index),
        percent: staged.map_or(0, |it| percent(it, now)),
        old: cohort(&original.spec, &old, uses),
        new: cohort(&target.spec, &new, uses),
        change: change.map(|change| records::listed(snapshot, change, id)),
    })
}

fn percent(upgrade: &StagedUpgrade, now: Instant) -> u64 {
    match (upgrade.phase, upgrade.stage.wait) {
        (Phase::Pending | Phase::Starting { .. }, _) => 0,
        (Phase::Holding { until: Some(until) }, Some(wait)) => {
            let left_ms = until.as_millis().saturating_sub(now.as_millis());
            100_u64.saturating_sub(left_ms.checked_div(wait.as_secs() * 10).unwrap_or(0))
        }
        (Phase::Holding { .. }, _) => 100,
    }
}

fn cohort(spec: &RunSpec, instances: &[&Instance], uses: RowUse<'_>) -> Cohort {
    let running = instances.iter().filter(|instance| instance.condition == Condition::Running);
    let tasks: Vec<_> = running.clone().filter_map(|instance| instance.run.as_ref()).collect();
    let used: Vec<Used> = running.filter_map(|it| uses.of_task(series_of(it)?)).collect();
    let endpoint = tasks.iter().find_map(|task| {
        let (host, port) = (&task.host, task.ports.iter().find(|port| **port != 0)?);
        Some(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
    });
    Cohort {
        runs: image(spec)
            .or_else(|| command(spec.workload()).map(String::from))
            .as_deref()
            .map(shortened),
        instances: count(instances.len()),
        healthy: count(instances.iter().filter(|instance| instance.is_healthy()).count()),
        has_health_checks: !spec.health_checks().is_empty(),
        share: None,
        traffic: None,
        cpus: used.iter().filter_map(|it| it.cpus.now).reduce(f64::max),
        mem: used.iter().filter_map(|it| it.mem.now).reduce(f64::max),
        endpoint,
    }
}

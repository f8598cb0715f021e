//! The reconciler for an app that runs on every agent.
//!
//! Invariant: no instance is launched on an agent that still has one, so an upgrade stops before it starts. Instances that
//! wait belong to no agent; there are just as many as there are vacant agents.

use std::collections::BTreeMap;

use model::AgentId;

use super::{NextActions, round_up};
use crate::instance::{Condition, Goal, Instance};
use crate::roster::Coverage;
use crate::run_spec::VersionedRunSpec;

/// What an agent is to the app.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Site {
    /// It should have an instance.
    Open,
    /// So should this, once a task has ended that was given up while the agent was unreachable.
    Clearing,
    /// It takes no new task, so it keeps the instance that it has, of whatever version.
    Closed,
    /// It does not meet the constraints.
    Unsuitable,
    /// Everything else has left it, and now it is the app's turn.
    Vacated,
}

/// The next step towards one instance of `target` on every open site. Earlier configurations stay unless it `upgrades`.
///
/// Instances on other agents than those of `sites` are left to the unreachable strategy.
pub(crate) fn cover<'a>(
    target: &VersionedRunSpec,
    upgrades: bool,
    sites: impl Iterator<Item = (&'a AgentId, Site)>,
    instances: impl Iterator<Item = &'a Instance>,
) -> (NextActions, Coverage) {
    let (mut waiting, mut placed) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
    for instance in instances {
        if instance.waits_for_launch() {
            waiting.push(instance);
        } else if let Some(agent) = instance.agent()
            && (instance.condition.is_active() || instance.has_ended())
        {
            placed.entry(agent).or_default().push(instance);
        }
    }
    let mut survey = Survey { upgrades, is_settled: true, ..Survey::default() };
    for (agent, site) in sites {
        survey.add(target, agent, site, placed.remove(agent).unwrap_or_default());
    }
    let Survey { coverage, open, available, mut stopped, outdated, is_settled, .. } = survey;
    // An instance that has ended has no task by which the loss of its agent would be noticed.
    stopped.extend(placed.into_values().flatten().filter(|it| it.has_ended()));
    let is_done = is_settled && stopped.is_empty() && outdated.is_empty();
    stopped.extend(outdated.into_iter().take(available.saturating_sub(minimum(target, open))));
    stopped.extend(waiting.iter().skip(coverage.vacant.len()));
    let next = NextActions {
        decommission: stopped.iter().map(|it| it.id.clone()).collect(),
        schedule: coverage.vacant.len().saturating_sub(waiting.len()),
        schedule_old: 0,
        is_done,
    };
    (next, coverage)
}

/// On how many of its `agents` an upgrade leaves an instance serving. It could not begin if that were all.
pub(crate) fn minimum(target: &VersionedRunSpec, agents: usize) -> usize {
    let share = target.spec.upgrade_strategy().minimum_health_capacity;
    round_up(agents as f64 * share).min(agents.saturating_sub(1))
}

/// What the sites have shown so far.
#[derive(Default)]
struct Survey<'a> {
    upgrades: bool,
    coverage: Coverage,
    /// How many agents an upgrade has to reach.
    open: usize,
    /// How many instances serve and count against its minimum.
    available: usize,
    /// The instances to stop at once.
    stopped: Vec<&'a Instance>,
    /// Those to stop as fast as the minimum allows.
    outdated: Vec<&'a Instance>,
    /// Whether every open site has an instance that has been ready, and none is on its way out.
    is_settled: bool,
}

impl<'a> Survey<'a> {
    fn add(
        &mut self,
        target: &VersionedRunSpec,
        agent: &AgentId,
        site: Site,
        mut there: Vec<&'a Instance>,
    ) {
        if site == Site::Open && there.is_empty() {
            self.coverage.vacant.insert(agent.clone());
        }
        self.is_settled &= there.iter().all(|it| it.goal == Goal::Running);
        there.retain(|it| it.goal == Goal::Running);
        // Of several on one agent, the first stays.
        there.sort_by_key(|it| (!it.is_available(), it.condition != Condition::Running, it.since));
        let is_open = matches!(site, Site::Open | Site::Clearing);
        if is_open {
            self.open += 1;
            self.is_settled &= there.first().is_some_and(|it| it.has_settled());
        }
        self.coverage.wanted += u32::from(is_open || (site == Site::Closed && !there.is_empty()));
        for (rank, instance) in there.into_iter().enumerate() {
            let is_current =
                (target.info.last_config_change_at..=target.version).contains(&instance.version);
            match site {
                Site::Closed if rank == 0 => {}
                Site::Closed | Site::Vacated => self.stopped.push(instance),
                _ if !is_current && !self.upgrades => {}
                _ if !is_current && instance.is_available() => {
                    self.available += 1;
                    self.outdated.push(instance);
                }
                Site::Open | Site::Clearing if is_current && rank == 0 => {
                    self.available += usize::from(instance.is_ready() || instance.has_ended())
                }
                Site::Open | Site::Clearing | Site::Unsuitable => self.stopped.push(instance),
            }
        }
    }
}

//! What becomes of everything on agents that go away: Marathon's forecast, and the tasks of other frameworks.

use std::collections::BTreeMap;

use console_data::{Course, Fate, Loss, LossQuery, OtherTasks, Unforeseen, WhatIf};
use kit::backend::ConsoleError;
use master_core::{Snapshot, view};
use model::{PathId, Role};
use prost::Message as _;
use web::auth::policy::Action;

use super::switches::duration_ms;
use super::{ClusterConsole, no_agent};
use crate::forecast::SupplyMessage;
use crate::forecast::ask_about_loss;

/// How many apps are listed.
const MAX_FATES: usize = 100;
/// How many agents are listed for each.
const MAX_LANDINGS: usize = 20;
/// How many names of tasks are listed for each other framework.
const MAX_NAMES: usize = 20;

impl ClusterConsole {
    pub(super) async fn what_if_lost(&self, query: LossQuery) -> Result<WhatIf, ConsoleError> {
        let snapshot = self.visible()?;
        let is_known = |id: &str| {
            snapshot.agents.contains_key(id) || snapshot.unreachable_agents.contains_key(id)
        };
        if let Some(unknown) = query.agents.iter().find(|id| !is_known(id)) {
            return Err(no_agent(unknown));
        }
        let loss = self.loss(&snapshot, &query).await;
        Ok(what_if(&snapshot, &query, loss))
    }

    /// Marathon's forecast for the apps that the caller may see.
    pub(super) async fn loss(&self, snapshot: &Snapshot, query: &LossQuery) -> Loss {
        // A cluster need not run Marathon, and its drains do not wait for one that has nothing to move.
        let is_concerned = tasks_on(snapshot, query).iter().any(|it| it.are_moved);
        let caller = &self.caller;
        let sees_apps =
            caller.may_on_all(Action::ViewFramework) && caller.may_on_all(Action::ViewTask);
        let Some(marathon) = self.marathon.as_ref().filter(|_| is_concerned && sees_apps) else {
            return Loss::default();
        };
        let failed = |why: Unforeseen| Loss { unforeseen: Some(why), ..Loss::default() };
        let mut loss = ask_about_loss(&marathon.other, query).await.unwrap_or_else(failed);
        loss.fates
            .retain(|it| PathId::parse(&it.outlook.app).is_ok_and(|app| caller.may_see(&app)));
        loss
    }
}

/// The offers that a framework could get in `role`, as protobuf.
pub(super) fn possible_offers(
    snapshot: &Snapshot,
    framework: &str,
    role: &str,
) -> Result<Vec<u8>, ConsoleError> {
    // Not `NotFound`, which is how a master without this route answers.
    let unknown = || ConsoleError::Unavailable {
        reason: format!("framework `{framework}` is not subscribed"),
    };
    let framework = snapshot.frameworks.get(framework).ok_or_else(unknown)?;
    let role = Role::checked(role).unwrap_or_else(|_| Role::any());
    let offers = view::possible_offers(snapshot, framework, &role);
    let kept_free = view::kept_free(snapshot)
        .into_iter()
        .map(|(name, it)| (name.to_owned(), it.total.thousandths()))
        .collect();
    let home = snapshot.config.master.domain.clone();
    Ok(SupplyMessage { offers, kept_free, home }.encode_to_vec())
}

pub(super) fn what_if(snapshot: &Snapshot, query: &LossQuery, loss: Loss) -> WhatIf {
    let Loss { framework, mut fates, unforeseen } = loss;
    let mut others = tasks_on(snapshot, query);
    others.retain(|it| Some(&it.framework) != framework.as_ref());
    let sum = |count: fn(&Fate) -> u64| fates.iter().map(count).sum();
    let (instances, stranded) = (sum(|it| it.leaving), sum(Fate::stranded));
    let down = sum(|it| u64::from(it.stranded() > 0 && it.left() == 0));
    let gaps = sum(|it| u64::from(it.course() == Course::Gap));
    fates.sort_by_key(|it| (it.course(), it.stranded() > 0 && it.left() > 0));
    let unlisted = fates.len().saturating_sub(MAX_FATES) as u64;
    fates.truncate(MAX_FATES);
    fates.iter_mut().for_each(|it| it.outlook.landings.truncate(MAX_LANDINGS));
    let (is_drain, drain_timeout_ms) = (query.is_drain, duration_ms(snapshot.config.drain_timeout));
    WhatIf {
        is_drain,
        drain_timeout_ms,
        instances,
        stranded,
        down,
        gaps,
        fates,
        unlisted,
        others,
        unforeseen,
    }
}

/// The live tasks on the agents, by framework.
fn tasks_on(snapshot: &Snapshot, query: &LossQuery) -> Vec<OtherTasks> {
    let agents: BTreeMap<_, _> =
        query.agents.iter().filter_map(|id| snapshot.agents.get_key_value(id.as_str())).collect();
    let tasks = agents.values().flat_map(|agent| &agent.tasks);
    let tasks = tasks.filter_map(|(framework, task)| snapshot.task(framework, task));
    let mut counts: BTreeMap<_, BTreeMap<&str, u64>> = BTreeMap::new();
    for task in tasks.filter(|task| !task.state.is_terminal()) {
        *counts.entry(&task.framework).or_default().entry(&task.description.name).or_default() += 1;
    }
    let row = |(id, names): (_, BTreeMap<&str, u64>)| {
        let framework = snapshot.frameworks.get::<model::FrameworkId>(id)?;
        Some(OtherTasks {
            framework: framework.id.to_string(),
            name: framework.info.name.clone(),
            tasks: names.values().sum(),
            names: names.into_iter().take(MAX_NAMES).map(|(it, n)| (it.to_owned(), n)).collect(),
            are_moved: framework.moves_tasks(),
        })
    };
    counts.into_iter().filter_map(row).collect()
}

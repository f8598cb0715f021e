//! Search for applications and agents by part of their name. Pure functions.

use std::collections::BTreeSet;

use console_data::{AgentMatch, FindResults, MAX_RESULTS, app_of_task};
use master_core::Snapshot;

/// Applications and agents whose names contain `text`. The master knows Marathon's applications only through their
/// running tasks.
pub(super) fn places(snapshot: &Snapshot, text: &str) -> FindResults {
    let text = text.trim().to_lowercase();
    if text.is_empty() {
        return FindResults::default();
    }
    let limit = MAX_RESULTS as usize;
    // Convert the search text to the form used in task ids, which have `_` where app ids have `/`. A simple substring
    // test can then rule out most task ids, so that only the remaining ids need to be parsed.
    let in_task = text.trim_start_matches('/').replace('/', "_");
    let tasks = snapshot.tasks().filter(|task| !task.state.is_terminal());
    let tasks = tasks.map(|task| task.id.to_string()).filter(|id| id.contains(&in_task));
    let apps: BTreeSet<String> =
        tasks.filter_map(|id| app_of_task(&id)).filter(|app| app.contains(&text)).collect();
    let agents = snapshot.agents.values().filter(|agent| {
        agent.hostname().to_lowercase().contains(&text)
            || agent.id.to_string().to_lowercase().contains(&text)
    });
    let place = |agent: &std::sync::Arc<master_core::Agent>| AgentMatch {
        id: agent.id.to_string(),
        host: agent.hostname().to_owned(),
    };
    FindResults {
        apps: apps.into_iter().take(limit).collect(),
        agents: agents.take(limit).map(place).collect(),
    }
}

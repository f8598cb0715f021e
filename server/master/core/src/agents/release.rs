//! An agent that is more than one release behind keeps its tasks, since refusing it would have them replaced. It gets no
//! new ones, since it might run them wrongly.

use std::cmp::Ordering;

use model::release::{self, VERSION};
use proto::link::AgentDescription;

/// The agent on this host is too old for new tasks.
#[derive(Debug, thiserror::Error)]
#[error(
    "the agent on {0} is more than one release older than this master, and gets no new tasks; upgrade it to {VERSION}"
)]
pub(crate) struct TooOld(String);

pub(crate) fn check_release(agent: &AgentDescription) -> Result<(), TooOld> {
    let is_too_old = match &agent.release {
        Some(version) => release::too_far(version) == Some(Ordering::Less),
        // Those from 0.28.0 to 0.32.0 describe themselves alike, and run the same tasks.
        None => !agent.runs_services(),
    };
    if is_too_old { Err(TooOld(agent.info.hostname.clone())) } else { Ok(()) }
}

pub(super) fn warn_if_too_old(agent: &AgentDescription) {
    if let Err(too_old) = check_release(agent) {
        tracing::warn!("{too_old}");
    }
}

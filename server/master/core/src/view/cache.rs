//! Renders `/state` and `/frameworks` as JSON fragments, most of which can be reused for the next response.
//!
//! Snapshots share unchanged values through `Arc`s and never modify them. For each fragment, the cache keeps the `Arc`
//! that it was rendered from. If a later snapshot has the same pointer, the fragment is still valid. The concatenated
//! fragments match the uncached response byte for byte, regardless of which snapshots were rendered earlier.

mod list;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;
use model::{AgentId, FrameworkId};
use serde::Serialize;
use wire::mesos::v0;

use self::list::List;
use super::{Facts, agents, executors, frameworks, state, tasks};
use crate::record::AgentRecord;
use crate::view::amounts::Sum;
use crate::{Agent, Drain, Executor, Framework, Offer, Snapshot, Task};

/// A piece of JSON text. Clones share the same bytes.
pub trait Fragment: Clone + Default + From<Vec<u8>> + AsRef<[u8]> {}

impl<F: Clone + Default + From<Vec<u8>> + AsRef<[u8]>> Fragment for F {}

/// Caches the JSON fragments of the most recently rendered response.
#[derive(Debug, Default)]
pub struct Cache<F> {
    agents: List<Agent, F>,
    /// The deactivation and drain state of the agents at the time when `agents` was rendered.
    deactivated: OrdMap<AgentId, Option<Drain>>,
    recovered_agents: List<AgentRecord, F>,
    frameworks: BTreeMap<FrameworkId, CachedFramework<F>>,
}

impl<F: Fragment> Cache<F> {
    /// Response of `/state`.
    pub fn state(&mut self, snapshot: &Snapshot, facts: &Facts) -> Vec<F> {
        if self.deactivated != snapshot.switches.deactivated {
            self.deactivated.clone_from(&snapshot.switches.deactivated);
            self.agents = List::default();
        }
        let slaves =
            self.agents.render(snapshot.agents.values(), |agent| agents::slave(agent, snapshot));
        let recovered =
            self.recovered_agents.render(snapshot.recovered_agents.values(), agents::recovered);
        let [known, completed] = self.framework_lists(snapshot);
        let lists = [("slaves", slaves), ("recovered_slaves", recovered), known, completed];
        fill(&state::outline(snapshot, facts), lists)
    }

    /// Response of `/frameworks`.
    pub fn frameworks(&mut self, snapshot: &Snapshot) -> Vec<F> {
        fill(&v0::Frameworks::default(), self.framework_lists(snapshot))
    }

    fn framework_lists(&mut self, snapshot: &Snapshot) -> [(&'static str, Vec<F>); 2] {
        let mut earlier = std::mem::take(&mut self.frameworks);
        let comma = F::from(vec![b',']);
        let mut append = |mut list: Vec<F>, framework: &Arc<Framework>| {
            if !list.is_empty() {
                list.push(comma.clone());
            }
            let mut cached = earlier.remove(&framework.id).unwrap_or_default();
            cached.update(framework, snapshot);
            list.extend_from_slice(&cached.fragments);
            self.frameworks.insert(framework.id.clone(), cached);
            list
        };
        let known = snapshot.frameworks.values().fold(Vec::new(), &mut append);
        let completed = snapshot.completed_frameworks.iter().fold(Vec::new(), append);
        [("frameworks", known), ("completed_frameworks", completed)]
    }
}

#[derive(Debug, Default)]
struct CachedFramework<F> {
    /// The version of the framework that `fragments` was rendered from.
    source: Option<Arc<Framework>>,
    fragments: Vec<F>,
    tasks: List<Task, F>,
    unreachable: List<Task, F>,
    completed: List<Task, F>,
    offers: List<Offer, F>,
    executors: List<Executor, F>,
}

impl<F: Fragment> CachedFramework<F> {
    fn update(&mut self, framework: &Arc<Framework>, snapshot: &Snapshot) {
        // If the framework is unchanged, so are its offers: the framework lists the ids of its offers, and an offer
        // never changes.
        if self.source.as_ref().is_some_and(|source| Arc::ptr_eq(source, framework)) {
            return;
        }
        let unreachable = framework.unreachable_tasks.values();
        let offers = framework.offers.iter().filter_map(|id| snapshot.offers.get(id));
        let lists = [
            ("tasks", self.tasks.render(framework.tasks.values(), tasks::task)),
            ("unreachable_tasks", self.unreachable.render(unreachable, tasks::task)),
            (
                "completed_tasks",
                self.completed.render(framework.completed_tasks.iter(), tasks::task),
            ),
            ("offers", self.offers.render(offers, frameworks::offer)),
            ("executors", self.executors.render(framework.executors.values(), executors::executor)),
        ];
        let used = Sum::total([&self.tasks.held(), &self.executors.held()]);
        let outline = frameworks::outline(framework, &used, &self.offers.held());
        self.fragments = fill(&outline, lists);
        self.source = Some(Arc::clone(framework));
    }
}

/// Renders `outline` as JSON and fills in its empty arrays. Each entry of `lists` holds the name of an array field and
/// the contents for that array. The entries must be in the same order as the fields.
fn fill<F: Fragment>(
    outline: &impl Serialize,
    lists: impl IntoIterator<Item = (&'static str, Vec<F>)>,
) -> Vec<F> {
    let text = serde_json::to_string(outline).expect("a view always serialises to JSON");
    let (mut rest, mut fragments) = (text.as_str(), Vec::new());
    for (name, list) in lists.into_iter().filter(|(_, list)| !list.is_empty()) {
        // This pattern cannot accidentally match text inside a JSON string value, because quotes in such a value are
        // escaped.
        let opening = format!("\"{name}\":[");
        let start = rest.find(&opening).expect("the outline has each list, in this order");
        let (before, after) = rest.split_at(start + opening.len());
        fragments.push(F::from(before.as_bytes().to_vec()));
        fragments.extend(list);
        rest = after;
    }
    fragments.push(F::from(rest.as_bytes().to_vec()));
    fragments
}

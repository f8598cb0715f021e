//! The store as readers see it.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use model::content::messages::Copies;
use model::content::{Digest, ImageName};
use model::{AgentId, AppId, PathId, Timestamp, VolumeId};

use crate::{Item, Kind};

/// All items, and the agents that can hold them. A copy is cheap, because the maps are shared.
#[derive(Debug, Clone, Default)]
pub struct Snapshot {
    /// By their roots.
    pub items: OrdMap<Digest, Arc<Item>>,
    /// The agents that the master lists, and whose version has a store.
    pub agents: OrdMap<AgentId, Agent>,
    /// The folders of instances that have yet to become volumes, on those agents.
    pub copies: OrdMap<AppId, OrdMap<AgentId, Copies>>,
    /// Whether the agents have been asked to report.
    pub is_awake: bool,
    /// Whether discovery is under way: all agents have just been asked for their inventories, and some have yet to answer.
    pub is_calling: bool,
    /// The fingerprint of the off-site repository's location.
    pub(crate) offsite: Option<String>,
    /// The named volumes with a tree that their agents have last reported as unwritten.
    pub(crate) unwritten: OrdMap<AgentId, BTreeSet<VolumeId>>,
    /// The roots that some agent has been told to hold, and does not yet.
    pub(crate) copying: OrdSet<Digest>,
    pub(crate) problems: OrdMap<Digest, String>,
    by_group: OrdMap<PathId, OrdSet<(Timestamp, Digest)>>,
    by_holder: OrdMap<AgentId, OrdSet<Digest>>,
    by_tag: OrdMap<String, Digest>,
}

/// An agent with a store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Agent {
    pub host: Arc<str>,
    /// Others can still fetch from such an agent, but what it holds does not count as a copy.
    pub is_deactivated: bool,
    /// Whether it has sent an inventory since the master last listed it. Only then are its holdings verified.
    pub is_heard: bool,
    /// `host:port`; empty until its first report.
    pub address: Arc<str>,
    /// Of the images that it can run; empty until then too.
    pub platform: Arc<str>,
}

impl Snapshot {
    /// The items with a name of a group that `shows` accepts, and those of `also`, without the names of other groups. The
    /// other maps are only ever looked up for an item or an app.
    #[must_use]
    pub fn limited_to(
        &self,
        shows: impl Fn(&PathId) -> bool,
        also: impl Iterator<Item = Digest>,
    ) -> Self {
        if self.items.is_empty() {
            return self.clone();
        }
        let groups = self.by_group.iter().filter(|(group, _)| shows(group));
        let roots = BTreeSet::from_iter(groups.flat_map(|(_, all)| all).map(|it| it.1).chain(also));
        let items = roots.into_iter().filter_map(|root| {
            let mut item = Arc::clone(self.items.get(&root)?);
            if !item.names.iter().all(|name| shows(&name.group)) {
                Arc::make_mut(&mut item).names.retain(|name| shows(&name.group));
            }
            Some((root, item))
        });
        Self { items: items.collect(), ..self.clone() }
    }

    /// Each pushed image with its group, by its full and pinned name, in the order of the names.
    pub fn pushed_images(&self) -> Vec<(PathId, String)> {
        let all = self.by_tag.iter().filter_map(|(text, root)| {
            let name = self.items.get(root)?.tags().find(|it| it.text == *text)?;
            Some((name.group.clone(), Digest::join(text, Some(*root))))
        });
        all.collect()
    }

    /// What was last pushed under the path and the tag of `name`.
    pub fn pushed(&self, name: &ImageName) -> Option<Digest> {
        self.tagged(&ImageName { digest: None, ..name.clone() }.to_string())
    }

    pub(crate) fn tagged(&self, text: &str) -> Option<Digest> {
        let root = self.by_tag.get(text)?;
        let item = self.items.get(root)?;
        item.tags().any(|tag| tag.text == text).then_some(*root)
    }

    /// The agents that have confirmed to this leader that they hold `root`.
    pub fn sources(&self, root: &Digest) -> impl Iterator<Item = (&AgentId, &Agent)> + use<'_> {
        self.live_holders(root).filter(|(_, it)| it.is_heard)
    }

    /// The holders of `root` that the master lists, verified or not.
    pub fn live_holders(
        &self,
        root: &Digest,
    ) -> impl Iterator<Item = (&AgentId, &Agent)> + use<'_> {
        let holders = self.items.get(root).into_iter().flat_map(|it| &it.holders);
        holders.filter_map(|it| self.agents.get_key_value(it))
    }

    /// The roots that `agent` held when it last reported.
    pub fn held_by(&self, agent: &AgentId) -> impl Iterator<Item = &Digest> + use<'_> {
        self.by_holder.get(agent).into_iter().flatten()
    }

    /// Whether an agent is busy with a copy of `root`.
    pub fn is_copying(&self, root: &Digest) -> bool {
        self.copying.contains(root)
    }

    /// Why the last attempt to copy `root` has failed.
    pub fn problem_of(&self, root: &Digest) -> Option<&str> {
        self.problems.get(root).map(String::as_str)
    }

    /// Whether the present off-site repository has all of `item`.
    pub fn is_offsite(&self, item: &Item) -> bool {
        item.saved
            .as_ref()
            .is_some_and(|it| it.is_whole && Some(&it.location) == self.offsite.as_ref())
    }

    /// Whether a named volume with a tree had no writes when its agent last reported. If nobody knows, it has some.
    pub fn is_unwritten(&self, agent: &AgentId, volume: &VolumeId) -> bool {
        self.unwritten.get(agent).is_some_and(|it| it.contains(volume))
    }

    /// Whether `agent` has any such volume.
    pub fn has_unwritten(&self, agent: &AgentId) -> bool {
        self.unwritten.contains_key(agent)
    }

    /// The agents that could take `root` for `group`, the best first.
    ///
    /// Those with the group's newest item come first, since they have most of the layers already. Otherwise each group
    /// has an order of its own, which hardly changes when agents come and go.
    pub fn candidates(&self, group: Option<&PathId>, root: &Digest) -> Vec<(&AgentId, &Agent)> {
        let mut all =
            Vec::from_iter(self.agents.iter().filter(|(_, it)| it.is_heard && !it.is_deactivated));
        self.rank(&mut all, group, root);
        all
    }

    pub(crate) fn rank(
        &self,
        agents: &mut [(&AgentId, &Agent)],
        group: Option<&PathId>,
        root: &Digest,
    ) {
        let own = group.and_then(|it| self.by_group.get(it)).into_iter();
        let mut others = own.flat_map(|it| it.iter().rev()).filter(|(_, it)| it != root);
        let newest = others.next().and_then(|(_, it)| self.items.get(it));
        agents.sort_by_cached_key(|(id, _)| {
            let is_near = newest.is_some_and(|it| it.holders.contains(*id));
            Reverse((is_near, weight(group.map_or("", PathId::as_str), id)))
        });
    }

    /// Whether `root` is an image or a tree, as far as anybody knows.
    pub fn kind_of(&self, root: &Digest) -> Option<&Kind> {
        self.items.get(root).map(|it| &it.kind)
    }

    /// Sets whether an inventory has confirmed the holdings of `agent`.
    pub(crate) fn set_verified(&mut self, agent: &AgentId, is_verified: bool) {
        if let Some(agent) = self.agents.get_mut(agent) {
            agent.is_heard = is_verified;
        }
    }

    /// Shows why `agent` could not do `what` with `root`, and logs each new reason.
    pub(crate) fn record_problem(
        &mut self,
        agent: &AgentId,
        root: Digest,
        what: &str,
        reason: &str,
    ) {
        let host = self.agents.get(agent).map_or(agent.as_str(), |known| &known.host);
        let problem = format!("{host} could not {what}: {reason}");
        if self.problem_of(&root) != Some(&problem) {
            tracing::warn!("{root}: {problem}");
            self.problems.insert(root, problem);
        }
    }

    /// Replaces or removes an item, and keeps the indexes in step.
    pub(crate) fn set(&mut self, root: Digest, new: Option<Item>) {
        if let Some(old) = self.items.remove(&root) {
            old.holders.iter().for_each(|it| unindex(&mut self.by_holder, it, &root));
            for name in &old.names {
                unindex(&mut self.by_group, &name.group, &(name.at, root));
                if self.by_tag.get(&name.text) == Some(&root) {
                    self.by_tag.remove(&name.text);
                }
            }
        }
        let Some(item) = new else { return };
        for holder in &item.holders {
            self.by_holder.entry(holder.clone()).or_default().insert(root);
        }
        for name in &item.names {
            self.by_group.entry(name.group.clone()).or_default().insert((name.at, root));
        }
        self.by_tag.extend(item.tags().map(|it| (it.text.clone(), root)));
        self.items.insert(root, Arc::new(item));
    }
}

fn unindex<K: Ord + Clone, V: Ord + Clone>(index: &mut OrdMap<K, OrdSet<V>>, key: &K, value: &V) {
    if index.get_mut(key).is_some_and(|it| it.remove(value).is_some() && it.is_empty()) {
        index.remove(key);
    }
}

/// FNV-1a, mixed so that ids which differ only in their last digit are spread too.
fn weight(group: &str, agent: &AgentId) -> u64 {
    let bytes = group.bytes().chain([0]).chain(agent.as_str().bytes());
    let hash = bytes.fold(0xcbf2_9ce4_8422_2325, |sum: u64, it| {
        (sum ^ u64::from(it)).wrapping_mul(0x100_0000_01b3)
    });
    runtime::Seeded::new(hash).next_u64()
}

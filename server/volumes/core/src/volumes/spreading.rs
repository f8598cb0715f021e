//! Keeps the members of a replicated store apart. They are the services of one group that have the same image, and no volume
//! in common; or the instances of one app, if each has volumes of its own.

use std::collections::{BTreeMap, BTreeSet};

use model::{AgentId, AppId, PathId};
use run_spec::RunSpec;

use crate::{Inventory, Owner};

type Kind = (PathId, String);

/// How many services of each kind have their volumes on each agent. It is counted when it is first needed.
#[derive(Debug, Default)]
pub(super) struct Siblings {
    services: Option<BTreeMap<Kind, BTreeMap<AgentId, usize>>>,
    instances: BTreeMap<AppId, BTreeMap<AgentId, usize>>,
}

impl Siblings {
    /// The agents of the services that are like the users of `owner`, none of whose volumes has been made yet.
    pub(super) fn of(&mut self, inventory: &Inventory, owner: &Owner) -> BTreeMap<AgentId, usize> {
        if let Some((app, number)) = owner.instance() {
            let counts = self.instances.entry(app).or_insert_with_key(|app| {
                let mut counts = BTreeMap::new();
                for (agent, _) in inventory.places_of_instances(app, number) {
                    *counts.entry(agent.clone()).or_default() += 1;
                }
                counts
            });
            return counts.clone();
        }
        let all = self.services.get_or_insert_with(|| count(inventory));
        let mut found = BTreeMap::new();
        for (agent, count) in
            kinds_of(inventory, owner).iter().filter_map(|kind| all.get(kind)).flatten()
        {
            *found.entry(agent.clone()).or_default() += count;
        }
        found
    }

    /// The first volume of the users of `owner` has been made on `agent`.
    pub(super) fn add(&mut self, inventory: &Inventory, owner: &Owner, agent: &AgentId) {
        if let Some((app, _)) = owner.instance() {
            self.instances.entry(app).and_modify(|it| *it.entry(agent.clone()).or_default() += 1);
            return;
        }
        let Some(all) = &mut self.services else { return };
        for kind in kinds_of(inventory, owner) {
            *all.entry(kind).or_default().entry(agent.clone()).or_default() += 1;
        }
    }
}

fn count(inventory: &Inventory) -> BTreeMap<Kind, BTreeMap<AgentId, usize>> {
    let mut all = BTreeMap::<_, BTreeMap<_, _>>::new();
    for (id, user) in inventory.users.iter().filter(|(_, user)| !user.is_job) {
        if let Some(spec) = user.definition.as_ref().map(|definition| &definition.spec)
            && let Some((kind, set)) = kind_of(id, spec).zip(inventory.sets_named_in(spec).first())
        {
            *all.entry(kind).or_default().entry(set.agent.clone()).or_default() += 1;
        }
    }
    all
}

fn kinds_of(inventory: &Inventory, owner: &Owner) -> BTreeSet<Kind> {
    let apps = inventory.users_of(owner).into_iter().filter(|(_, user)| !user.is_job);
    apps.filter_map(|(id, user)| kind_of(id, &user.definition.as_ref()?.spec)).collect()
}

/// A built image has the name of its service, so a digest counts for more than a name.
fn kind_of(id: &AppId, spec: &RunSpec) -> Option<Kind> {
    let image = spec.workload().image()?.image.rsplit('@').next()?;
    Some((id.parent()?, image.to_owned()))
}

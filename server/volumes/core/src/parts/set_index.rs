//! All sets by their labels and by their agents. Unlike the inventory, this has the incoming ones too.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::{AgentId, InstanceId};

use crate::{Lifecycle, VolumeSet};

#[derive(Debug, Default)]
pub(crate) struct SetIndex {
    by_label: BTreeMap<InstanceId, Arc<VolumeSet>>,
    /// The labels of the sets that each agent has, or has a twin of.
    by_agent: BTreeMap<AgentId, BTreeSet<InstanceId>>,
    /// The labels of the sets that an offer may show not to exist.
    unconfirmed: BTreeSet<InstanceId>,
    /// The [`VolumeSet::turn`] of the instances that are stopped now.
    turn: u64,
}

impl SetIndex {
    pub(crate) fn get(&self, label: &InstanceId) -> Option<&Arc<VolumeSet>> {
        self.by_label.get(label)
    }

    pub(crate) fn labels(&self) -> impl ExactSizeIterator<Item = &InstanceId> {
        self.by_label.keys()
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Arc<VolumeSet>> {
        self.by_label.values()
    }

    pub(crate) fn on(&self, agent: &AgentId) -> Vec<Arc<VolumeSet>> {
        let labels = self.by_agent.get(agent).into_iter().flatten();
        labels.filter_map(|it| self.get(it).cloned()).collect()
    }

    /// The sets of the reservation with this label. There are several if its first set has been split.
    pub(crate) fn reserved_as<'a>(
        &'a self,
        label: &str,
    ) -> impl Iterator<Item = &'a Arc<VolumeSet>> {
        let later = InstanceId::named(label).into_iter().flat_map(|it| self.by_label.range(it..));
        later.map(|(_, it)| it).take_while(move |it| it.reserved_as() == label)
    }

    pub(crate) const fn unconfirmed(&self) -> &BTreeSet<InstanceId> {
        &self.unconfirmed
    }

    pub(crate) const fn turn(&self) -> u64 {
        self.turn
    }

    pub(crate) const fn begin_turn(&mut self) {
        self.turn += 1;
    }

    /// It takes the place of any set with its label.
    pub(crate) fn insert(&mut self, set: Arc<VolumeSet>) {
        self.remove(&set.label);
        for agent in agents_of(&set) {
            self.by_agent.entry(agent.clone()).or_default().insert(set.label.clone());
        }
        if set.lifecycle != Lifecycle::Incoming {
            self.turn = self.turn.max(set.turn);
            // No launch shields a new named volume from an offer that is older than its reservation.
            let is_exempt = set.is_confirmed || (set.owner.is_name() && set.is_held());
            self.unconfirmed.extend((!is_exempt).then(|| set.label.clone()));
        }
        self.by_label.insert(set.label.clone(), set);
    }

    pub(crate) fn remove(&mut self, label: &InstanceId) -> Option<Arc<VolumeSet>> {
        let set = self.by_label.remove(label)?;
        for agent in agents_of(&set) {
            if self.by_agent.get_mut(agent).is_some_and(|it| it.remove(label) && it.is_empty()) {
                self.by_agent.remove(agent);
            }
        }
        self.unconfirmed.remove(label);
        Some(set)
    }
}

fn agents_of(set: &VolumeSet) -> impl Iterator<Item = &AgentId> {
    set.disk.twin.iter().map(|(agent, _)| agent).chain([&set.agent])
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn set(label: &str, more: &Value) -> Arc<VolumeSet> {
        let mut set = json!({"label": label, "app": "/db", "instance": label, "incarnation": 1, "agent": "S0", "host": "h",
            "attributes": [], "volumes": [], "footprint": [0, 0, 0], "ports": [], "created_at": 0, "turn": 0,
            "was_running": false, "is_confirmed": true, "standing": "Held"});
        set.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        Arc::new(serde_json::from_value(set).unwrap())
    }

    #[test]
    fn a_set_is_found_on_its_agent_and_on_that_of_its_twin_until_it_changes() {
        let mut index = SetIndex::default();
        let counts = |index: &SetIndex| ["S0", "S1", "S2"].map(|it| index.on(&it.into()).len());
        index.insert(set("a", &json!({"disk": {"twin": ["S1", "other"]}})));
        assert_eq!(counts(&index), [1, 1, 0]);
        index.insert(set("a", &json!({"agent": "S2"})));
        assert_eq!(counts(&index), [0, 0, 1]);
        index.remove(&"a".into());
        assert!(index.by_agent.is_empty());
    }

    #[test]
    fn an_offer_can_disprove_neither_a_new_named_volume_nor_an_incoming_one() {
        let mut index = SetIndex::default();
        index.insert(set("own", &json!({"is_confirmed": false})));
        index.insert(set("named", &json!({"is_confirmed": false, "app": "volume:/shop/data"})));
        index.insert(set("incoming", &json!({"is_confirmed": false, "standing": "Incoming"})));
        assert_eq!(*index.unconfirmed(), ["own".into()].into());
        index.insert(set("own", &json!({})));
        assert!(index.unconfirmed().is_empty());
    }

    #[test]
    fn the_parts_of_a_split_set_share_its_reservation_and_a_new_turn_follows_all_stored_ones() {
        let mut index = SetIndex::default();
        for (label, turn) in [("a", 3), ("a~1", 7), ("b", 5)] {
            index.insert(set(label, &json!({"turn": turn})));
        }
        index.begin_turn();
        assert_eq!((index.reserved_as("a").count(), index.turn()), (2, 8));
    }
}

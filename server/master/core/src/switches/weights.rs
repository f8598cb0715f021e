//! Role weights. The weights in the master's configuration apply only until an operator changes any weight for the
//! first time.

use allocator::Weight;
use imbl::OrdMap;
use model::Role;
use proto::mesos::v1::WeightInfo;

use crate::effect::Effect;
use crate::master::Master;
use crate::record::SwitchRecord;
use crate::switches::refusal::{InvalidSwitch, check_size};

impl Master {
    pub(super) fn update_weights(&mut self, infos: &[WeightInfo]) -> Result<(), InvalidSwitch> {
        let mut weights = self.switches.weights.clone();
        let mut updated = Vec::new();
        for info in infos {
            let (role, weight) = self.read_weight(info).map_err(InvalidSwitch::Weight)?;
            weights.insert(role.clone(), weight);
            updated.push(role);
        }
        let write = SwitchRecord::Weights(weights.clone()).put();
        check_size("weights", write.value.as_ref().map_or(0, |value| value.len()))?;
        self.effects.push(Effect::Persist(write));
        self.set_weights(weights);
        // Outstanding offers were allocated using the old weights. Rescind them all if any framework has a role that
        // the change affects.
        let roles: Vec<Role> = self.frameworks.known.values().flat_map(|f| f.roles()).collect();
        if roles.iter().any(|role| updated.iter().any(|updated| role.is_within(updated))) {
            let offers = self.offers.clone();
            for offer in offers.keys() {
                self.rescind(offer);
            }
        }
        Ok(())
    }

    fn read_weight(&self, info: &WeightInfo) -> Result<(Role, Weight), String> {
        let name = info.role().trim();
        let role =
            Role::checked(name).map_err(|error| format!("Invalid role '{name}': {error}"))?;
        if !self.config.allows_role(name) {
            return Err(format!("Unknown role '{name}'"));
        }
        let weight = Weight::from_f64(info.weight).map_err(|_| {
            format!("Invalid weight '{}' for role '{name}': Weights must be positive", info.weight)
        })?;
        Ok((role, weight))
    }

    /// Replaces all weights.
    pub(crate) fn set_weights(&mut self, weights: OrdMap<Role, Weight>) {
        for role in self.switches.weights.keys().chain(weights.keys()) {
            self.allocator.set_weight(role.clone(), weights.get(role).copied().unwrap_or_default());
        }
        self.switches.weights = weights;
    }
}

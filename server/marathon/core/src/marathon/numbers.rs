//! Gathers what decides the number of an app's next instance. The numbers are stored with the runs.

use matching::numbers::{Numbers, Tenure};

use super::Marathon;
use crate::instance::Instance;
use crate::run_spec::VersionedRunSpec;

impl Marathon {
    /// The numbers as an instance sees them that is launched with `definition`.
    pub(super) fn numbers(&self, definition: &VersionedRunSpec) -> Numbers {
        let (spec, mut held, mut waiting) = (&definition.spec, Vec::new(), Vec::new());
        // During a staged upgrade, old and new instances each have all numbers to themselves, unless those have volumes.
        let own = definition.info.last_config_change_at..=definition.version;
        let moving = self.moves.of(spec.id()).map(|it| &it.leaving);
        let tenure = |it: &Instance| {
            if !it.is_wanted() {
                Tenure::Ending
            } else if !own.contains(&it.version) || self.displaces(it) || moving == Some(&it.id) {
                Tenure::Leaving
            } else {
                Tenure::Staying
            }
        };
        for it in self.state.instances_of(spec.id()) {
            if !it.waits_for_launch() {
                held.extend(it.number().zip(Some(tenure(it))));
            } else if self
                .definition_for(it)
                .is_some_and(|it| it.version == definition.version || it.spec.has_own_copies())
            {
                waiting.push(it.number());
            }
        }
        let most = if spec.is_on_every_agent() { u32::MAX } else { spec.instances() };
        Numbers::new(most, held, &waiting)
    }
}

//! Recovers the master's state from the records that earlier leaders stored.

use model::{Instant, Timestamp};
use tracing::info;

use crate::config::Config;
use crate::effect::Effect;
use crate::master::Master;
use crate::record::{Record, SwitchRecord, UnreadableRecord};

/// A master recovered from its records.
#[derive(Debug)]
pub struct Recovery {
    /// The recovered master.
    pub master: Master,
    /// Effects to perform before the first command.
    pub effects: Vec<Effect>,
}

impl Master {
    /// Creates a master at `now` from the records below [`crate::record::PREFIX`].
    ///
    /// The reconnect time-outs for frameworks and agents start now. Until an agent has re-registered, its tasks are
    /// unknown and reconciliation requests for them get no reply.
    ///
    /// # Errors
    /// If a record cannot be read. A master that became leader without the record could lose tasks.
    pub fn recover<'a>(
        config: Config,
        now: Instant,
        wall: Timestamp,
        records: impl IntoIterator<Item = (&'a str, &'a [u8])>,
    ) -> Result<Recovery, UnreadableRecord> {
        let mut master = Self::new(config, now, wall);
        for (path, value) in records {
            match Record::read(path, value)? {
                Record::Agent(record) => master.agents.recover(*record),
                Record::Switch(SwitchRecord::Weights(weights)) => master.set_weights(weights),
                Record::Switch(SwitchRecord::Quotas(quotas)) => master.set_quotas(quotas),
                Record::Switch(SwitchRecord::Maintenance(maintenance)) => {
                    master.switches.maintenance = maintenance;
                }
                Record::Switch(SwitchRecord::Deactivated(id, drain)) => {
                    master.switches.deactivated.insert(id, drain);
                }
                Record::Framework(record) => {
                    master.recover_framework(record.id, record.info, record.registered_at);
                }
            }
        }
        // Remove the deactivation records of agents that no longer exist. An older release leaves such a record behind
        // when it removes an agent.
        let deactivated = master.switches.deactivated.clone();
        for id in deactivated.keys() {
            if master.agents.description(id).is_none() {
                master.forget_deactivation(id);
            }
        }
        info!(
            agents = master.agents.recovered.len(),
            unreachable = master.agents.unreachable.len(),
            frameworks = master.frameworks.known.len(),
            "recovered the master's state"
        );
        master.arm_recovery();
        let effects = std::mem::take(&mut master.effects);
        Ok(Recovery { master, effects })
    }
}

#[cfg(test)]
mod tests;

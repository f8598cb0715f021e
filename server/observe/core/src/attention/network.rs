//! The agents on which the cluster's network does not work.

use marathon_core::Snapshot;
use wire::attention::{Cause, Concern, Severity, Subject};

pub fn concerns(Snapshot { network, roster, .. }: &Snapshot) -> impl Iterator<Item = Concern> {
    network.conditions.iter().filter_map(|(id, condition)| {
        let cause = Cause::NetworkFailing { reason: condition.problem()?.to_owned() };
        let severity = condition.failure().map_or(Severity::Notice, |_| Severity::Warning);
        let host = network
            .map
            .machines()
            .get(id)
            .map_or_else(|| id.to_string(), |it| it.address.to_string());
        let name = roster.machine_name(id.as_str());
        Some(Concern::new(severity, Subject::Agent { id: id.to_string(), host, name }, cause))
    })
}

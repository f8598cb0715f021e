//! `/registrar(1)/registry`: the stored records, in the format of the Mesos registry.

use model::{AgentId, Timestamp};
use proto::link::AgentDescription;
use serde_json::{Value, json};

use crate::snapshot::Snapshot;

/// Response of `/registrar(1)/registry`. Compat: framework records are omitted, because the Mesos format has no field
/// for them.
pub fn registry(snapshot: &Snapshot) -> Value {
    let (switches, maintenance) = (&snapshot.switches, &snapshot.switches.maintenance);
    let with_drain_state = |id: &AgentId, mut entry: Value| {
        entry["deactivated"] = switches.is_deactivated(id).into();
        if let Some(drain) = switches.drain(id) {
            entry["drain_info"] = json!(drain.info());
        }
        entry
    };
    let admitted = |id: &AgentId, description: &AgentDescription| {
        let mut entry = json!({"info": description.info});
        entry["info"]["id"] = json!({"value": id.as_str()});
        with_drain_state(id, entry)
    };
    let registered = snapshot.agents.values().map(|it| admitted(&it.id, &it.description));
    let recovered = snapshot.recovered_agents.values().map(|it| admitted(&it.id, &it.description));
    let unreachable = snapshot
        .unreachable_agents
        .iter()
        .map(|(id, it)| with_drain_state(id, marked(id, it.since)));
    let gone = snapshot.gone_agents.iter().map(|(id, at)| marked(id, *at));
    let machines = maintenance.windows().iter().map(|(machine, window)| {
        let mode = if maintenance.down().contains(machine) { "DOWN" } else { "DRAINING" };
        json!({"info": {"id": machine.id(), "mode": mode, "unavailability": window}})
    });
    let schedule = (!maintenance.windows().is_empty()).then_some(maintenance.schedule());
    let weights = switches.weight_infos().into_iter().map(|info| json!({"info": info}));
    json!({
        "master": {"info": snapshot.config.master},
        "slaves": {"slaves": Value::from_iter(registered.chain(recovered))},
        "unreachable": {"slaves": Value::from_iter(unreachable)},
        "gone": {"slaves": Value::from_iter(gone)},
        "machines": {"machines": Value::from_iter(machines)},
        "schedules": schedule.as_slice(),
        "weights": Value::from_iter(weights),
    })
}

fn marked(id: &AgentId, at: Timestamp) -> Value {
    let nanoseconds = at.as_millis().saturating_mul(1_000_000);
    json!({"id": {"value": id.as_str()}, "timestamp": {"nanoseconds": nanoseconds}})
}

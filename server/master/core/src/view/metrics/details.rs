//! The metrics whose names contain a framework, a role or a reason.

use std::collections::BTreeMap;

use model::TaskState;
use proto::mesos::v1::offer::operation;
use proto::mesos::v1::scheduler::{call, event};

use super::float;
use crate::counters::Counted;
use crate::frameworks::Framework;
use crate::snapshot::Snapshot;
use crate::view::roles;

/// A range that includes the protobuf enum value of every call type, event type and operation type, except 0 (UNKNOWN).
const TYPE_NUMBERS: std::ops::Range<i32> = 1..32;

pub(super) fn add(metrics: &mut BTreeMap<String, f64>, snapshot: &Snapshot) {
    let details = &snapshot.counters.details;
    let is_per_framework = snapshot.config.publish_per_framework_metrics;
    for ((state, source, reason), count) in &details.reasons {
        let name =
            format!("master/{}/{}/{}", state.name(), source.as_str_name(), reason.as_str_name());
        // Compat: metric names use the v0 term "slave" instead of "agent".
        metrics.insert(name.to_ascii_lowercase().replace("agent", "slave"), float(*count));
    }
    roles::add_metrics(metrics, snapshot);
    for sample in details.shares.iter() {
        let Some(framework) = snapshot.frameworks.get(&sample.share.framework) else { continue };
        let role = &sample.share.role;
        if snapshot.hidden_roles.iter().any(|hidden| hidden == role.as_str()) {
            continue;
        }
        let name = format!("allocator/mesos/offer_filters/roles/{role}/active");
        *metrics.entry(name).or_default() += float(sample.filters);
        if is_per_framework {
            let name = format!("{}/roles/{role}/suppressed", prefix(framework));
            metrics.insert(name, float(sample.is_suppressed));
        }
    }
    for framework in snapshot.frameworks.values().filter(|_| is_per_framework) {
        let prefix = prefix(framework);
        for (name, value) in framework_metrics(framework, snapshot) {
            metrics.insert(format!("{prefix}/{}", name.to_ascii_lowercase()), float(value));
        }
    }
}

fn framework_metrics(framework: &Framework, snapshot: &Snapshot) -> BTreeMap<String, usize> {
    let counts = snapshot.counters.details.frameworks.get(&framework.id);
    let count =
        |counter: Counted| counts.and_then(|counts| counts.get(&counter)).copied().unwrap_or(0);
    let mut all = BTreeMap::from([
        ("subscribed".to_owned(), usize::from(framework.is_connected())),
        ("offers/sent".to_owned(), count(Counted::OffersSent)),
        ("offers/accepted".to_owned(), count(Counted::OffersAccepted)),
        ("offers/declined".to_owned(), count(Counted::OffersDeclined)),
        ("offers/rescinded".to_owned(), count(Counted::Event(event::Type::Rescind))),
    ]);
    let mut add = |group: &str, name: &str, counter: Counted| {
        *all.entry(group.to_owned()).or_default() += count(counter);
        all.insert(format!("{group}/{name}"), count(counter));
    };
    for number in TYPE_NUMBERS {
        if let Ok(kind) = call::Type::try_from(number) {
            add("calls", kind.as_str_name(), Counted::Call(kind));
        }
        // Heartbeats are sent by the event streams themselves, so the core does not count them.
        if let Ok(kind) = event::Type::try_from(number)
            && kind != event::Type::Heartbeat
        {
            add("events", kind.as_str_name(), Counted::Event(kind));
        }
        if let Ok(kind) = operation::Type::try_from(number) {
            add("operations", kind.as_str_name(), Counted::Operation(kind));
        }
    }
    let mut active: BTreeMap<TaskState, usize> = BTreeMap::new();
    for task in framework.tasks.values().chain(framework.unreachable_tasks.values()) {
        *active.entry(task.state).or_default() += 1;
    }
    for state in TaskState::ALL {
        let (group, value) = if state.is_terminal() {
            ("terminal", count(Counted::Ended(state)))
        } else {
            ("active", active.get(&state).copied().unwrap_or(0))
        };
        all.insert(format!("tasks/{group}/{}", state.name()), value);
    }
    all
}

fn prefix(framework: &Framework) -> String {
    let (name, id) =
        (percent_encoded(&framework.info.name), percent_encoded(framework.id.as_str()));
    format!("master/frameworks/{name}/{id}")
}

fn percent_encoded(text: &str) -> String {
    let mut encoded = String::new();
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || b"-_.!*'()".contains(&byte) {
            encoded.push(char::from(byte));
        } else {
            encoded += &format!("%{byte:02X}");
        }
    }
    encoded
}

//! Explains why instances are waiting and what would help, based only on the launch queue's response.

use wire::marathon::{QueueItem, RejectStep, UnusedOfferDetails};

/// Why the next instance has not started.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Cause {
    /// Backing off after failures. Holds the seconds until the next attempt.
    BackOff(u64),
    /// There has been no offer yet.
    NoOffer,
    /// No offer meets all requirements. The agents' latest offers are checked against the requirements in a fixed
    /// order. This variant holds the requirement that eliminated the last remaining offer.
    Stage(String),
    /// The agents' offers failed different requirements.
    Mixed,
}

/// A suggestion for the user.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Suggestion {
    /// Scale down to the number of instances that are already running.
    ScaleTo(u32),
    /// Request less of a resource, because no offer had enough.
    AskForLess {
        /// `cpus`, `mem` or `disk`.
        resource: &'static str,
        /// What one instance requests.
        requested: f64,
        /// The largest amount that any offer contained.
        largest_offer: f64,
    },
    /// Use a dynamically assigned host port instead of a fixed one.
    AnyPort,
    /// Loosen these constraints.
    Constraint(Vec<String>),
    /// Add an agent.
    AddAgent,
    /// See why the last attempt failed.
    LastFailure,
}

/// The first requirement that rejected every offer that reached it. An offer reaches a requirement only if it has met
/// all the earlier requirements.
pub(super) fn blocking(steps: &[RejectStep]) -> Option<&RejectStep> {
    steps.iter().find(|step| step.processed > 0 && step.declined == step.processed)
}

/// Why the next instance of this queue entry has not started.
pub(super) fn cause(item: &QueueItem) -> Cause {
    let offers = &item.processed_offers_summary;
    if !item.delay.overdue {
        return Cause::BackOff(item.delay.time_left_seconds);
    }
    match blocking(&offers.reject_summary_last_offers) {
        Some(step) => Cause::Stage(step.reason.clone()),
        None if offers.reject_summary_last_offers.iter().any(|step| step.declined > 0) => {
            Cause::Mixed
        }
        None => Cause::NoOffer,
    }
}

/// Constraints as text: `hostname:UNIQUE`.
pub(super) fn constraints(item: &QueueItem) -> Vec<String> {
    let all = item.app.constraints.iter().map(|parts| parts.join(":"));
    all.map(|text| text.trim_end_matches(':').to_owned()).collect()
}

/// Amount of a scalar resource in an offer, summed over all roles.
pub(super) fn offered(offer: &UnusedOfferDetails, resource: &str) -> f64 {
    let named = offer.resources.iter().filter(|entry| entry["name"] == resource);
    named.filter_map(|entry| entry["scalar"].as_f64()).sum()
}

/// The CPUs, memory and disk that one instance needs, together with its executor.
pub(super) fn needs(item: &QueueItem) -> [f64; 3] {
    let app = &item.app;
    let [cpus, mem, disk] =
        app.executor_resources.map_or([0.0; 3], |it| [it.cpus, it.mem, it.disk]);
    [app.cpus + cpus, app.mem + mem, app.disk + disk].map(|sum| (sum * 1e3).round() / 1e3)
}

/// Suggests ways to get the waiting instances launched, smallest change first.
pub(super) fn suggestions(item: &QueueItem, running: u32) -> Vec<Suggestion> {
    let reason = match cause(item) {
        Cause::BackOff(_) => return vec![Suggestion::LastFailure],
        Cause::NoOffer | Cause::Mixed => return vec![Suggestion::AddAgent],
        Cause::Stage(reason) => reason,
    };
    let ask_for_less = |resource: &'static str, requested: f64| {
        let offers = item.last_unused_offers.iter().flatten();
        let largest_offer =
            offers.map(|unused| offered(&unused.offer, resource)).fold(0.0, f64::max);
        (largest_offer < requested).then_some(Suggestion::AskForLess {
            resource,
            requested,
            largest_offer,
        })
    };
    let [cpus, mem, disk] = needs(item);
    let specific = match reason.as_str() {
        "InsufficientCpus" => ask_for_less("cpus", cpus),
        "InsufficientMemory" => ask_for_less("mem", mem),
        "InsufficientDisk" => ask_for_less("disk", disk),
        "InsufficientPorts" => Some(Suggestion::AnyPort),
        "UnfulfilledConstraint" => Some(Suggestion::Constraint(constraints(item))),
        _ => None,
    };
    // Suggest scaling down to the number of running instances only if some, but not all, instances are running. If none
    // are running, scaling down would suspend the app. If all are running, the waiting instance is an extra one for an
    // upgrade, so scaling would not help.
    let fewer = (1..item.app.instances).contains(&running).then_some(Suggestion::ScaleTo(running));
    fewer.into_iter().chain(specific).chain([Suggestion::AddAgent]).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wire::marathon::UnusedOffer;

    use super::*;

    fn step(reason: &str, declined: u64, processed: u64) -> RejectStep {
        RejectStep { reason: reason.to_owned(), declined, processed }
    }

    fn item(steps: Vec<RejectStep>) -> QueueItem {
        let mut item = QueueItem::default();
        item.delay.overdue = true;
        item.processed_offers_summary.reject_summary_last_offers = steps;
        item
    }

    #[test]
    fn the_blocking_requirement_is_the_first_that_rejects_every_offer() {
        let steps = [
            step("UnfulfilledRole", 0, 3),
            step("UnfulfilledConstraint", 3, 3),
            step("InsufficientCpus", 0, 0),
        ];
        assert_eq!(blocking(&steps).unwrap().reason, "UnfulfilledConstraint");
        assert_eq!(blocking(&[step("UnfulfilledRole", 1, 3)]), None);
        assert_eq!(blocking(&[step("UnfulfilledRole", 0, 0)]), None);
    }

    #[test]
    fn back_off_takes_precedence_over_declined_offers() {
        let mut waiting = item(vec![step("InsufficientCpus", 2, 2)]);
        assert_eq!(cause(&waiting), Cause::Stage("InsufficientCpus".to_owned()));
        waiting.delay.overdue = false;
        waiting.delay.time_left_seconds = 7;
        assert_eq!(cause(&waiting), Cause::BackOff(7));
        assert_eq!(suggestions(&waiting, 1), [Suggestion::LastFailure]);
        assert_eq!(cause(&item(Vec::new())), Cause::NoOffer);
        let mixed = [step("UnfulfilledConstraint", 1, 2), step("InsufficientPorts", 0, 1)];
        assert_eq!(cause(&item(mixed.to_vec())), Cause::Mixed);
    }

    #[test]
    fn suggestions_for_an_oversized_instance_include_the_largest_offer() {
        let mut waiting = item(vec![step("InsufficientCpus", 2, 2)]);
        waiting.app.cpus = 1.0;
        waiting.app.executor_resources =
            serde_json::from_value(json!({"cpus": 63, "mem": 32, "disk": 10})).unwrap();
        let offer = |cpus: f64| UnusedOffer {
            offer: UnusedOfferDetails {
                resources: vec![
                    json!({"name": "cpus", "role": "*", "scalar": cpus}),
                    json!({"name": "cpus", "role": "web", "scalar": 0.5}),
                    json!({"name": "ports", "ranges": []}),
                ],
                ..UnusedOfferDetails::default()
            },
            ..UnusedOffer::default()
        };
        waiting.last_unused_offers = Some(vec![offer(1.0), offer(2.0)]);
        assert_eq!(
            suggestions(&waiting, 0),
            [
                Suggestion::AskForLess { resource: "cpus", requested: 64.0, largest_offer: 2.5 },
                Suggestion::AddAgent
            ]
        );
        waiting.app.instances = 4;
        assert_eq!(suggestions(&waiting, 3)[0], Suggestion::ScaleTo(3));
        let all = suggestions(&waiting, 4);
        assert!(
            !all.contains(&Suggestion::ScaleTo(4)),
            "scaling does not help if only an upgrade's extra instance is waiting: {all:?}"
        );
    }

    #[test]
    fn the_suggestion_names_the_unmet_constraint() {
        let mut waiting = item(vec![step("UnfulfilledConstraint", 2, 2)]);
        waiting.app.constraints =
            vec![vec!["hostname".to_owned(), "UNIQUE".to_owned(), String::new()]];
        assert_eq!(
            suggestions(&waiting, 0),
            [Suggestion::Constraint(vec!["hostname:UNIQUE".to_owned()]), Suggestion::AddAgent]
        );
    }
}

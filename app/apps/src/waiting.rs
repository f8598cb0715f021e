//! Reads the figures of the "Debug" tab from an entry of the launch queue.

use wire::marathon::{RejectStep, UnusedOfferDetails};

/// The first requirement that rejected every offer that reached it. An offer reaches a requirement only if it has met
/// all the earlier requirements.
pub(super) fn blocking(steps: &[RejectStep]) -> Option<&RejectStep> {
    steps.iter().find(|step| step.processed > 0 && step.declined == step.processed)
}

/// Amount of a scalar resource in an offer, summed over all roles.
pub(super) fn offered(offer: &UnusedOfferDetails, resource: &str) -> f64 {
    let named = offer.resources.iter().filter(|entry| entry["name"] == resource);
    named.filter_map(|entry| entry["scalar"].as_f64()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn step(reason: &str, declined: u64, processed: u64) -> RejectStep {
        RejectStep { reason: reason.to_owned(), declined, processed }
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
}

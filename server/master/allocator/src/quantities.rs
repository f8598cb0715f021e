//! The resources that count towards a dominant share, as plain numbers.

use model::Resources;

/// The number of resources that count towards a dominant share: `cpus`, `mem`, `disk`, `gpus`.
///
/// Other scalars, ports and sets are offered too, but holding them does not increase the dominant share.
pub(crate) const KINDS: usize = 4;

/// Amounts of `cpus`, `mem`, `disk` and `gpus`, in thousandths.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Quantities([u64; KINDS]);

impl Quantities {
    /// Creates quantities directly from raw amounts, for tests.
    #[cfg(test)]
    pub(crate) const fn new(amounts: [u64; KINDS]) -> Self {
        Self(amounts)
    }

    /// Adds `more`.
    pub(crate) fn add(&mut self, more: &Self) {
        for (held, more) in self.0.iter_mut().zip(more.0) {
            *held = held.saturating_add(more);
        }
    }

    /// Subtracts `less`, stopping at zero.
    pub(crate) fn remove(&mut self, less: &Self) {
        for (held, less) in self.0.iter_mut().zip(less.0) {
            *held = held.saturating_sub(less);
        }
    }
}

impl From<&Resources> for Quantities {
    fn from(resources: &Resources) -> Self {
        let kinds = [resources.cpus(), resources.mem(), resources.disk(), resources.gpus()];
        Self(kinds.map(|scalar| scalar.thousandths().unsigned_abs()))
    }
}

/// A dominant share divided by its weight. Totally ordered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) struct DominantShare(u64);

impl DominantShare {
    /// Takes the largest ratio of `held` to `total` across all resources, and divides it by the weight.
    ///
    /// Resources with a total of zero are ignored. `weight` is in thousandths.
    #[expect(
        clippy::cast_precision_loss,
        reason = "a share is a ratio, for which 53 bits are precise enough"
    )]
    pub(crate) fn new(held: &Quantities, total: &Quantities, weight: u64) -> Self {
        let mut largest = 0.0_f64;
        for (held, total) in held.0.into_iter().zip(total.0) {
            if total > 0 {
                largest = largest.max(held as f64 / total as f64);
            }
        }
        // Store the bit pattern, so that shares can be compared as integers. Non-negative floating-point numbers sort
        // in the same order as their bit patterns.
        Self((largest * 1_000.0 / weight.max(1) as f64).to_bits())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const TOTAL: Quantities = Quantities::new([10_000, 100_000, 0, 0]);

    fn share(held: [u64; KINDS], weight: u64) -> DominantShare {
        DominantShare::new(&Quantities::new(held), &TOTAL, weight)
    }

    #[test]
    fn the_scarcest_resource_decides_the_share() {
        assert_eq!(share([5_000, 1_000, 0, 0], 1_000), share([0, 50_000, 0, 0], 1_000));
        assert!(share([1_000, 60_000, 0, 0], 1_000) > share([5_000, 1_000, 0, 0], 1_000));
    }

    #[test]
    fn twice_the_weight_halves_the_share() {
        assert_eq!(share([5_000, 0, 0, 0], 2_000), share([2_500, 0, 0, 0], 1_000));
    }

    #[test]
    fn a_resource_with_a_total_of_zero_is_ignored() {
        assert_eq!(share([0, 0, 0, 7], 1_000), share([0; KINDS], 1_000));
    }

    #[test]
    fn resources_count_in_thousandths() {
        let resources = Resources::parse("cpus:0.5;mem:32;ports:[1-9];other:4").unwrap();
        assert_eq!(Quantities::from(&resources), Quantities::new([500, 32_000, 0, 0]));
    }

    proptest! {
        #[test]
        fn dominant_shares_sort_like_their_fractions(
            a in 0u64..1 << 40, b in 0u64..1 << 40, total in 1u64..1 << 40, weight in 1u64..100_000,
        ) {
            let total = Quantities::new([total, 0, 0, 0]);
            let of = |held| DominantShare::new(&Quantities::new([held, 0, 0, 0]), &total, weight);
            prop_assert_eq!(of(a).cmp(&of(b)), a.cmp(&b));
        }
    }
}

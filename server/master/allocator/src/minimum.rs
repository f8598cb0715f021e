//! The minimum free resources that an agent needs before it can be offered.

use model::{Quantity, Resources};

/// A list of alternative minimums, such as `cpus:0.01|mem:32`. Resources are offered if they meet at least one
/// alternative.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MinimumAllocatable(Vec<Resources>);

/// Why a string could not be parsed as a list of minimums.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum MalformedMinimum {
    /// One of the `|`-separated alternatives is not a valid list of resources.
    #[error("minimum allocatable resources `{text}`: {source}")]
    Resources {
        /// The `|`-separated part of the input that failed to parse.
        text: String,
        /// The underlying parse error.
        source: model::MalformedResources,
    },
    /// Only scalars can have a minimum.
    #[error("minimum allocatable resources: `{0}` is not a scalar resource")]
    NotScalar(String),
    /// The named resource specifies a role. That is not allowed, because a minimum applies to the sum of the reserved
    /// and unreserved amounts.
    #[error("minimum allocatable resources: `{0}` must not specify a role")]
    Reserved(String),
}

impl MinimumAllocatable {
    /// Parses the value of `--min_allocatable_resources`. An empty string means that there is no minimum.
    ///
    /// # Errors
    /// When an alternative is malformed, names a role, or has a resource that is not a scalar.
    pub fn parse(text: &str) -> Result<Self, MalformedMinimum> {
        let mut alternatives = Vec::new();
        for part in text.split('|').map(str::trim).filter(|part| !part.is_empty()) {
            let resources = Resources::parse(part)
                .map_err(|source| MalformedMinimum::Resources { text: part.to_owned(), source })?;
            for (name, reserved_for, quantity) in resources.iter() {
                if !matches!(quantity, Quantity::Scalar(_)) {
                    return Err(MalformedMinimum::NotScalar(name.to_owned()));
                }
                if reserved_for.is_some() {
                    return Err(MalformedMinimum::Reserved(name.to_owned()));
                }
            }
            alternatives.push(resources);
        }
        Ok(Self(alternatives))
    }

    /// Creates a minimum that is met if any one of `alternatives` is available. Each alternative is a set of scalar
    /// amounts. An empty list means that there is no minimum.
    pub const fn any_of(alternatives: Vec<Resources>) -> Self {
        Self(alternatives)
    }

    /// Whether `free` is large enough to offer. Reserved and unreserved amounts are added together.
    pub fn is_met_by(&self, free: &Resources) -> bool {
        let has = |(name, _, minimum): (&str, _, &Quantity)| match minimum {
            Quantity::Scalar(minimum) => free.scalar(name) >= *minimum,
            Quantity::Ranges(_) | Quantity::Set(_) => false,
        };
        !free.is_empty()
            && (self.0.is_empty() || self.0.iter().any(|minimum| minimum.iter().all(has)))
    }
}

impl Default for MinimumAllocatable {
    /// The default of Mesos, `cpus:0.01|mem:32`.
    fn default() -> Self {
        let cpus = model::Scalar::from_thousandths(10).unwrap_or_default();
        let mem = model::Scalar::from_units(32);
        Self(vec![
            Resources::new().with_scalar("cpus", cpus),
            Resources::new().with_scalar("mem", mem),
        ])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resources(text: &str) -> Resources {
        Resources::parse(text).unwrap()
    }

    #[test]
    fn either_alternative_suffices() {
        let minimum = MinimumAllocatable::default();
        assert_eq!(minimum, MinimumAllocatable::parse("cpus:0.01|mem:32").unwrap());
        assert!(minimum.is_met_by(&resources("cpus:0.01")));
        assert!(minimum.is_met_by(&resources("mem:32;disk:1")));
        assert!(minimum.is_met_by(&resources("mem:16;mem(web):16")));
        assert!(!minimum.is_met_by(&resources("cpus:0.009;mem:31;disk:9000;ports:[1-9]")));
    }

    #[test]
    fn empty_resources_are_not_offered_even_without_a_minimum() {
        assert!(!MinimumAllocatable::parse("").unwrap().is_met_by(&Resources::new()));
        assert!(MinimumAllocatable::parse("").unwrap().is_met_by(&resources("ports:[1-1]")));
    }

    #[test]
    fn malformed_minimums_are_refused() {
        assert!(matches!(
            MinimumAllocatable::parse("cpus:x"),
            Err(MalformedMinimum::Resources { .. })
        ));
        assert!(matches!(
            MinimumAllocatable::parse("ports:[1-2]"),
            Err(MalformedMinimum::NotScalar(_))
        ));
        assert!(matches!(
            MinimumAllocatable::parse("cpus(web):1"),
            Err(MalformedMinimum::Reserved(_))
        ));
    }
}

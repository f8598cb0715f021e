//! The weights of roles.

/// The weight of a role; the default is 1. A role of weight 2 is entitled to twice as much as a sibling of weight 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Weight(u64);

/// A number that is not a valid weight.
#[derive(Debug, Clone, Copy, PartialEq, thiserror::Error)]
#[error("the weight {0} is not a positive number")]
pub struct InvalidWeight(f64);

impl Weight {
    /// Converts a number to a weight, keeping three decimals.
    ///
    /// # Errors
    /// When the number is not finite or not above zero.
    pub fn from_f64(weight: f64) -> Result<Self, InvalidWeight> {
        match model::Scalar::from_f64(weight) {
            Ok(scalar) if weight > 0.0 => Ok(Self(scalar.thousandths().unsigned_abs().max(1))),
            Ok(_) | Err(_) => Err(InvalidWeight(weight)),
        }
    }

    /// Creates a weight from a number of thousandths. Zero is raised to one thousandth.
    pub fn from_thousandths(thousandths: u64) -> Self {
        Self(thousandths.max(1))
    }

    /// The weight as a number.
    pub fn to_f64(self) -> f64 {
        self.0 as f64 / 1_000.0
    }

    /// The weight in thousandths, at least 1.
    pub const fn thousandths(self) -> u64 {
        self.0
    }
}

impl Default for Weight {
    fn default() -> Self {
        Self(1_000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_weight_must_be_positive_and_finite() {
        assert_eq!(Weight::from_f64(2.5).unwrap().thousandths(), 2_500);
        assert_eq!(Weight::from_f64(1.0).unwrap(), Weight::default());
        for bad in [0.0, -1.0, f64::NAN, f64::INFINITY] {
            assert!(Weight::from_f64(bad).is_err(), "{bad}");
        }
    }
}

//! Fixed-point quantities, so that `0.1 + 0.2 == 0.3`.

use std::fmt;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

/// A scalar resource quantity, stored in thousandths of a unit. It is never negative, and at most 9e12 units.
///
/// `cpus` counts CPUs, `mem` and `disk` count MiB, `gpus` counts devices.
/// Three decimals are all that Mesos keeps (apache/mesos: src/common/values.cpp).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize)]
#[serde(transparent)]
pub struct Scalar(i64);

/// A number that is not a valid quantity.
#[derive(Debug, Clone, Copy, PartialEq, thiserror::Error)]
pub enum InvalidScalar {
    /// NaN or an infinity.
    #[error("the quantity is not a finite number")]
    NotFinite,
    /// Below zero.
    #[error("the quantity {0} is negative")]
    Negative(f64),
    /// More than 9e12 units.
    #[error("the quantity {0} is too large")]
    TooLarge(f64),
}

impl Scalar {
    /// The quantity zero.
    pub const ZERO: Self = Self(0);

    /// The largest quantity, 9e12 units. It is below 2^53 thousandths, so every quantity is exact in an `f64`.
    const MAX: Self = Self(9_000_000_000_000_000);

    /// A quantity given in thousandths of a unit; `None` when negative or over 9e12 units.
    pub const fn from_thousandths(thousandths: i64) -> Option<Self> {
        if thousandths < 0 || thousandths > Self::MAX.0 { None } else { Some(Self(thousandths)) }
    }

    /// A quantity given in whole units.
    pub const fn from_units(units: u32) -> Self {
        Self(units as i64 * 1_000)
    }

    /// Creates a quantity from a number of units. The number is rounded to three decimal places, and ties are rounded
    /// away from zero.
    ///
    /// # Errors
    /// When the number is NaN, infinite, negative or over 9e12.
    #[expect(clippy::cast_possible_truncation, reason = "the range is checked first")]
    pub fn from_f64(units: f64) -> Result<Self, InvalidScalar> {
        if !units.is_finite() {
            return Err(InvalidScalar::NotFinite);
        }
        let thousandths = (units * 1_000.0).round();
        if thousandths < 0.0 {
            return Err(InvalidScalar::Negative(units));
        }
        if units > Self::MAX.to_f64() {
            return Err(InvalidScalar::TooLarge(units));
        }
        Ok(Self(thousandths as i64))
    }

    /// The quantity as a floating-point number of units, rather than in thousandths.
    #[expect(clippy::cast_precision_loss, reason = "quantities stay below 2^53 thousandths")]
    pub fn to_f64(self) -> f64 {
        self.0 as f64 / 1_000.0
    }

    /// The quantity in thousandths.
    pub const fn thousandths(self) -> i64 {
        self.0
    }

    /// Whether the quantity is zero.
    pub const fn is_zero(self) -> bool {
        self.0 == 0
    }

    /// The sum; `None` when it is over 9e12 units.
    pub const fn checked_add(self, other: Self) -> Option<Self> {
        Self::from_thousandths(self.0 + other.0)
    }

    /// The sum, capped at 9e12 units.
    pub const fn saturating_add(self, other: Self) -> Self {
        match self.checked_add(other) {
            Some(sum) => sum,
            None => Self::MAX,
        }
    }

    /// The difference; `None` when it would be negative.
    pub const fn checked_sub(self, other: Self) -> Option<Self> {
        if other.0 > self.0 { None } else { Some(Self(self.0 - other.0)) }
    }

    /// The difference, or zero when `other` is larger.
    pub const fn saturating_sub(self, other: Self) -> Self {
        match self.checked_sub(other) {
            Some(rest) => rest,
            None => Self::ZERO,
        }
    }
}

impl<'de> Deserialize<'de> for Scalar {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let thousandths = i64::deserialize(deserializer)?;
        Self::from_thousandths(thousandths).ok_or_else(|| {
            D::Error::custom(format!("a quantity of {thousandths} thousandths is out of range"))
        })
    }
}

impl fmt::Display for Scalar {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (units, rest) = (self.0 / 1_000, self.0 % 1_000);
        if rest == 0 {
            return write!(f, "{units}");
        }
        let digits = format!("{rest:03}");
        write!(f, "{units}.{}", digits.trim_end_matches('0'))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn tenths_add_up() {
        let sum = Scalar::from_f64(0.1).unwrap().checked_add(Scalar::from_f64(0.2).unwrap());
        assert_eq!(sum, Some(Scalar::from_f64(0.3).unwrap()));
    }

    #[test]
    fn no_quantity_is_negative_or_infinite() {
        assert!(matches!(Scalar::from_f64(-0.001), Err(InvalidScalar::Negative(_))));
        assert_eq!(Scalar::from_f64(-0.000_1).unwrap(), Scalar::ZERO, "rounds to zero");
        assert!(matches!(Scalar::from_f64(f64::NAN), Err(InvalidScalar::NotFinite)));
        assert!(matches!(Scalar::from_f64(1e18), Err(InvalidScalar::TooLarge(_))));
        assert_eq!(Scalar::ZERO.checked_sub(Scalar::from_units(1)), None);
    }

    #[test]
    fn quantities_cannot_exceed_the_maximum() {
        let (largest, smallest) = (Scalar::from_f64(9e12).unwrap(), Scalar(1));
        assert_eq!(Scalar::from_thousandths(largest.thousandths()), Some(largest));
        assert_eq!(Scalar::from_thousandths(largest.thousandths() + 1), None);
        assert_eq!(largest.checked_add(smallest), None);
        assert_eq!(largest.saturating_add(smallest), largest);
    }

    #[test]
    fn a_scalar_is_stored_as_its_thousandths_and_checked_when_it_is_read() {
        let half = Scalar::from_f64(0.5).unwrap();
        assert_eq!(serde_json::to_string(&half).unwrap(), "500");
        assert_eq!(serde_json::from_str::<Scalar>("500").unwrap(), half);
        assert_eq!(postcard::to_vec(&half).unwrap(), [0xe8, 0x07]);
        assert_eq!(postcard::from_bytes(&[0xe8, 0x07]), Ok(half));
        for bad in [-1, 9_000_000_000_000_001_i64] {
            assert!(serde_json::from_str::<Scalar>(&bad.to_string()).is_err(), "{bad}");
            let stored = postcard::to_vec(&bad).unwrap();
            assert!(postcard::from_bytes::<Scalar>(&stored).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_scalar_prints_without_needless_zeros() {
        let text = |units: f64| Scalar::from_f64(units).unwrap().to_string();
        assert_eq!(
            (text(0.2), text(32.0), text(1.205)),
            ("0.2".into(), "32".into(), "1.205".into())
        );
    }

    proptest! {
        #[test]
        fn scalars_round_trip_through_f64(thousandths in 0i64..9_000_000_000_000) {
            let scalar = Scalar::from_thousandths(thousandths).unwrap();
            prop_assert_eq!(Scalar::from_f64(scalar.to_f64()).unwrap(), scalar);
        }

        #[test]
        fn subtraction_undoes_addition(a in 0i64..1 << 50, b in 0i64..1 << 50) {
            let (a, b) = (Scalar::from_thousandths(a).unwrap(), Scalar::from_thousandths(b).unwrap());
            prop_assert_eq!(a.checked_add(b).unwrap().checked_sub(b), Some(a));
        }
    }
}

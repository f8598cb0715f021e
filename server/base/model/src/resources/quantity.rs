//! Arithmetic on the amount of one resource.

use std::collections::BTreeSet;

use crate::{Ranges, Scalar};

/// The amount of one resource.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Quantity {
    /// A plain amount, used for `cpus` and `mem`.
    Scalar(Scalar),
    /// Sets of numbers, used for `ports`.
    Ranges(Ranges),
    /// Named items.
    Set(BTreeSet<String>),
}

impl Quantity {
    pub(super) fn is_empty(&self) -> bool {
        match self {
            Self::Scalar(scalar) => scalar.is_zero(),
            Self::Ranges(ranges) => ranges.is_empty(),
            Self::Set(items) => items.is_empty(),
        }
    }

    pub(super) fn contains(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Scalar(a), Self::Scalar(b)) => a >= b,
            (Self::Ranges(a), Self::Ranges(b)) => a.contains_all(b),
            (Self::Set(a), Self::Set(b)) => a.is_superset(b),
            (Self::Scalar(_) | Self::Ranges(_) | Self::Set(_), _) => false,
        }
    }

    pub(super) fn checked_add(&self, other: &Self) -> Option<Self> {
        match (self, other) {
            (Self::Scalar(a), Self::Scalar(b)) => a.checked_add(*b).map(Self::Scalar),
            (Self::Ranges(a), Self::Ranges(b)) => {
                (!a.intersects(b)).then(|| Self::Ranges(a.union(b)))
            }
            (Self::Set(a), Self::Set(b)) => {
                a.is_disjoint(b).then(|| Self::Set(a.union(b).cloned().collect()))
            }
            (Self::Scalar(_) | Self::Ranges(_) | Self::Set(_), _) => None,
        }
    }

    pub(super) fn checked_sub(&self, other: &Self) -> Option<Self> {
        match (self, other) {
            (Self::Scalar(a), Self::Scalar(b)) => a.checked_sub(*b).map(Self::Scalar),
            (Self::Ranges(a), Self::Ranges(b)) => a.checked_sub(b).map(Self::Ranges),
            (Self::Set(a), Self::Set(b)) => {
                b.is_subset(a).then(|| Self::Set(a.difference(b).cloned().collect()))
            }
            (Self::Scalar(_) | Self::Ranges(_) | Self::Set(_), _) => None,
        }
    }

    /// Splits the amount `other` into two: the part that `self` can supply, and the remainder. Returns `None` if the
    /// two amounts have different types (scalar, ranges or set).
    pub(super) fn part_of(&self, other: &Self) -> Option<(Self, Self)> {
        match (self, other) {
            (Self::Scalar(a), Self::Scalar(b)) => {
                Some((Self::Scalar(*a.min(b)), Self::Scalar(b.saturating_sub(*a))))
            }
            (Self::Ranges(a), Self::Ranges(b)) => {
                let missing = b.without(a);
                Some((Self::Ranges(b.without(&missing)), Self::Ranges(missing)))
            }
            (Self::Set(a), Self::Set(b)) => {
                let (covered, missing) = b.iter().cloned().partition(|item| a.contains(item));
                Some((Self::Set(covered), Self::Set(missing)))
            }
            (Self::Scalar(_) | Self::Ranges(_) | Self::Set(_), _) => None,
        }
    }

    /// Returns the sum of this amount and `other`. The two must be compatible, as defined by `is_compatible_with`.
    /// Scalars saturate instead of overflowing.
    pub(super) fn with(&self, other: &Self) -> Self {
        match (self, other) {
            (Self::Scalar(a), Self::Scalar(b)) => Self::Scalar(a.saturating_add(*b)),
            (Self::Ranges(a), Self::Ranges(b)) => Self::Ranges(a.union(b)),
            (Self::Set(a), Self::Set(b)) => Self::Set(a.union(b).cloned().collect()),
            (Self::Scalar(_) | Self::Ranges(_) | Self::Set(_), _) => self.clone(),
        }
    }

    /// Returns this amount without the ports or set items that are also in `other`. Scalars are unchanged.
    pub(super) fn without_shared(&self, other: &Self) -> Self {
        match (self, other) {
            (Self::Ranges(a), Self::Ranges(b)) => Self::Ranges(a.without(b)),
            (Self::Set(a), Self::Set(b)) => Self::Set(a.difference(b).cloned().collect()),
            (Self::Scalar(_) | Self::Ranges(_) | Self::Set(_), _) => self.clone(),
        }
    }

    /// Whether the two amounts can be combined under one resource name: they have the same type and no port or item in
    /// common.
    pub(super) fn is_compatible_with(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Scalar(_), Self::Scalar(_)) => true,
            (Self::Ranges(a), Self::Ranges(b)) => !a.intersects(b),
            (Self::Set(a), Self::Set(b)) => a.is_disjoint(b),
            (Self::Scalar(_) | Self::Ranges(_) | Self::Set(_), _) => false,
        }
    }
}

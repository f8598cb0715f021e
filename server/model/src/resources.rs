//! Arithmetic on the resources of machines, offers and tasks.
//!
//! An amount is either unreserved or reserved for a role. The two are tracked separately, so subtracting one kind never
//! reduces the other. Reservations are static: an agent declares them when it starts.
//!
//! **Invariant:** no entry is empty, so equal amounts compare equal. No port or set item appears twice, not even under
//! different reservations.

mod json;
mod list;
mod text;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::{Ranges, Role, Scalar};

pub use list::{InvalidReservation, InvalidResource};
pub use text::MalformedResources;

pub(crate) use list::{Amount, RawResource, Reservation, total};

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
    fn is_empty(&self) -> bool {
        match self {
            Self::Scalar(scalar) => scalar.is_zero(),
            Self::Ranges(ranges) => ranges.is_empty(),
            Self::Set(items) => items.is_empty(),
        }
    }

    fn contains(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Scalar(a), Self::Scalar(b)) => a >= b,
            (Self::Ranges(a), Self::Ranges(b)) => a.contains_all(b),
            (Self::Set(a), Self::Set(b)) => a.is_superset(b),
            (Self::Scalar(_) | Self::Ranges(_) | Self::Set(_), _) => false,
        }
    }

    fn checked_add(&self, other: &Self) -> Option<Self> {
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

    fn checked_sub(&self, other: &Self) -> Option<Self> {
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
    fn part_of(&self, other: &Self) -> Option<(Self, Self)> {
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
    fn with(&self, other: &Self) -> Self {
        match (self, other) {
            (Self::Scalar(a), Self::Scalar(b)) => Self::Scalar(a.saturating_add(*b)),
            (Self::Ranges(a), Self::Ranges(b)) => Self::Ranges(a.union(b)),
            (Self::Set(a), Self::Set(b)) => Self::Set(a.union(b).cloned().collect()),
            (Self::Scalar(_) | Self::Ranges(_) | Self::Set(_), _) => self.clone(),
        }
    }

    /// Returns this amount without the ports or set items that are also in `other`. Scalars are unchanged.
    fn without_shared(&self, other: &Self) -> Self {
        match (self, other) {
            (Self::Ranges(a), Self::Ranges(b)) => Self::Ranges(a.without(b)),
            (Self::Set(a), Self::Set(b)) => Self::Set(a.difference(b).cloned().collect()),
            (Self::Scalar(_) | Self::Ranges(_) | Self::Set(_), _) => self.clone(),
        }
    }

    /// Whether the two amounts can be combined under one resource name: they have the same type and no port or item in
    /// common.
    fn is_compatible_with(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Scalar(_), Self::Scalar(_)) => true,
            (Self::Ranges(a), Self::Ranges(b)) => !a.intersects(b),
            (Self::Set(a), Self::Set(b)) => a.is_disjoint(b),
            (Self::Scalar(_) | Self::Ranges(_) | Self::Set(_), _) => false,
        }
    }
}

/// The name of a resource and the role it is reserved for.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Kind {
    name: String,
    /// `None` when the resource is unreserved.
    reserved_for: Option<Role>,
}

/// Amounts by name and reservation. Cheap to clone: clones share their data until one of them changes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Resources(Arc<BTreeMap<Kind, Quantity>>);

impl Resources {
    /// No resources.
    pub fn new() -> Self {
        Self::default()
    }

    /// An amount reserved for `role` and the roles below it.
    pub fn reserved(role: &Role, name: &str, quantity: Quantity) -> Self {
        Self::one(name, Some(role.clone()), quantity)
    }

    fn one(name: &str, reserved_for: Option<Role>, quantity: Quantity) -> Self {
        if quantity.is_empty() {
            return Self::new();
        }
        let kind = Kind { name: name.to_owned(), reserved_for };
        Self(Arc::new(BTreeMap::from([(kind, quantity)])))
    }

    /// Sets the unreserved amount of `name`.
    #[must_use]
    pub fn with(mut self, name: &str, quantity: Quantity) -> Self {
        let amounts = Arc::make_mut(&mut self.0);
        let kind = Kind { name: name.to_owned(), reserved_for: None };
        if quantity.is_empty() {
            amounts.remove(&kind);
        } else {
            amounts.insert(kind, quantity);
        }
        self
    }

    /// Sets an unreserved scalar amount.
    #[must_use]
    pub fn with_scalar(self, name: &str, amount: Scalar) -> Self {
        self.with(name, Quantity::Scalar(amount))
    }

    /// Sets the unreserved ports.
    #[must_use]
    pub fn with_ports(self, ports: Ranges) -> Self {
        self.with("ports", Quantity::Ranges(ports))
    }

    /// Whether there are no resources.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Name, reservation and amount of every entry, sorted by name with the unreserved amount first.
    pub fn iter(&self) -> impl Iterator<Item = (&str, Option<&Role>, &Quantity)> {
        let entries = self.0.iter();
        entries.map(|(kind, amount)| (kind.name.as_str(), kind.reserved_for.as_ref(), amount))
    }

    /// Whether there is any amount of `name`, reserved or not.
    pub fn has(&self, name: &str) -> bool {
        self.0.keys().any(|kind| kind.name == name)
    }

    /// The scalar amount of `name`, reserved or not; zero when absent.
    pub fn scalar(&self, name: &str) -> Scalar {
        self.iter().fold(Scalar::ZERO, |sum, (entry_name, _, quantity)| match quantity {
            Quantity::Scalar(scalar) if entry_name == name => sum.saturating_add(*scalar),
            Quantity::Scalar(_) | Quantity::Ranges(_) | Quantity::Set(_) => sum,
        })
    }

    /// The number of CPUs.
    pub fn cpus(&self) -> Scalar {
        self.scalar("cpus")
    }

    /// Memory in MiB.
    pub fn mem(&self) -> Scalar {
        self.scalar("mem")
    }

    /// Disk in MiB.
    pub fn disk(&self) -> Scalar {
        self.scalar("disk")
    }

    /// The number of GPU devices.
    pub fn gpus(&self) -> Scalar {
        self.scalar("gpus")
    }

    /// All port numbers, reserved or not.
    pub fn ports(&self) -> Ranges {
        self.iter().fold(Ranges::new(), |all, (name, _, quantity)| match quantity {
            Quantity::Ranges(ports) if name == "ports" && all.is_empty() => ports.clone(),
            Quantity::Ranges(ports) if name == "ports" => all.union(ports),
            Quantity::Scalar(_) | Quantity::Ranges(_) | Quantity::Set(_) => all,
        })
    }

    /// The roles that have reservations.
    pub fn reservations(&self) -> BTreeSet<&Role> {
        self.0.keys().filter_map(|kind| kind.reserved_for.as_ref()).collect()
    }

    /// The unreserved amounts.
    #[must_use]
    pub fn unreserved(&self) -> Self {
        self.only(|reserved_for| reserved_for.is_none())
    }

    /// The reserved amounts by role.
    pub fn by_reservation(&self) -> BTreeMap<&Role, Self> {
        let entry = |role| (role, self.only(|reserved_for| reserved_for == Some(role)));
        self.reservations().into_iter().map(entry).collect()
    }

    /// Returns these resources with all reservations removed. Amounts that share a name are added together, so each
    /// name appears once.
    #[must_use]
    pub fn without_reservations(&self) -> Self {
        if self.reservations().is_empty() {
            return self.clone();
        }
        let mut sum: BTreeMap<Kind, Quantity> = BTreeMap::new();
        for (name, _, more) in self.iter() {
            let kind = Kind { name: name.to_owned(), reserved_for: None };
            let held = sum.get(&kind).map_or_else(|| more.clone(), |held| held.with(more));
            sum.insert(kind, held);
        }
        Self(Arc::new(sum))
    }

    /// The resources available to `role`: those that are unreserved, or reserved for the role or an ancestor.
    #[must_use]
    pub fn allocatable_to(&self, role: &Role) -> Self {
        self.only(|reserved_for| reserved_for.is_none_or(|reserved| role.is_within(reserved)))
    }

    /// Returns the amounts for which `is_wanted` returns true. `is_wanted` receives the role that an amount is reserved
    /// for, or `None` if the amount is unreserved.
    #[must_use]
    pub fn only(&self, is_wanted: impl Fn(Option<&Role>) -> bool) -> Self {
        if self.0.keys().all(|kind| is_wanted(kind.reserved_for.as_ref())) {
            return self.clone();
        }
        let entries = self.0.iter().filter(|(kind, _)| is_wanted(kind.reserved_for.as_ref()));
        Self(Arc::new(entries.map(|(kind, amount)| (kind.clone(), amount.clone())).collect()))
    }

    /// Takes the amounts listed in `wanted` from these resources, using reserved resources first. Returns `None` if
    /// there are not enough resources. `wanted` itself must contain no reservations.
    pub fn pick(&self, wanted: &Self) -> Option<Self> {
        let mut picked = BTreeMap::new();
        for (name, _, amount) in wanted.iter() {
            let mut missing = amount.clone();
            // Iterate in reverse to use reserved amounts first, leaving unreserved ones for other roles.
            for (kind, held) in self.0.iter().rev().filter(|(kind, _)| kind.name == name) {
                let (part, rest) = held.part_of(&missing)?;
                if !part.is_empty() {
                    picked.insert(kind.clone(), part);
                }
                missing = rest;
            }
            if !missing.is_empty() {
                return None;
            }
        }
        Some(Self(Arc::new(picked)))
    }

    /// Whether these resources include all of `other`.
    pub fn contains(&self, other: &Self) -> bool {
        if Arc::ptr_eq(&self.0, &other.0) {
            return true; // Frameworks usually return exactly what they were offered.
        }
        let mut wanted = other.0.iter();
        wanted.all(|(kind, wanted)| self.0.get(kind).is_some_and(|held| held.contains(wanted)))
    }

    /// Adds two sets of resources. Returns `None` if an amount overflows, if the same resource has a different type
    /// (scalar, ranges or set) on each side, or if both sides contain the same port or set item.
    pub fn checked_add(&self, other: &Self) -> Option<Self> {
        if self.is_empty() || other.is_empty() {
            return Some(if self.is_empty() { other.clone() } else { self.clone() });
        }
        let mut sum = BTreeMap::clone(&self.0);
        for (kind, more) in other.0.iter() {
            let mut others = self.0.iter().filter(|(held, _)| {
                held.name == kind.name && held.reserved_for != kind.reserved_for
            });
            if others.any(|(_, held)| !held.is_compatible_with(more)) {
                return None;
            }
            let total = match sum.get(kind) {
                Some(held) => held.checked_add(more)?,
                None => more.clone(),
            };
            sum.insert(kind.clone(), total);
        }
        Some(Self(Arc::new(sum)))
    }

    /// Adds two sets of resources for reporting. This never fails: a port or item that is in both sets counts once, and
    /// any other amounts that cannot be added are skipped.
    #[must_use]
    pub fn reported_with(&self, other: &Self) -> Self {
        self.checked_add(other).unwrap_or_else(|| {
            other.0.iter().fold(self.clone(), |sum, (kind, more)| {
                let held = sum.0.iter().filter(|(held, _)| held.name == kind.name);
                let more = held.fold(more.clone(), |more, (_, held)| more.without_shared(held));
                let more = Self::one(&kind.name, kind.reserved_for.clone(), more);
                sum.checked_add(&more).unwrap_or(sum)
            })
        })
    }

    /// Subtracts `other` from these resources. Returns `None` if `other` contains anything that these resources lack.
    pub fn checked_sub(&self, other: &Self) -> Option<Self> {
        if other.is_empty() {
            return Some(self.clone());
        }
        if Arc::ptr_eq(&self.0, &other.0) {
            return Some(Self::new());
        }
        let mut rest = BTreeMap::clone(&self.0);
        for (kind, less) in other.0.iter() {
            let left = rest.get(kind)?.checked_sub(less)?;
            if left.is_empty() {
                rest.remove(kind);
            } else {
                rest.insert(kind.clone(), left);
            }
        }
        Some(Self(Arc::new(rest)))
    }
}

#[cfg(test)]
mod tests;

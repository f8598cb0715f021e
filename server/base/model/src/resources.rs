//! Arithmetic on the resources of machines, offers and tasks.
//!
//! Amounts of different [`Kind`]s are tracked separately, so subtracting one never reduces another. Volumes and `MOUNT`
//! disks can be neither split nor merged.
//!
//! **Invariant:** no entry is empty, so equal amounts compare equal. No port or set item appears twice, not even under
//! different reservations.

mod conversion;
mod json;
mod kind;
mod list;
mod quantity;
mod text;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};

use crate::{Ranges, Role, Scalar};

pub use conversion::{Conversion, InvalidConversion, MAX_KINDS, Unavailable};
pub use kind::{Kind, Origin, Reservation, Source, Volume};
pub use list::{InvalidReservation, InvalidResource};
pub use quantity::Quantity;
pub use text::MalformedResources;

pub(crate) use list::total;

/// Amounts by kind. Cheap to clone: clones share their data until one of them changes.
///
/// A sorted list, since there are usually about four entries: a tree takes three times the memory, and longer to walk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Resources(Arc<Vec<(Kind, Quantity)>>);

impl Default for Resources {
    fn default() -> Self {
        // Nearly every offer leaves or meets something empty, which this way allocates nothing.
        static NONE: LazyLock<Resources> = LazyLock::new(|| Resources(Arc::default()));
        NONE.clone()
    }
}

impl Resources {
    /// No resources.
    pub fn new() -> Self {
        Self::default()
    }

    /// An amount of one kind.
    pub fn of(kind: Kind, quantity: Quantity) -> Self {
        if quantity.is_empty() {
            return Self::new();
        }
        Self(Arc::new(vec![(kind, quantity)]))
    }

    /// Sets the unreserved amount of `name`.
    #[must_use]
    pub fn with(mut self, name: &str, quantity: Quantity) -> Self {
        self.set(&Kind::plain(name), quantity);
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
        let entries = self.entries();
        entries.map(|(kind, amount)| (kind.name(), kind.role(), amount))
    }

    /// Every entry, in the order of [`Self::iter`].
    pub fn entries(&self) -> impl ExactSizeIterator<Item = (&Kind, &Quantity)> {
        self.0.iter().map(|(kind, amount)| (kind, amount))
    }

    /// The kinds of which there is some amount.
    pub fn kinds(&self) -> impl ExactSizeIterator<Item = &Kind> {
        self.0.iter().map(|(kind, _)| kind)
    }

    /// The persistent volumes.
    pub fn volumes(&self) -> impl Iterator<Item = (&Kind, &Volume)> {
        self.kinds().filter_map(|kind| Some((kind, kind.volume()?)))
    }

    /// Whether there is any amount of `kind`.
    pub fn has_kind(&self, kind: &Kind) -> bool {
        self.place(kind).is_ok()
    }

    /// Where the entry of a kind is, or else where it belongs.
    fn place(&self, kind: &Kind) -> Result<usize, usize> {
        self.0.binary_search_by(|(held, _)| held.cmp(kind))
    }

    fn get(&self, kind: &Kind) -> Option<&Quantity> {
        Some(&self.0[self.place(kind).ok()?].1)
    }

    fn set(&mut self, kind: &Kind, amount: Quantity) {
        let (place, entries) = (self.place(kind), Arc::make_mut(&mut self.0));
        match (place, amount.is_empty()) {
            (Ok(at), true) => drop(entries.remove(at)),
            (Ok(at), false) => entries[at].1 = amount,
            (Err(at), false) => entries.insert(at, (kind.clone(), amount)),
            (Err(_), true) => {}
        }
    }

    /// Whether there is any amount of `name`, reserved or not.
    pub fn has(&self, name: &str) -> bool {
        self.kinds().any(|kind| kind.name() == name)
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
        self.kinds().filter_map(Kind::role).collect()
    }

    /// The unreserved amounts.
    #[must_use]
    pub fn unreserved(&self) -> Self {
        self.only(|reserved_for| reserved_for.is_none())
    }

    /// The reserved amounts by role.
    pub fn by_reservation(&self) -> BTreeMap<&Role, Self> {
        let mut all: BTreeMap<_, Self> = BTreeMap::new();
        for (kind, amount) in self.entries() {
            if let Some(role) = kind.role() {
                all.entry(role).or_default().set(kind, amount.clone());
            }
        }
        all
    }

    /// Returns these resources without reservations, disks and volumes. Amounts that share a name are added together, so each
    /// name appears once.
    #[must_use]
    pub fn without_reservations(&self) -> Self {
        let mut sum = Self::new();
        for (name, _, more) in self.iter() {
            let kind = Kind::plain(name);
            let held = sum.get(&kind).map_or_else(|| more.clone(), |held| held.with(more));
            sum.set(&kind, held);
        }
        sum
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
        self.filter(|kind| is_wanted(kind.role()))
    }

    /// Everything but the shared volumes: what one holder takes away from all others.
    #[must_use]
    pub fn exclusive(&self) -> Self {
        self.filter(|kind| !kind.is_shared())
    }

    /// Cuts the unreserved amount of the scalar `name` down to `most`. A `MOUNT` disk that does not fit is left out.
    #[must_use]
    pub fn capped(mut self, name: &str, mut most: Scalar) -> Self {
        if self.scalar(name) <= most {
            return self;
        }
        Arc::make_mut(&mut self.0).retain_mut(|(kind, quantity)| match quantity {
            Quantity::Scalar(amount) if kind.name() == name && kind.role().is_none() => {
                if *amount > most {
                    *amount = if kind.is_whole() { Scalar::ZERO } else { most };
                }
                most = most.saturating_sub(*amount);
                !amount.is_zero()
            }
            Quantity::Scalar(_) | Quantity::Ranges(_) | Quantity::Set(_) => true,
        });
        self
    }

    /// The amounts of the kinds that `is_wanted` selects.
    #[must_use]
    pub fn filter(&self, is_wanted: impl Fn(&Kind) -> bool) -> Self {
        if self.kinds().all(&is_wanted) {
            return self.clone();
        }
        let entries = self.0.iter().filter(|(kind, _)| is_wanted(kind));
        Self(Arc::new(entries.cloned().collect()))
    }

    /// Takes the amounts listed in `wanted` from these resources, using reserved resources first. Returns `None` if
    /// there are not enough resources. `wanted` itself must contain no reservations. Volumes and further disks are not used.
    pub fn pick(&self, wanted: &Self) -> Option<Self> {
        let mut picked = Self::new();
        for (name, _, amount) in wanted.iter() {
            let mut missing = amount.clone();
            // Iterate in reverse to use reserved amounts first, leaving unreserved ones for other roles.
            for (kind, held) in
                self.0.iter().rev().filter(|(kind, _)| kind.name() == name && kind.is_fungible())
            {
                let (part, rest) = held.part_of(&missing)?;
                picked.set(kind, part);
                missing = rest;
            }
            if !missing.is_empty() {
                return None;
            }
        }
        Some(picked)
    }

    /// Whether these resources include all of `other`.
    pub fn contains(&self, other: &Self) -> bool {
        if Arc::ptr_eq(&self.0, &other.0) {
            return true; // Frameworks usually return exactly what they were offered.
        }
        let mut wanted = other.0.iter();
        wanted.all(|(kind, wanted)| {
            self.get(kind).is_some_and(|held| {
                if kind.is_whole() { held == wanted } else { held.contains(wanted) }
            })
        })
    }

    /// Adds two sets of resources. Returns `None` if an amount overflows, if the same resource has a different type
    /// (scalar, ranges or set) on each side, or if both sides contain the same port, set item or volume.
    /// A shared volume may be on both sides, and counts once.
    pub fn checked_add(&self, other: &Self) -> Option<Self> {
        if self.is_empty() || other.is_empty() {
            return Some(if self.is_empty() { other.clone() } else { self.clone() });
        }
        let mut sum = self.clone();
        other.entries().try_for_each(|(kind, more)| sum.add(kind, more))?;
        Some(sum)
    }

    /// Adds one entry in place, by the rules of [`Self::checked_add`].
    fn add(&mut self, kind: &Kind, more: &Quantity) -> Option<()> {
        if more.is_empty() {
            return Some(());
        }
        // All entries of a name have the same type, so one comparison settles it for a scalar.
        let compared = if matches!(more, Quantity::Scalar(_)) { 1 } else { usize::MAX };
        let first = self.0.partition_point(|(held, _)| held.name < kind.name);
        let named = self.0[first..].iter().take_while(|(held, _)| held.name == kind.name);
        if !named.take(compared).all(|(_, held)| held.is_compatible_with(more)) {
            return None;
        }
        let sum = match self.get(kind) {
            Some(held) if kind.is_whole() => {
                return (kind.is_shared() && held == more).then_some(());
            }
            Some(held) => held.checked_add(more)?,
            None => more.clone(),
        };
        self.set(kind, sum);
        Some(())
    }

    /// The same amounts of the same disks, with no other reservation than this one; `None` if they then overlap.
    pub fn with_reservation(&self, reservation: Option<&Arc<Reservation>>) -> Option<Self> {
        let reservations = || reservation.into_iter().cloned().collect();
        self.map_kinds(|kind| Kind { reservations: reservations(), ..kind.without_volume() })
    }

    /// This amount of reserved disk as a volume; `None` if it is anything else.
    pub fn as_volume(&self, volume: Volume) -> Option<Self> {
        let [(kind, amount)] = self.0.as_slice() else { return None };
        let kind = Kind { volume: Some(Arc::new(volume)), ..kind.clone() };
        (kind.name() == "disk" && kind.role().is_some()).then(|| Self::of(kind, amount.clone()))
    }

    /// The same amounts under other kinds; `None` if they then overlap.
    fn map_kinds(&self, change: impl Fn(&Kind) -> Kind) -> Option<Self> {
        let mut changed = Self::new();
        self.entries().try_for_each(|(kind, amount)| changed.add(&change(kind), amount))?;
        Some(changed)
    }

    /// Adds two sets of resources for reporting. This never fails: a port or item that is in both sets counts once, and
    /// any other amounts that cannot be added are skipped.
    #[must_use]
    pub fn reported_with(&self, other: &Self) -> Self {
        self.checked_add(other).unwrap_or_else(|| {
            other.0.iter().fold(self.clone(), |sum, (kind, more)| {
                let held = sum.0.iter().filter(|(held, _)| held.name == kind.name);
                let more = held.fold(more.clone(), |more, (_, held)| more.without_shared(held));
                let more = Self::of(kind.clone(), more);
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
        let mut rest = self.clone();
        for (kind, less) in other.0.iter() {
            let left = rest.get(kind)?.checked_sub(less)?;
            if kind.is_whole() && !left.is_empty() {
                return None;
            }
            rest.set(kind, left);
        }
        Some(rest)
    }
}

#[cfg(test)]
mod tests;

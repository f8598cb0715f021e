//! What an operation does to an agent's resources. Master and agent both apply it, and so reach the same total.
//!
//! **Invariant:** a conversion keeps the amount of every resource on every disk, and never changes a volume's role.

use std::collections::BTreeSet;

use prost::Message as _;
use proto::mesos::v1;
use proto::mesos::v1::offer::{Operation, operation};

use super::{InvalidResource, Kind, Quantity, Reservation, Resources, Volume, total};
use crate::{Role, Scalar, VolumeId};

/// The most kinds that one agent has. Together with the limit on the size of each, they fit into one message.
pub const MAX_KINDS: usize = 4_096;
/// The most bytes that the reservations of one resource take, and also its disk and volume.
const MAX_BYTES: usize = 1_500;
/// The most bytes of one operation. Master and agent keep it until it is acknowledged.
const MAX_OPERATION_BYTES: usize = 256 << 10;

/// Turns some resources into others.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conversion {
    consumed: Resources,
    converted: Resources,
    effect: Effect,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Effect {
    Reserve,
    Unreserve,
    /// Replaces all dynamic reservations.
    Rereserve,
    Create,
    Destroy,
    Resize,
}

/// Why an operation makes no sense on any agent.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum InvalidConversion {
    /// One of its resources is invalid.
    #[error(transparent)]
    Resource(#[from] InvalidResource),
    /// The field with this name is missing or empty.
    #[error("`{0}` must name at least one resource with an amount above zero")]
    Empty(&'static str),
    /// A resource breaks a rule of the operation.
    #[error("`{0}` {1}")]
    Rule(Kind, &'static str),
    /// The resources do not fit together.
    #[error("{0}")]
    Mismatch(&'static str),
    /// Labels, ids or paths are too long.
    #[error(
        "the reservations or the volume of a resource take {0} bytes, but at most {MAX_BYTES} are allowed; shorten labels and paths"
    )]
    TooLarge(usize),
    /// The whole operation is too long.
    #[error("the operation has {0} bytes, but at most {MAX_OPERATION_BYTES} are allowed; split it")]
    TooLong(usize),
    /// The operation is of another type.
    #[error("Operation {0} is not supported")]
    Unsupported(&'static str),
}

/// Why a conversion cannot be applied to certain resources.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Unavailable {
    /// What it consumes is not there.
    #[error("it needs `{wanted}`, but finds `{found}` closest to that{}", if wanted.kinds().any(Kind::is_whole) { " (volumes and MOUNT disks count only as a whole)" } else { "" })]
    Missing {
        /// The first amount that is missing.
        wanted: Resources,
        /// What comes closest to it.
        found: Resources,
    },
    /// The id of a new volume is taken.
    #[error("role `{0}` already has a volume `{1}` on this agent; choose another id")]
    Duplicate(Role, VolumeId),
    /// The request names another creator than the volume has. ACLs are checked against the one that it names.
    #[error(
        "volume `{0}` has another `disk.persistence.principal`; describe it as `/slaves` lists it"
    )]
    Creator(VolumeId),
    /// The result would have too many kinds.
    #[error(
        "an agent can have at most {MAX_KINDS} different reserved resources and volumes; remove some first"
    )]
    TooMany,
}

impl Conversion {
    /// Reads RESERVE, UNRESERVE, CREATE, DESTROY, GROW_VOLUME or SHRINK_VOLUME.
    ///
    /// # Errors
    /// If the operation is invalid, or of another type.
    pub fn of(operation: &Operation) -> Result<Self, InvalidConversion> {
        use operation::Type;
        if operation.encoded_len() > MAX_OPERATION_BYTES {
            return Err(InvalidConversion::TooLong(operation.encoded_len()));
        }
        let missing = InvalidConversion::Empty;
        match operation.r#type() {
            Type::Reserve => reserve(operation.reserve.as_ref().ok_or(missing("reserve"))?),
            Type::Unreserve => {
                let consumed =
                    reserved(&operation.unreserve.as_ref().ok_or(missing("unreserve"))?.resources)?;
                let converted = mapped(&consumed, Kind::without_last_reservation)?;
                Ok(Self { consumed, converted, effect: Effect::Unreserve })
            }
            Type::Create => {
                let converted =
                    volumes(&operation.create.as_ref().ok_or(missing("create"))?.volumes)?;
                require(
                    &converted,
                    |it| it.volume().is_some_and(|it| it.is_writable),
                    "must be created with mode RW; a task may still mount it RO",
                )?;
                Ok(Self {
                    consumed: mapped(&converted, Kind::without_volume)?,
                    converted,
                    effect: Effect::Create,
                })
            }
            Type::Destroy => {
                let consumed =
                    volumes(&operation.destroy.as_ref().ok_or(missing("destroy"))?.volumes)?;
                let converted = mapped(&consumed, Kind::without_volume)?;
                Ok(Self { consumed, converted, effect: Effect::Destroy })
            }
            Type::GrowVolume => grow(operation.grow_volume.as_ref().ok_or(missing("grow_volume"))?),
            Type::ShrinkVolume => {
                shrink(operation.shrink_volume.as_ref().ok_or(missing("shrink_volume"))?)
            }
            other @ (Type::Unknown
            | Type::Launch
            | Type::LaunchGroup
            | Type::CreateDisk
            | Type::DestroyDisk) => Err(InvalidConversion::Unsupported(other.as_str_name())),
        }
    }

    /// The conversion that leads from an agent's `--resources` to the reservations and volumes that it has stored.
    ///
    /// # Errors
    /// If those overlap.
    pub fn restoring(stored: Resources) -> Result<Self, InvalidConversion> {
        Ok(Self {
            consumed: mapped(&stored, Kind::declared)?,
            converted: stored,
            effect: Effect::Rereserve,
        })
    }

    /// What is there before.
    pub const fn consumed(&self) -> &Resources {
        &self.consumed
    }

    /// What is there afterwards.
    pub const fn converted(&self) -> &Resources {
        &self.converted
    }

    /// The reservations that it makes.
    pub fn reservations_made(&self) -> impl Iterator<Item = &Reservation> {
        self.reservations(&self.converted, Effect::Reserve)
    }

    /// The reservations that it removes.
    pub fn reservations_removed(&self) -> impl Iterator<Item = &Reservation> {
        self.reservations(&self.consumed, Effect::Unreserve)
    }

    fn reservations<'a>(
        &self,
        side: &'a Resources,
        effect: Effect,
    ) -> impl Iterator<Item = &'a Reservation> {
        let depth = if self.effect == Effect::Rereserve {
            usize::MAX
        } else {
            usize::from(self.effect == effect)
        };
        let all = side.kinds().flat_map(move |kind| kind.reservations.iter().rev().take(depth));
        all.map(AsRef::as_ref).filter(|it| it.is_dynamic())
    }

    /// The volumes that it creates.
    pub fn volumes_created(&self) -> impl Iterator<Item = (&Kind, &Volume)> {
        self.converted.volumes().filter(|_| self.effect == Effect::Create)
    }

    /// The volumes that it destroys.
    pub fn volumes_destroyed(&self) -> impl Iterator<Item = (&Kind, &Volume)> {
        self.consumed.volumes().filter(|_| self.effect == Effect::Destroy)
    }

    /// The volumes whose size it changes.
    pub fn volumes_resized(&self) -> impl Iterator<Item = (&Kind, &Volume)> {
        self.consumed.volumes().filter(|_| self.effect == Effect::Resize)
    }

    /// Returns `resources` after the conversion.
    ///
    /// # Errors
    /// If they lack what it consumes, or the result would be invalid.
    pub fn apply(&self, resources: &Resources) -> Result<Resources, Unavailable> {
        let rest =
            resources.checked_sub(&self.consumed).ok_or_else(|| self.missing_from(resources))?;
        for (kind, named) in self.consumed.volumes() {
            let stored = resources.place(kind).ok().and_then(|at| resources.0[at].0.volume());
            if stored.is_some_and(|stored| stored.principal != named.principal) {
                return Err(Unavailable::Creator(named.id.clone()));
            }
        }
        let mut ids = BTreeSet::new();
        for (kind, volume) in rest.volumes().chain(self.converted.volumes()) {
            if let Some(role) = kind.role().filter(|role| !ids.insert((*role, &volume.id))) {
                return Err(Unavailable::Duplicate(role.clone(), volume.id.clone()));
            }
        }
        let result = rest.checked_add(&self.converted).ok_or_else(|| self.missing_from(&rest))?;
        if result.0.len() > MAX_KINDS { Err(Unavailable::TooMany) } else { Ok(result) }
    }

    fn missing_from(&self, resources: &Resources) -> Unavailable {
        let mut parts = self
            .consumed
            .entries()
            .map(|(kind, amount)| Resources::of(kind.clone(), amount.clone()));
        let wanted = parts.find(|part| !resources.contains(part)).unwrap_or_default();
        let alike = resources.kinds().filter(|it| {
            wanted.kinds().any(|kind| (kind.name(), kind.role()) == (it.name(), it.role()))
        });
        let mut few: Vec<_> = alike.collect();
        few.sort_by_key(|it| {
            wanted.kinds().next().map(|kind| {
                (
                    kind.source != it.source,
                    kind.reservations != it.reservations,
                    kind.volume != it.volume,
                )
            })
        });
        few.truncate(3);
        let found = resources.filter(|kind| few.contains(&kind));
        Unavailable::Missing { wanted, found }
    }
}

fn reserve(operation: &operation::Reserve) -> Result<Conversion, InvalidConversion> {
    if operation.source.is_empty() {
        let converted = reserved(&operation.resources)?;
        return Ok(Conversion {
            consumed: mapped(&converted, Kind::without_last_reservation)?,
            converted,
            effect: Effect::Reserve,
        });
    }
    let (consumed, converted) =
        (read(&operation.source, "source")?, reserved(&operation.resources)?);
    require(&consumed, |it| it.volume.is_none(), KEEPS_ITS_ROLE)?;
    if mapped(&consumed, Kind::declared)? != mapped(&converted, Kind::declared)? {
        return Err(InvalidConversion::Mismatch(
            "`source` and `resources` may differ only in their dynamic reservations",
        ));
    }
    Ok(Conversion { consumed, converted, effect: Effect::Rereserve })
}

fn grow(operation: &operation::GrowVolume) -> Result<Conversion, InvalidConversion> {
    let (kind, size) = resizable(&operation.volume)?;
    let addition = read(std::slice::from_ref(&operation.addition), "addition")?;
    require(
        &addition,
        |it| *it == kind.without_volume(),
        "must be disk with the same reservations and source as the volume",
    )?;
    let converted = disk(kind.clone(), size.saturating_add(addition.disk()));
    Ok(Conversion {
        consumed: disk(kind, size).reported_with(&addition),
        converted,
        effect: Effect::Resize,
    })
}

fn shrink(operation: &operation::ShrinkVolume) -> Result<Conversion, InvalidConversion> {
    let (kind, size) = resizable(&operation.volume)?;
    let less =
        Scalar::from_f64(operation.subtract.value).ok().filter(|it| !it.is_zero() && *it < size);
    let less = less.ok_or(InvalidConversion::Mismatch(
        "`subtract` must be above zero and below the size of the volume",
    ))?;
    let converted = disk(kind.clone(), size.saturating_sub(less))
        .reported_with(&disk(kind.without_volume(), less));
    Ok(Conversion { consumed: disk(kind, size), converted, effect: Effect::Resize })
}

fn disk(kind: Kind, size: Scalar) -> Resources {
    Resources::of(kind, Quantity::Scalar(size))
}

fn resizable(volume: &v1::Resource) -> Result<(Kind, Scalar), InvalidConversion> {
    let one = volumes(std::slice::from_ref(volume))?;
    require(
        &one,
        |it| !it.is_shared() && !it.is_on_mount(),
        "cannot be resized, because it is shared or on a MOUNT disk",
    )?;
    Ok((one.kinds().next().ok_or(InvalidConversion::Empty("volume"))?.clone(), one.disk()))
}

const KEEPS_ITS_ROLE: &str = "is a volume, which keeps its reservations until it is destroyed";

fn reserved(list: &[v1::Resource]) -> Result<Resources, InvalidConversion> {
    let all = read(list, "resources")?;
    require(&all, |it| it.volume.is_none(), KEEPS_ITS_ROLE)?;
    require(
        &all,
        Kind::is_dynamic,
        "has no dynamic reservation; give it `reservations` with the type DYNAMIC and a role",
    )?;
    Ok(all)
}

fn volumes(list: &[v1::Resource]) -> Result<Resources, InvalidConversion> {
    let all = read(list, "volumes")?;
    require(
        &all,
        |it| it.volume.is_some(),
        "is not a volume; give it `disk.persistence` and `disk.volume`",
    )?;
    Ok(all)
}

fn read(list: &[v1::Resource], field: &'static str) -> Result<Resources, InvalidConversion> {
    let sizes = list.iter().flat_map(|it| {
        let older = it.role().len() + it.reservation.as_ref().map_or(0, |it| it.encoded_len());
        [
            older,
            it.reservations.iter().map(|it| it.encoded_len()).sum(),
            it.disk.as_ref().map_or(0, |it| it.encoded_len()),
        ]
    });
    if let Some(bytes) = sizes.max().filter(|bytes| *bytes > MAX_BYTES) {
        return Err(InvalidConversion::TooLarge(bytes));
    }
    Some(total(list)?).filter(|it| !it.is_empty()).ok_or(InvalidConversion::Empty(field))
}

fn require(
    all: &Resources,
    holds: impl Fn(&Kind) -> bool,
    rule: &'static str,
) -> Result<(), InvalidConversion> {
    all.kinds()
        .find(|kind| !holds(kind))
        .map_or(Ok(()), |kind| Err(InvalidConversion::Rule(kind.clone(), rule)))
}

fn mapped(all: &Resources, change: impl Fn(&Kind) -> Kind) -> Result<Resources, InvalidConversion> {
    all.map_kinds(change).ok_or(InvalidConversion::Mismatch(
        "a MOUNT disk is used as a whole, so it can be listed only once",
    ))
}

#[cfg(test)]
mod tests;

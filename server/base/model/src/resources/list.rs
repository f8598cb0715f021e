//! Lists of resources as found in messages and files. Each entry holds one amount and its reservation.

use std::sync::Arc;

use proto::mesos::v1;
use proto::mesos::v1::resource::disk_info::source;
use proto::mesos::v1::resource::{ReservationInfo, reservation_info};

use super::{Kind, MAX_KINDS, Origin, Reservation, Source, Volume};
use crate::{
    InvalidId, InvalidRole, InvalidScalar, Quantity, Ranges, Resources, Role, Scalar, VolumeId,
};

/// Why a list of resources was rejected.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum InvalidResource {
    /// A resource without a name.
    #[error("a resource has no name")]
    NoName,
    /// An entry that lacks the value its type requires.
    #[error("resource `{0}` has no value that matches its type")]
    NoValue(String),
    /// An entry of a type that resources cannot have.
    #[error("resource `{0}` must be of type SCALAR, RANGES or SET")]
    Type(String),
    /// A number that is not a valid quantity.
    #[error("resource `{name}`: {source}")]
    Scalar {
        /// The name of the resource.
        name: String,
        /// What is wrong with the number.
        source: InvalidScalar,
    },
    /// A range that ends before it begins.
    #[error("resource `{name}` has the range {begin}-{end}, which ends before it begins")]
    Range {
        /// The name of the resource.
        name: String,
        /// First number.
        begin: u64,
        /// Last number.
        end: u64,
    },
    /// A feature that the platform does not support yet.
    #[error("resource `{name}` has {what}, which is not supported yet")]
    Unsupported {
        /// The name of the resource.
        name: String,
        /// The unsupported feature.
        what: &'static str,
    },
    /// An invalid reservation.
    #[error("resource `{name}` {source}")]
    Reservation {
        /// The name of the resource.
        name: String,
        /// What is wrong with its reservation.
        source: InvalidReservation,
    },
    /// Two entries have the same name, but their amounts cannot be added together.
    #[error("resource `{0}` is listed twice with amounts that cannot be added")]
    Duplicate(String),
    /// The description of a disk or a volume breaks this rule.
    #[error("{0}")]
    Disk(&'static str),
    /// The id of a volume cannot name a folder.
    #[error("`disk.persistence.id` is invalid: {0}")]
    VolumeId(#[from] InvalidId),
    /// The list has more kinds than any agent.
    #[error("a list may have at most {MAX_KINDS} different resources")]
    TooMany,
}

/// Why a reservation was rejected. Each message completes a sentence that starts with the resource's name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidReservation {
    /// The role is invalid.
    #[error("has an invalid reservation: {0}")]
    Role(#[from] InvalidRole),
    /// The role is `*`, which stands for all roles.
    #[error(
        "cannot be reserved for `*`, which means all roles; name a role, or leave the reservation out"
    )]
    WildcardRole,
    /// A reservation within another one is static, or its role is not below the other's.
    #[error(
        "has a reservation for `{0}` that must be dynamic and for a role below that of the reservation before it"
    )]
    Refined(Role),
    /// A static reservation has what only dynamic ones have.
    #[error("has a static reservation with a principal or labels; only dynamic ones have those")]
    Static,
    /// The type is missing.
    #[error("has a reservation without a type; set `STATIC` or `DYNAMIC`")]
    NoType,
    /// The legacy `role` field and the `reservations` field name different roles.
    #[error(
        "has the role `{role}` but is reserved for `{reserved_for}`; set either `role` or `reservations`"
    )]
    ConflictingRoles {
        /// The role in the older field `role`.
        role: String,
        /// The role given in the newer field, `reservations`.
        reserved_for: String,
    },
}

/// Validates the entries of a list and adds them up.
pub(crate) fn total(list: &[v1::Resource]) -> Result<Resources, InvalidResource> {
    let mut sum = Resources::new();
    for resource in list {
        let twice = || InvalidResource::Duplicate(resource.name.clone());
        sum.add(&kind(resource)?, &quantity(resource)?).ok_or_else(twice)?;
        if sum.0.len() > MAX_KINDS {
            return Err(InvalidResource::TooMany);
        }
    }
    Ok(sum)
}

fn quantity(resource: &v1::Resource) -> Result<Quantity, InvalidResource> {
    let name = || resource.name.clone();
    let no_value = || InvalidResource::NoValue(name());
    match v1::value::Type::try_from(resource.r#type) {
        Ok(v1::value::Type::Scalar) => {
            Scalar::from_f64(resource.scalar.ok_or_else(no_value)?.value)
                .map(Quantity::Scalar)
                .map_err(|source| InvalidResource::Scalar { name: name(), source })
        }
        Ok(v1::value::Type::Ranges) => {
            let pairs = resource
                .ranges
                .as_ref()
                .ok_or_else(no_value)?
                .range
                .iter()
                .map(|it| (it.begin, it.end));
            match pairs.clone().find(|(begin, end)| begin > end) {
                Some((begin, end)) => Err(InvalidResource::Range { name: name(), begin, end }),
                None => Ok(Quantity::Ranges(Ranges::from_pairs(pairs))),
            }
        }
        Ok(v1::value::Type::Set) => Ok(Quantity::Set(
            resource.set.as_ref().ok_or_else(no_value)?.item.iter().cloned().collect(),
        )),
        Ok(v1::value::Type::Text) | Err(_) => Err(InvalidResource::Type(name())),
    }
}

fn kind(resource: &v1::Resource) -> Result<Kind, InvalidResource> {
    let name = || resource.name.clone();
    if resource.name.is_empty() {
        return Err(InvalidResource::NoName);
    }
    let revocable = resource.revocable.map(|_| "the field `revocable`");
    if let Some(what) = revocable.or(resource.provider_id.as_ref().map(|_| "a resource provider")) {
        return Err(InvalidResource::Unsupported { name: name(), what });
    }
    let is_disk = resource.name == "disk" && resource.r#type() == v1::value::Type::Scalar;
    require(resource.disk.is_none() || is_disk, ONLY_DISKS)?;
    let reservations = reservations(resource)
        .map_err(|source| InvalidResource::Reservation { name: name(), source })?;
    let volume = volume(resource)?;
    require(
        volume.is_none() || !reservations.is_empty(),
        "a persistent volume must be on reserved disk; reserve it first",
    )?;
    require(
        volume.is_some() || resource.shared.is_none(),
        "only a persistent volume can be `shared`",
    )?;
    let source = resource.disk.as_ref().and_then(|disk| disk.source.as_ref());
    Ok(Kind {
        name: resource.name.as_str().into(),
        reservations: reservations.into_iter().map(Arc::new).collect(),
        source: source.map(disk_source).transpose()?.map(Arc::new),
        volume: volume.map(Arc::new),
    })
}

pub(super) const ONLY_DISKS: &str =
    "only the scalar resource `disk` can have a source or be a volume";

pub(super) fn require(holds: bool, rule: &'static str) -> Result<(), InvalidResource> {
    if holds { Ok(()) } else { Err(InvalidResource::Disk(rule)) }
}

fn volume(resource: &v1::Resource) -> Result<Option<Volume>, InvalidResource> {
    let Some(disk) = &resource.disk else { return Ok(None) };
    require(
        disk.persistence.is_some() == disk.volume.is_some(),
        "a persistent volume needs both `disk.persistence` and `disk.volume`",
    )?;
    let Some((persistence, mount)) = disk.persistence.as_ref().zip(disk.volume.as_ref()) else {
        return Ok(None);
    };
    require(
        mount.host_path.is_none() && mount.image.is_none() && mount.source.is_none(),
        "`disk.volume` takes only `container_path` and `mode`",
    )?;
    require(
        is_plain_path(&mount.container_path),
        "`disk.volume.container_path` must name a folder, such as `data`, without `..`",
    )?;
    Ok(Some(Volume {
        id: VolumeId::parse(&persistence.id)?,
        is_shared: resource.shared.is_some(),
        principal: persistence.principal.clone(),
        container_path: mount.container_path.clone(),
        is_writable: mount.mode() == v1::volume::Mode::Rw,
    }))
}

fn disk_source(given: &v1::resource::disk_info::Source) -> Result<Source, InvalidResource> {
    let is_provided = given.id.is_some()
        || given.vendor.is_some()
        || given.profile.is_some()
        || given.metadata.is_some();
    match (given.r#type(), &given.path, &given.mount) {
        (source::Type::Path, Some(path), None) if !is_provided => {
            Source::checked(path.root(), false)
        }
        (source::Type::Mount, None, Some(mount)) if !is_provided => {
            Source::checked(mount.root(), true)
        }
        _ => Err(InvalidResource::Disk(
            "`disk.source` must be of type PATH with only `path.root`, or of type MOUNT with only `mount.root`",
        )),
    }
}

impl Source {
    pub(super) fn checked(root: &str, is_mount: bool) -> Result<Self, InvalidResource> {
        let is_valid = root.starts_with('/') && is_plain_path(root) && !root.contains([';', ']']);
        require(
            is_valid,
            "the root of a disk must be an absolute path, such as `/mnt/data`, without `..`, `;` or `]`",
        )?;
        Ok(Self { root: root.to_owned(), is_mount })
    }
}

fn is_plain_path(path: &str) -> bool {
    let parts = || path.split('/').filter(|part| !matches!(*part, "" | "."));
    parts().next().is_some() && parts().all(|part| part != ".." && !part.contains(char::is_control))
}

/// Reads `reservations`, or else the older `role` and `reservation`. Both forms may be there, as in `/slaves`.
fn reservations(resource: &v1::Resource) -> Result<Vec<Reservation>, InvalidReservation> {
    let mut stack: Vec<Reservation> = Vec::new();
    for info in &resource.reservations {
        let origin = match info.r#type() {
            reservation_info::Type::Unknown => return Err(InvalidReservation::NoType),
            reservation_info::Type::Dynamic => dynamic(info),
            reservation_info::Type::Static if info.principal.is_some() || info.labels.is_some() => {
                return Err(InvalidReservation::Static);
            }
            reservation_info::Type::Static => Origin::Static,
        };
        let role = reservable(info.role())?;
        if stack.last().is_some_and(|last| {
            origin == Origin::Static || role == last.role || !role.is_within(&last.role)
        }) {
            return Err(InvalidReservation::Refined(role));
        }
        stack.push(Reservation { role, origin });
    }
    let role = resource.role();
    match stack.last() {
        Some(last) if role != "*" && role != last.role.as_str() => {
            Err(InvalidReservation::ConflictingRoles {
                role: role.to_owned(),
                reserved_for: last.role.to_string(),
            })
        }
        None if role != "*" || resource.reservation.is_some() => {
            let origin = resource.reservation.as_ref().map_or(Origin::Static, dynamic);
            Ok(vec![Reservation { role: reservable(role)?, origin }])
        }
        Some(_) | None => Ok(stack),
    }
}

fn dynamic(info: &ReservationInfo) -> Origin {
    let labels = info.labels.iter().flat_map(|labels| &labels.labels);
    let mut labels: Vec<_> = labels.map(|it| (it.key.clone(), it.value.clone())).collect();
    labels.sort();
    Origin::Dynamic { principal: info.principal.clone(), labels }
}

/// Parses a role that resources can be reserved for.
pub(super) fn reservable(role: &str) -> Result<Role, InvalidReservation> {
    match Role::checked(role)? {
        role if role == Role::any() => Err(InvalidReservation::WildcardRole),
        role => Ok(role),
    }
}

//! Lists of resources as found in messages and files. Each entry holds one amount and its reservation.

use crate::{InvalidRole, InvalidScalar, Quantity, Ranges, Resources, Role, Scalar};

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
}

/// Why a reservation was rejected. Each message completes a sentence that starts with the resource's name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidReservation {
    /// The role is invalid.
    #[error("has an invalid reservation: {0}")]
    Role(#[from] InvalidRole),
    /// The role is `*`, which stands for all roles.
    #[error("cannot be reserved for `*`, which means all roles; leave the reservation out")]
    WildcardRole,
    /// A dynamic reservation, which frameworks and operators make while an agent runs.
    #[error("has a dynamic reservation, which is not supported yet")]
    Dynamic,
    /// A reservation within another reservation.
    #[error("has a refined reservation, which is not supported yet")]
    Refined,
    /// The type is missing.
    #[error("has a reservation without a type; the only supported type is `STATIC`")]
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

/// One entry of a list before validation.
pub(crate) struct RawResource<'a> {
    pub(crate) name: &'a str,
    /// `None` if the entry lacks the value that its resource type requires.
    pub(crate) amount: Option<Amount>,
    /// The older way to name a reservation; `*` means none.
    pub(crate) role: Option<&'a str>,
    /// The newer way to specify reservations: a stack, with the most specific reservation last.
    pub(crate) reservations: Vec<Reservation<'a>>,
    /// The first unsupported field found.
    pub(crate) unsupported: Option<&'static str>,
}

pub(crate) enum Amount {
    Scalar(f64),
    Ranges(Vec<(u64, u64)>),
    Set(Vec<String>),
}

pub(crate) enum Reservation<'a> {
    Static(&'a str),
    Dynamic,
    Untyped,
}

/// Validates the entries of a list and adds them up.
pub(crate) fn total<'a>(
    list: impl IntoIterator<Item = Result<RawResource<'a>, InvalidResource>>,
) -> Result<Resources, InvalidResource> {
    let mut sum = Resources::new();
    for raw in list {
        let raw = raw?;
        let twice = || InvalidResource::Duplicate(raw.name.to_owned());
        sum = sum.checked_add(&validate(&raw)?).ok_or_else(twice)?;
    }
    Ok(sum)
}

fn validate(raw: &RawResource<'_>) -> Result<Resources, InvalidResource> {
    if raw.name.is_empty() {
        return Err(InvalidResource::NoName);
    }
    let name = || raw.name.to_owned();
    if let Some(what) = raw.unsupported {
        return Err(InvalidResource::Unsupported { name: name(), what });
    }
    let quantity = match &raw.amount {
        None => return Err(InvalidResource::NoValue(name())),
        Some(Amount::Scalar(value)) => Scalar::from_f64(*value)
            .map(Quantity::Scalar)
            .map_err(|source| InvalidResource::Scalar { name: name(), source })?,
        Some(Amount::Ranges(pairs)) => {
            if let Some(&(begin, end)) = pairs.iter().find(|(begin, end)| begin > end) {
                return Err(InvalidResource::Range { name: name(), begin, end });
            }
            Quantity::Ranges(Ranges::from_pairs(pairs.iter().copied()))
        }
        Some(Amount::Set(items)) => Quantity::Set(items.iter().cloned().collect()),
    };
    let reserved_for = reserved_for(raw.role, &raw.reservations)
        .map_err(|source| InvalidResource::Reservation { name: name(), source })?;
    Ok(match reserved_for {
        Some(role) => Resources::reserved(&role, raw.name, quantity),
        None => Resources::new().with(raw.name, quantity),
    })
}

/// Determines the role that a resource is reserved for, from `role` or `reservations`. Both fields may be set if they
/// agree, which is the case in the output of `/slaves`.
fn reserved_for(
    role: Option<&str>,
    reservations: &[Reservation<'_>],
) -> Result<Option<Role>, InvalidReservation> {
    let role = role.filter(|role| *role != "*");
    let by_list = match reservations {
        [] => None,
        [Reservation::Static(role)] => Some(reservable(role)?),
        [Reservation::Dynamic, ..] => return Err(InvalidReservation::Dynamic),
        [Reservation::Untyped, ..] => return Err(InvalidReservation::NoType),
        [Reservation::Static(_), _, ..] => return Err(InvalidReservation::Refined),
    };
    match (role, by_list) {
        (Some(role), Some(reserved)) if role != reserved.as_str() => {
            Err(InvalidReservation::ConflictingRoles {
                role: role.to_owned(),
                reserved_for: reserved.to_string(),
            })
        }
        (Some(role), None) => reservable(role).map(Some),
        (_, by_list) => Ok(by_list),
    }
}

/// Parses a role that resources can be reserved for.
pub(super) fn reservable(role: &str) -> Result<Role, InvalidReservation> {
    match Role::checked(role)? {
        role if role == Role::any() => Err(InvalidReservation::WildcardRole),
        role => Ok(role),
    }
}

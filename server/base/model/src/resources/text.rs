//! Resources as text: the format of the `--resources` flag, also used in logs.

use std::fmt;
use std::sync::Arc;

use super::list::{ONLY_DISKS, require, reservable};
use super::{
    InvalidReservation, InvalidResource, Kind, Origin, Quantity, Reservation, Resources, Source,
    json,
};
use crate::{InvalidRanges, Scalar};

/// Why a string is not a valid list of resources.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum MalformedResources {
    /// An entry that is not of the form `name:value`.
    #[error("resource `{0}` is not of the form name:value or name(role):value")]
    NoValue(String),
    /// An invalid reservation.
    #[error("resource `{name}` {source}")]
    Reservation {
        /// The name of the resource.
        name: String,
        /// What is wrong with its reservation.
        source: InvalidReservation,
    },
    /// An amount that is not a valid quantity.
    #[error("resource `{name}` has an invalid amount: `{value}`")]
    Amount {
        /// The name of the resource.
        name: String,
        /// The rejected value.
        value: String,
    },
    /// An invalid list of ranges.
    #[error("resource `{name}`: {source}")]
    Ranges {
        /// The name of the resource.
        name: String,
        /// What is wrong with the list.
        source: InvalidRanges,
    },
    /// Two entries have the same name, and their amounts cannot be added together.
    #[error("resource `{0}` is listed twice with amounts that cannot be added")]
    Duplicate(String),
    /// JSON that is not a list of resources.
    #[error("the JSON is not an array of resources: {0}")]
    Json(String),
    /// Something that only comes about while an agent runs.
    #[error(
        "dynamic reservations, volumes and `allocation_info` cannot be declared; use `/reserve` and `/create-volumes` once the agent runs"
    )]
    NotDeclarable,
    /// An invalid entry of a JSON array.
    #[error(transparent)]
    Listed(#[from] InvalidResource),
}

impl Resources {
    /// Parses the value of the `--resources` flag in either format that Mesos accepts:
    /// `cpus:4;mem:1024;cpus(web):2;ports:[31000-32000,33000-33999];x:{a,b}`, or a JSON array of resources. A further
    /// disk is written `disk[PATH:/mnt/a]:1024` or `disk(db)[MOUNT:/mnt/b]:1024`.
    ///
    /// # Errors
    /// When an entry is malformed, is reserved for an invalid role, or cannot be added to another entry of the same
    /// name.
    pub fn parse(text: &str) -> Result<Self, MalformedResources> {
        if text.trim() == "{}" {
            return Ok(Self::new()); // `Display` writes no resources as `{}`.
        }
        if text.trim_start().starts_with(['[', '{']) {
            return json::parse(text);
        }
        let mut sum = Self::new();
        for part in text.split(';').map(str::trim).filter(|part| !part.is_empty()) {
            let no_value = || MalformedResources::NoValue(part.to_owned());
            let (name, source, value) = split_entry(part).ok_or_else(no_value)?;
            let (name, role) = split_role(name.trim()).ok_or_else(no_value)?;
            let value = value.trim();
            if name.is_empty() || value.is_empty() {
                return Err(no_value());
            }
            let quantity = parse_quantity(name, value)?;
            let mut kind = Kind::plain(name);
            if let Some(role) = role.filter(|role| *role != "*") {
                let role = reservable(role).map_err(|source| MalformedResources::Reservation {
                    name: name.to_owned(),
                    source,
                })?;
                kind.reservations = [Arc::new(Reservation { role, origin: Origin::Static })].into();
            }
            if let Some((root, is_mount)) = source {
                require(name == "disk" && matches!(quantity, Quantity::Scalar(_)), ONLY_DISKS)?;
                kind.source = Some(Arc::new(Source::checked(root, is_mount)?));
            }
            sum.add(&kind, &quantity)
                .ok_or_else(|| MalformedResources::Duplicate(name.to_owned()))?;
        }
        Ok(sum)
    }
}

/// The root of a disk, and whether its type is `MOUNT`.
type Disk<'a> = (&'a str, bool);

/// Splits `name:value` or `name[TYPE:root]:value`.
fn split_entry(entry: &str) -> Option<(&str, Option<Disk<'_>>, &str)> {
    let (head, rest) = entry.split_once(':')?;
    match head.rsplit_once('[') {
        Some((name, kind @ ("PATH" | "MOUNT"))) => {
            let (root, value) = rest.split_once("]:")?;
            Some((name, Some((root, kind == "MOUNT")), value))
        }
        Some(_) | None => Some((head, None, rest)),
    }
}

/// Splits `name(role)`; `None` when a parenthesis is missing.
fn split_role(text: &str) -> Option<(&str, Option<&str>)> {
    match text.split_once('(') {
        Some((name, role)) => Some((name.trim(), Some(role.strip_suffix(')')?.trim()))),
        None => (!text.contains(')')).then_some((text, None)),
    }
}

fn parse_quantity(name: &str, value: &str) -> Result<Quantity, MalformedResources> {
    if value.starts_with('[') {
        return value
            .parse()
            .map(Quantity::Ranges)
            .map_err(|source| MalformedResources::Ranges { name: name.to_owned(), source });
    }
    let invalid = || MalformedResources::Amount { name: name.to_owned(), value: value.to_owned() };
    if let Some(items) = value.strip_prefix('{') {
        let items = items.strip_suffix('}').ok_or_else(invalid)?;
        let items = items.split(',').map(str::trim).filter(|item| !item.is_empty());
        return Ok(Quantity::Set(items.map(str::to_owned).collect()));
    }
    let units: f64 = value.parse().map_err(|_| invalid())?;
    Scalar::from_f64(units).map(Quantity::Scalar).map_err(|_| invalid())
}

impl fmt::Display for Resources {
    /// The format of the `--resources` flag: `cpus:4; cpus(web):2; mem:1024`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_empty() {
            return f.write_str("{}");
        }
        for (n, (kind, quantity)) in self.entries().enumerate() {
            let separator = if n == 0 { "" } else { "; " };
            write!(f, "{separator}{kind}")?;
            match quantity {
                Quantity::Scalar(scalar) => write!(f, ":{scalar}")?,
                Quantity::Ranges(ranges) => write!(f, ":{ranges}")?,
                Quantity::Set(items) => {
                    let items: Vec<_> = items.iter().map(String::as_str).collect();
                    write!(f, ":{{{}}}", items.join(", "))?;
                }
            }
        }
        Ok(())
    }
}

impl fmt::Display for Kind {
    /// For example `disk(db)(db/eu, dynamic, by ann, use=wal)[PATH:/mnt/a][volume one]`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)?;
        for reservation in &self.reservations {
            write!(
                f,
                "({}{}",
                reservation.role,
                if reservation.is_dynamic() { ", dynamic" } else { "" }
            )?;
            if let Some(principal) = reservation.principal() {
                write!(f, ", by {}", principal.escape_debug())?;
            }
            for (key, value) in reservation.labels() {
                write!(
                    f,
                    ", {}={}",
                    key.escape_debug(),
                    value.as_deref().unwrap_or_default().escape_debug()
                )?;
            }
            f.write_str(")")?;
        }
        if let Some(Source { root, is_mount }) = self.source() {
            write!(f, "[{}:{root}]", if *is_mount { "MOUNT" } else { "PATH" })?;
        }
        match self.volume() {
            Some(volume) => {
                write!(f, "[{}volume {}]", if volume.is_shared { "shared " } else { "" }, volume.id)
            }
            None => Ok(()),
        }
    }
}

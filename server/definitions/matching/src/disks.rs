//! Finds the disk for an instance's persistent volumes.

use std::cmp::Reverse;

use model::{Kind, Quantity, Resources, Scalar};
use run_spec::{Persistent, RunSpec};

use crate::{Home, LocalVolume};

/// What each volume takes of `free`, and what is left then. One that `home` has takes only what it lacks.
pub fn choose(
    spec: &RunSpec,
    home: Option<Home<'_>>,
    free: &Resources,
) -> Option<(Vec<Resources>, Resources)> {
    let mut wanted: Vec<_> = spec.persistent_volumes().enumerate().collect();
    // Those with the least choice go first.
    wanted.sort_by_key(|(_, (_, it))| (it.constraints.is_empty(), Reverse(it.size)));
    let (mut disks, mut rest) = (vec![Resources::new(); wanted.len()], free.clone());
    for (at, (name, volume)) in wanted {
        disks[at] = match home {
            Some(home) => growth(volume, home.volumes.iter().find(|it| it.name == name)?, &rest)?,
            None => smallest(volume, &rest)?,
        };
        rest = rest.checked_sub(&disks[at])?;
    }
    Some((disks, rest))
}

/// What `present` has to take of `free` to become as large as is `wanted`. That may be more than there is.
pub fn growth(wanted: &Persistent, present: &LocalVolume, free: &Resources) -> Option<Resources> {
    let more = Scalar::from_units(wanted.size).saturating_sub(present.size);
    if more.is_zero() {
        return Some(Resources::new());
    }
    let (kind, _) = disks(free).find(|(kind, _)| kind.source() == present.source.as_ref())?;
    Some(Resources::of(kind.clone(), Quantity::Scalar(more)))
}

/// What a new volume takes of `free`: a part of the smallest disk that will do.
pub fn smallest(wanted: &Persistent, free: &Resources) -> Option<Resources> {
    let fitting = disks(free).filter(|(kind, free)| wanted.fits(kind.source(), *free));
    let (kind, whole) = fitting.min_by_key(|(_, free)| *free)?;
    let is_mount = kind.source().is_some_and(|it| it.is_mount);
    let size = if is_mount { whole } else { Scalar::from_units(wanted.size) };
    Some(Resources::of(kind.clone(), Quantity::Scalar(size)))
}

fn disks(all: &Resources) -> impl Iterator<Item = (&Kind, Scalar)> {
    all.entries().filter_map(|(kind, quantity)| match quantity {
        Quantity::Scalar(size) if kind.name() == "disk" => Some((kind, *size)),
        Quantity::Scalar(_) | Quantity::Ranges(_) | Quantity::Set(_) => None,
    })
}

//! Which machine the services of a group have to run on, because of its paths or because of each other.
//!
//! A service that writes to a path stays with the volume of that. The readers of such a path go there too, and so do those
//! that share a network namespace with any of them. None of this is stored.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use model::{AppId, Attributes};
use run_spec::service::{SOCKET, overlap};
use run_spec::{RunSpec, VersionedRunSpec};

use crate::{HostVolume, Inventory};

/// A machine, as far as constraints look at it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Site {
    pub host: Arc<str>,
    pub attributes: Arc<Attributes>,
}

impl Site {
    pub(crate) fn suits(&self, spec: &RunSpec) -> bool {
        matching::admit(spec, &self.host, &self.attributes)
    }
}

/// Where a service may run, unless that is anywhere.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Affinity {
    /// Nowhere, until an offer decides on the machine of its paths.
    Undecided,
    /// On this host, where the volumes of its paths are.
    Paths(Arc<str>),
    /// On this host, for as long as a volume is there whose user shares a network namespace with it.
    Beside(Arc<str>),
}

impl Affinity {
    pub fn host(&self) -> Option<&str> {
        match self {
            Self::Undecided => None,
            Self::Paths(host) | Self::Beside(host) => Some(host),
        }
    }
}

/// An app or a job with the member `service`, as the scheduler knows it.
#[derive(Debug, Clone, PartialEq)]
pub struct Neighbour {
    pub definition: Arc<VersionedRunSpec>,
    pub is_job: bool,
    /// Where one of its instances runs and may stay, and the definition of that.
    pub seat: Option<(Site, Arc<VersionedRunSpec>)>,
}

/// A neighbour, with what follows from its definition.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Service {
    pub(crate) known: Neighbour,
    pub(crate) written: BTreeSet<PathBuf>,
    /// Empty if it does not follow its paths.
    pub(crate) mounted: BTreeSet<PathBuf>,
    /// The app whose network namespace it has, which may be itself.
    pub(crate) namespace: AppId,
    /// Where its named volumes are.
    pub(crate) volume: Option<Site>,
}

impl Service {
    pub(crate) fn spec(&self) -> &RunSpec {
        &self.known.definition.spec
    }

    /// Whether it has to be where `writer` is. A socket shows only the containers of its own machine.
    pub(crate) fn follows(&self, writer: &Self) -> bool {
        meet(&self.mounted, &writer.written)
            || (writer.written.contains(Path::new(SOCKET)) && self.is_watched())
    }

    pub(crate) fn is_watched(&self) -> bool {
        self.spec().has_container_labels() && self.spec().stays()
    }
}

pub(crate) fn meet(some: &BTreeSet<PathBuf>, others: &BTreeSet<PathBuf>) -> bool {
    some.iter().any(|one| others.iter().any(|other| overlap(one, other)))
}

impl Inventory {
    /// Where `id` may run; `None` if anywhere.
    pub fn affinity_of(&self, id: &AppId) -> Option<&Affinity> {
        self.internal.affinities.get(id)
    }

    /// The host that `id` stays on.
    pub fn tied_host(&self, id: &AppId) -> Option<&str> {
        self.internal.affinities.get(id).filter(|it| matches!(it, Affinity::Paths(_)))?.host()
    }

    /// All services that stay on a host.
    pub fn tied(&self) -> impl Iterator<Item = (&AppId, &str)> {
        self.internal.affinities.keys().filter_map(|it| Some((it, self.tied_host(it)?)))
    }

    /// The volumes of other groups on the paths of `member`.
    pub(crate) fn foreign_volumes(&self, member: &Service) -> Vec<&Arc<HostVolume>> {
        let Some(group) = member.spec().id().parent() else { return Vec::new() };
        let all =
            member.mounted.iter().flat_map(|it| self.internal.host_volumes.foreign(&group, it));
        all.filter(|it| it.suits(member.spec())).collect()
    }

    pub(crate) fn site_of_volumes(&self, spec: &RunSpec) -> Option<Site> {
        let sets = self.sets_named_in(spec);
        sets.first().map(|set| Site {
            host: Arc::clone(&set.host),
            attributes: Arc::clone(&set.attributes),
        })
    }

    pub(crate) fn services(&self, neighbours: Vec<Neighbour>) -> Vec<Service> {
        let specs = neighbours.iter().map(|it| &it.definition.spec);
        let uses =
            BTreeMap::from_iter(specs.filter_map(|it| Some((it.id().clone(), it.guest_of()?))));
        let service = |known: Neighbour| {
            let spec = &known.definition.spec;
            // The limit ends a cycle, whose members then wait for each other.
            let chain = std::iter::successors(Some(spec.id()), |it| uses.get(*it));
            let namespace = chain.take(uses.len() + 1).last().unwrap_or(spec.id()).clone();
            let volume = self.site_of_volumes(spec);
            let mounted = if spec.stays() { spec.machine_paths() } else { BTreeSet::new() };
            Service { written: spec.tying_paths(), mounted, namespace, volume, known }
        };
        neighbours.into_iter().map(service).collect()
    }
}

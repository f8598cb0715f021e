//! Which machine the services of a group have to run on, because of its paths or because of each other.
//!
//! A service that writes to a path has a [`Tie`], which is stored and outlasts it. All else follows from the ties: the
//! readers of such a path go there too, and so do those that share a network namespace with any of them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use imbl::OrdMap;
use model::{AppId, Attributes, PathId};
use run_spec::service::{ENGINE_VOLUMES, SOCKET, overlap};
use run_spec::{RunSpec, VersionedRunSpec};
use serde::{Deserialize, Serialize};
use wire::volumes::MachinePath;

use crate::{Inventory, VolumeRefusal};

/// A machine. Its paths outlast the id of its agent, so it goes by its host name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Site {
    pub host: Arc<str>,
    /// As they were, so that only a change of the constraints can rule a tie out.
    pub attributes: Arc<Attributes>,
}

impl Site {
    pub(crate) fn suits(&self, spec: &RunSpec) -> bool {
        matching::admit(spec, &self.host, &self.attributes)
    }
}

/// The machine on which a service has written to these paths.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tie {
    pub site: Site,
    pub paths: BTreeSet<PathBuf>,
}

/// Where a service may run, unless that is anywhere.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Berth {
    /// Nowhere, until an offer decides on the machine of its paths.
    Undecided,
    /// On this host, until a person lets go of it.
    Tied(Arc<str>),
    /// On this host, for as long as a volume is there whose user shares a network namespace with it.
    Beside(Arc<str>),
}

impl Berth {
    pub fn host(&self) -> Option<&str> {
        match self {
            Self::Undecided => None,
            Self::Tied(host) | Self::Beside(host) => Some(host),
        }
    }
}

/// An app or a job with the member `service`, as its host knows it.
#[derive(Debug, Clone, PartialEq)]
pub struct Neighbour {
    pub definition: Arc<VersionedRunSpec>,
    pub is_job: bool,
    /// Where one of its instances runs and may stay, and the definition of that.
    pub seat: Option<(Site, Arc<VersionedRunSpec>)>,
}

/// A neighbour, with what follows from its definition.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Sharer {
    pub(crate) known: Neighbour,
    pub(crate) tying: BTreeSet<PathBuf>,
    /// Empty if it does not follow its paths.
    pub(crate) mounted: BTreeSet<PathBuf>,
    /// The app whose network namespace it has, which may be itself.
    pub(crate) namespace: AppId,
    /// Where its named volumes are.
    pub(crate) volume: Option<Site>,
}

impl Sharer {
    pub(crate) fn spec(&self) -> &RunSpec {
        &self.known.definition.spec
    }

    /// Whether it has to be where `writer` is. A socket shows only the containers of its own machine.
    pub(crate) fn follows(&self, writer: &Self) -> bool {
        meet(&self.mounted, &writer.tying)
            || (writer.tying.contains(Path::new(SOCKET)) && self.is_watched())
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
    pub fn berth_of(&self, id: &AppId) -> Option<&Berth> {
        self.berths.get(id)
    }

    /// The host that `id` stays on.
    pub fn tied_host(&self, id: &AppId) -> Option<&str> {
        self.berths.get(id).filter(|it| matches!(it, Berth::Tied(_)))?.host()
    }

    /// All services that stay on a host.
    pub fn tied(&self) -> impl Iterator<Item = (&AppId, &str)> {
        self.berths.keys().filter_map(|it| Some((it, self.tied_host(it)?)))
    }

    /// The volumes of the Docker Engine to which the services within `group` have written, also before it was taken down.
    pub fn engine_ties(&self, group: &PathId) -> Vec<wire::content::Tie> {
        let mut all = Vec::new();
        for (app, tie) in
            self.ties.values().flat_map(OrdMap::iter).filter(|(it, _)| it.is_within(group))
        {
            let paths = tie.paths.iter().filter(|it| it.starts_with(ENGINE_VOLUMES));
            all.extend(paths.map(|it| wire::content::Tie {
                app: app.to_string(),
                host: tie.site.host.to_string(),
                volume: Some(it.display().to_string()),
                folder: None,
            }));
        }
        all
    }

    /// The paths with data to which services have written: those within `groups`, or without any, all.
    pub fn machine_paths(&self, groups: &[PathId]) -> Vec<MachinePath> {
        let is_meant = |app: &AppId| groups.is_empty() || groups.iter().any(|it| app.is_within(it));
        let ties = self.ties.values().flat_map(OrdMap::iter).filter(|(it, _)| is_meant(it));
        let paths = ties.flat_map(|(app, tie)| {
            let data = tie.paths.iter().filter(|it| !Path::new(SOCKET).starts_with(it));
            data.map(move |it| MachinePath {
                app: app.to_string(),
                host: tie.site.host.to_string(),
                path: it.display().to_string(),
            })
        });
        paths.collect()
    }

    /// The tie of its group that `spec` goes by: its own, or else another on one of its paths. Constraints outrank a tie.
    pub fn tie_for(&self, spec: &RunSpec) -> Option<&Arc<Tie>> {
        let mounted = Some(spec.machine_paths()).filter(|it| !it.is_empty() && spec.stays())?;
        let group = self.ties.get(&spec.id().parent()?)?;
        let mut all = group.get(spec.id()).into_iter().chain(group.values());
        all.find(|it| meet(&it.paths, &mounted) && it.site.suits(spec))
    }

    /// The ties of other groups on the paths of `member`. Every machine has a socket and a root, so those bring no groups together.
    pub(crate) fn foreign_ties<'a>(
        &'a self,
        member: &'a Sharer,
    ) -> impl Iterator<Item = (&'a AppId, &'a Arc<Tie>)> {
        let is_data = |it: &&PathBuf| !Path::new(SOCKET).starts_with(it);
        let group = member.spec().id().parent();
        let groups = self.ties.iter().take_while(|_| !member.mounted.is_empty());
        let all = groups.filter(move |(it, _)| Some(*it) != group.as_ref()).flat_map(|(_, it)| it);
        all.filter(move |(_, tie)| {
            let mut own = member.mounted.iter().filter(is_data);
            own.any(|one| tie.paths.iter().filter(is_data).any(|other| overlap(one, other)))
                && tie.site.suits(member.spec())
        })
    }

    /// Checks that the named volumes of `spec` are on the machine of its paths.
    pub(crate) fn check_tie(&self, spec: &RunSpec) -> Result<(), VolumeRefusal> {
        let Some(tie) = self.tie_for(spec) else { return Ok(()) };
        let apart = self.sets_named_in(spec).into_iter().find(|it| it.host != tie.site.host);
        let mounted = spec.machine_paths();
        let path = tie.paths.iter().find(|it| mounted.iter().any(|own| overlap(it, own)));
        apart.zip(path).map_or(Ok(()), |(set, path)| {
            let volume = (set.owner.to_string(), set.host.to_string());
            let path = (format!("the path {}", path.display()), tie.site.host.to_string());
            Err(VolumeRefusal::Apart(Box::new([volume, path])))
        })
    }

    pub(crate) fn site_of_volumes(&self, spec: &RunSpec) -> Option<Site> {
        let sets = self.sets_named_in(spec);
        sets.first().map(|set| Site {
            host: Arc::clone(&set.host),
            attributes: Arc::clone(&set.attributes),
        })
    }

    pub(crate) fn sharers(&self, neighbours: Vec<Neighbour>) -> Vec<Sharer> {
        let specs = neighbours.iter().map(|it| &it.definition.spec);
        let uses =
            BTreeMap::from_iter(specs.filter_map(|it| Some((it.id().clone(), it.guest_of()?))));
        let sharer = |known: Neighbour| {
            let spec = &known.definition.spec;
            // The limit ends a cycle, whose members then wait for each other.
            let chain = std::iter::successors(Some(spec.id()), |it| uses.get(*it));
            let namespace = chain.take(uses.len() + 1).last().unwrap_or(spec.id()).clone();
            let volume = self.site_of_volumes(spec);
            let mounted = if spec.stays() { spec.machine_paths() } else { BTreeSet::new() };
            Sharer { tying: spec.tying_paths(), mounted, namespace, volume, known }
        };
        neighbours.into_iter().map(sharer).collect()
    }
}

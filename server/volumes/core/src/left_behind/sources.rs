//! Finds the data that a program may be meant to have at a place for which its definition has a new name.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use model::docker::SHARED_NAME_PREFIX;
use model::{AppId, PathId};
use run_spec::RunSpec;

use super::{Data, Finder, Pair, Place, group_of, has, has_same_image};
use crate::Owner;

/// Places by their group and their path in the container.
type ByPath<'a> = BTreeMap<(Option<PathId>, String), Vec<Place<'a>>>;

/// Where to look for one change.
pub(super) struct Sources<'a> {
    finder: &'a Finder<'a>,
    /// The places of what the change removes.
    removed: ByPath<'a>,
    /// The apps and jobs that the change makes or keeps.
    targets: BTreeSet<&'a AppId>,
    /// Most changes need no look at the past.
    past: OnceCell<Past<'a>>,
}

struct Past<'a> {
    /// The last definitions of the apps that are gone, as after `ekiden down`.
    departed: BTreeMap<&'a AppId, &'a RunSpec>,
    /// Their places whose data nothing mounts.
    unused: ByPath<'a>,
    /// The same for named volumes and paths of machines, by the name of the service and the path in its container.
    by_names: BTreeMap<(String, String), Vec<Place<'a>>>,
    /// The present owner of the data that has had a name.
    renamed: BTreeMap<&'a Owner, &'a Owner>,
}

impl<'a> Sources<'a> {
    pub(super) fn new(finder: &'a Finder<'a>, changes: &[Pair<'a>]) -> Self {
        let removed = changes.iter().filter_map(|(old, new)| old.filter(|_| new.is_none()));
        Self {
            finder,
            removed: by_path(removed.flat_map(|old| finder.places(old))),
            targets: changes.iter().filter_map(|(_, new)| new.map(RunSpec::id)).collect(),
            past: OnceCell::new(),
        }
    }

    /// `old` is the present definition of the app of `fresh`, and `after` has all places of its new one.
    pub(super) fn of(
        &self,
        fresh: &Place<'a>,
        old: Option<&'a RunSpec>,
        after: &[Place<'_>],
    ) -> Vec<Place<'a>> {
        let earlier = old.or_else(|| self.past().departed.get(fresh.spec.id()).copied());
        let mut found = earlier.map(|spec| self.finder.places(spec)).unwrap_or_default();
        found.retain(|place| !has(after, &place.data) && place.overlaps(fresh));
        if matches!(fresh.data, Data::Files(..)) {
            return found;
        }
        // Restored masters know such a path from its disk, without any definition that has had it.
        if let Data::NewHostPath(_, path) = &fresh.data
            && found.is_empty()
            && let Some(written) =
                self.finder.volumes.internal.host_volumes.ruled_out(fresh.spec, path)
        {
            return vec![Place { data: Data::HostPath(written.name.clone()), ..fresh.clone() }];
        }
        let key = (fresh.spec.id().parent(), fresh.path.clone());
        if let Some(removed) = self.removed.get(&key).filter(|_| old.is_none()) {
            return removed.clone();
        }
        // An app may return under a name that it has had before its data got another.
        let is_first = earlier.is_none() || (old.is_none() && !self.has_first(&fresh.data));
        if found.is_empty() && is_first {
            let unused = self.past().unused.get(&key).into_iter().flatten();
            found.extend(unused.filter(|place| runs_the_same(place.spec, fresh.spec)).cloned());
        }
        if found.is_empty() && !fresh.data.is_of_machine() {
            found.extend(self.in_another_group(fresh));
        }
        if found.is_empty() && is_first { self.in_removed_projects(fresh) } else { found }
    }

    /// Whether the data exists, and that of the first instance among it. Only that goes along when replicas become one.
    fn has_first(&self, data: &Data) -> bool {
        let lacks_first = |app, name| {
            self.finder.volumes.own_sets_named(app, name).iter().all(|(number, _)| *number != 1)
        };
        self.finder.has_data(data)
            && !matches!(data, Data::Copies(app, name) if lacks_first(app, name))
    }

    /// The volume that has had the name of `fresh`, as before a project was renamed.
    fn in_another_group(&self, fresh: &Place<'a>) -> Option<Place<'a>> {
        let former = fresh.data.owner();
        let owner = self.past().renamed.get(&former)?;
        let path = owner.path().filter(|_| group_of(owner) != group_of(&former))?;
        Some(Place { data: Data::Volume(path.clone()), ..fresh.clone() })
    }

    /// The same place of the same service in the projects that have been taken down beside this new one.
    fn in_removed_projects(&self, fresh: &Place<'_>) -> Vec<Place<'a>> {
        let Some(group) =
            fresh.spec.id().parent().filter(|group| self.finder.apps.is_vacant(group))
        else {
            return Vec::new();
        };
        let is_beside =
            |other: PathId| other.parent() == group.parent() && self.finder.apps.is_vacant(&other);
        let is_same = |place: &&Place<'_>| {
            // A volume that its file gives a name is found by that, whatever its project is called.
            let is_shared = place.data.name().is_some_and(|it| it.starts_with(SHARED_NAME_PREFIX));
            runs_the_same(place.spec, fresh.spec)
                && place.spec.id().parent().is_some_and(is_beside)
                && (!is_shared || place.data.name() == fresh.data.name())
        };
        let candidates = names(fresh).and_then(|names| self.past().by_names.get(&names));
        candidates.into_iter().flatten().filter(is_same).cloned().collect()
    }

    fn past(&self) -> &Past<'a> {
        self.past.get_or_init(|| {
            let (finder, departed) = (self.finder, self.finder.apps.departed());
            let is_unused = |place: &Place<'_>| {
                let users = finder.volumes.users_of(&place.data.owner());
                users.iter().all(|(_, user)| user.definition.is_none())
            };
            let staying_away = departed.values().filter(|spec| !self.targets.contains(spec.id()));
            let unused =
                Vec::from_iter(staying_away.flat_map(|spec| finder.places(spec)).filter(is_unused));
            let mut by_names = BTreeMap::<_, Vec<_>>::new();
            for (names, place) in unused.iter().filter_map(|place| Some((names(place)?, place))) {
                by_names.entry(names).or_default().push(place.clone());
            }
            let held = finder.volumes.all().filter(|set| set.is_held());
            let renamed = held.flat_map(|set| {
                set.lineage.former_owners.iter().map(|former| (former, &set.owner))
            });
            Past { departed, unused: by_path(unused), by_names, renamed: renamed.collect() }
        })
    }
}

fn by_path<'a>(places: impl IntoIterator<Item = Place<'a>>) -> ByPath<'a> {
    let mut all = ByPath::new();
    for place in places {
        all.entry((place.spec.id().parent(), place.path.clone())).or_default().push(place);
    }
    all
}

fn names(place: &Place<'_>) -> Option<(String, String)> {
    let is_found_by_name = place.data.name().is_some() || place.data.is_of_machine();
    Some((place.spec.id().name().filter(|_| is_found_by_name)?.to_owned(), place.path.clone()))
}

fn runs_the_same(old: &RunSpec, new: &RunSpec) -> bool {
    // Nothing tells whether two builds are of one program.
    let is_uploaded = |spec: &RunSpec| spec.stored_images().next().is_some();
    (has_same_image(old, new) || (is_uploaded(old) && is_uploaded(new)))
        && old.workload().command == new.workload().command
}

//! The volumes that each instance of an app has for itself, which a definition calls `copy:NAME`.
//!
//! Each is a named volume with the number of its instance in its name, and that instance is its user. So it is listed,
//! copied, moved and restored like any other.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use matching::Spread;
use model::{AgentId, AppId, VolumePath};
use run_spec::{Disk, Mount, Persistent, RunSpec};

use crate::{Inventory, Owner, Presence, Site, User, VolumeSet};

/// The size of a new one, in MiB. Nobody has chosen it, so it follows what the volume uses.
pub const FIRST_SIZE: u32 = 16;

/// What the scheduler knows of the instances of an app that has such volumes.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Replicas {
    pub tasks: Vec<Replica>,
    /// The numbers with which waiting instances may start.
    pub due: BTreeSet<u32>,
    /// The agents on which an app that runs on every agent has no task, with their host names.
    pub vacant: Vec<(AgentId, Arc<str>)>,
    /// Whether an agent may have folders of the app that have yet to become volumes. It gets no empty ones meanwhile.
    pub awaits_adoption: bool,
}

/// An instance with a task.
#[derive(Debug, Clone, PartialEq)]
pub struct Replica {
    pub number: Option<u32>,
    pub agent: AgentId,
    pub site: Site,
    pub presence: Presence,
}

/// What makes a [`User`] stand for one instance.
#[derive(Debug, Clone, PartialEq)]
pub struct Own {
    pub(crate) number: u32,
    pub(crate) mounts: Vec<Mount>,
    /// The only agent that it may run on, if its app runs on every agent.
    pub(crate) agent: Option<AgentId>,
}

/// What differs between the instances of an app.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Share {
    waiting: usize,
    tasks: Vec<(AgentId, Presence)>,
    agent: Option<AgentId>,
}

impl Share {
    pub(crate) fn is_that_of(&self, user: &User) -> bool {
        (self.waiting, &self.tasks) == (user.waiting, &user.tasks)
            && user.own.as_ref().is_some_and(|it| it.agent == self.agent)
    }
}

impl User {
    pub(crate) fn number(&self) -> Option<u32> {
        self.own.as_ref().map(|it| it.number)
    }

    pub(crate) fn specs(&self) -> impl Iterator<Item = &RunSpec> {
        self.definition.iter().chain(&self.earlier).map(|it| &it.spec)
    }

    pub(crate) fn is_on_every_agent(&self) -> bool {
        self.specs().any(RunSpec::is_on_every_agent)
    }

    /// The user that stands for one instance of `app`, which this one is.
    pub(crate) fn instance(&self, app: &AppId, number: u32, share: Share) -> Self {
        let mut mounts = BTreeMap::new();
        for (_, mount) in self.specs().flat_map(|spec| mounts_of(app, spec, number)) {
            mounts.entry(mount.name.clone()).or_insert(mount);
        }
        Self {
            definition: self.definition.clone(),
            earlier: self.earlier.clone(),
            synced: self.synced.clone(),
            waiting: share.waiting,
            tasks: share.tasks,
            own: Some(Own { number, mounts: mounts.into_values().collect(), agent: share.agent }),
            ..Self::default()
        }
    }
}

/// The own volumes of one instance as mounts by name, each with its [`run_spec::OwnCopy::key`].
pub(crate) fn mounts_of<'a>(
    app: &'a AppId,
    spec: &'a RunSpec,
    number: u32,
) -> impl Iterator<Item = (String, Mount)> {
    spec.own_copies().filter_map(move |copy| {
        let name = VolumePath::of_instance(app, number, &copy.name)?.name().to_owned();
        let demand = Persistent { size: FIRST_SIZE, disk: Disk::Root, constraints: Vec::new() };
        Some((copy.key(), Mount { name, app: None, demand: Some(demand), tree: copy.tree }))
    })
}

impl Owner {
    /// The app and the number of the instance whose own volume this is.
    pub fn instance(&self) -> Option<(AppId, u32)> {
        self.path()?.instance().map(|(app, number, _)| (app, number))
    }
}

impl Inventory {
    /// The present sets of the own volumes of `app`, with their numbers. The app need not exist.
    pub fn own_sets(&self, app: &AppId) -> Vec<(u32, &Arc<VolumeSet>)> {
        self.own_sets_from(app, "")
    }

    /// The same for one instance.
    pub fn own_sets_of(&self, app: &AppId, number: u32) -> Vec<&Arc<VolumeSet>> {
        self.own_sets_from(app, &format!("{number}~")).into_iter().map(|(_, set)| set).collect()
    }

    /// The same for one `copy:NAME`.
    pub fn own_sets_named(&self, app: &AppId, name: &str) -> Vec<(u32, &Arc<VolumeSet>)> {
        let mut all = self.own_sets(app);
        all.retain(|(number, set)| {
            set.owner.path() == VolumePath::of_instance(app, *number, name).as_ref()
        });
        all
    }

    fn own_sets_from(&self, app: &AppId, prefix: &str) -> Vec<(u32, &Arc<VolumeSet>)> {
        let first = app.parent().zip(app.name());
        let Some(first) = first
            .and_then(|(group, name)| VolumePath::new(group, &format!("{name}.{prefix}")).ok())
        else {
            return Vec::new();
        };
        let is_near = |owner: &&Owner| {
            owner.path().is_some_and(|it| {
                it.group() == first.group() && it.name().starts_with(first.name())
            })
        };
        let owners =
            self.sets.range(Owner::from(&first)..).map(|(owner, _)| owner).take_while(is_near);
        let own = owners.filter_map(|owner| {
            Some((owner.instance().filter(|it| it.0 == *app)?.1, self.held_by(owner)?))
        });
        own.collect()
    }

    /// The paths of the own volumes of the instances that `app` has or should have.
    pub fn own_paths(&self, app: &AppId) -> Vec<VolumePath> {
        let mounts = self.instances_of(app).flat_map(|it| it.mounts());
        mounts.filter_map(|it| it.path(app)).collect()
    }

    /// Whether `owner` is an own volume of an app that runs on every agent, and so is of use only on its machine.
    pub fn is_of_its_machine(&self, owner: &Owner) -> bool {
        owner
            .instance()
            .and_then(|(app, _)| self.users.get(&app))
            .is_some_and(|it| it.is_on_every_agent())
    }

    /// The users that stand for the instances of `app`.
    pub(crate) fn instances_of(&self, app: &AppId) -> impl Iterator<Item = &Arc<User>> + use<'_> {
        self.internal.instance_users.get(app).into_iter().flat_map(|it| it.values())
    }

    /// The instance that mounts `path` as its own.
    pub(crate) fn instance_user(&self, path: &VolumePath) -> Option<(&AppId, &Arc<User>)> {
        let (app, number, _) = path.instance()?;
        let (app, users) = self.internal.instance_users.get_key_value(&app)?;
        Some((app, users.get(&number).filter(|it| it.mounts().any(|it| it.name == path.name()))?))
    }

    /// The instances that `user` has or should have, by their numbers.
    pub(crate) fn shares(&self, app: &AppId, user: &User) -> BTreeMap<u32, Share> {
        let mut all = BTreeMap::<u32, Share>::new();
        if !user.specs().any(RunSpec::has_own_copies) {
            return all;
        }
        for task in &user.replicas.tasks {
            if let Some(number) = task.number {
                all.entry(number).or_default().tasks.push((task.agent.clone(), task.presence));
            }
        }
        let Some(definition) = &user.definition else { return all };
        if definition.spec.is_on_every_agent() {
            self.fill_vacancies(app, &user.replicas.vacant, &mut all);
        } else {
            for number in (1..=definition.spec.instances()).chain(user.replicas.due.iter().copied())
            {
                all.entry(number).or_default().waiting = user.replicas.due.contains(&number).into();
            }
        }
        all
    }

    /// Gives each of `vacant` the number whose volumes it has, or else one that has none.
    fn fill_vacancies(
        &self,
        app: &AppId,
        vacant: &[(AgentId, Arc<str>)],
        all: &mut BTreeMap<u32, Share>,
    ) {
        let sets = if vacant.is_empty() { Vec::new() } else { self.own_sets(app) };
        let (mut homes, mut used) = (BTreeMap::new(), BTreeSet::from_iter(all.keys().copied()));
        // A machine that has joined anew has another id, and may still have the volumes.
        for (number, set) in sets.into_iter().filter(|(number, _)| !all.contains_key(number)) {
            homes
                .entry(&set.host)
                .and_modify(|it: &mut u32| *it = number.min(*it))
                .or_insert(number);
            used.insert(number);
        }
        let mut unused = (1..=u32::MAX).filter(|it| !used.contains(it));
        for (agent, host) in vacant {
            let share = Share { waiting: 1, tasks: Vec::new(), agent: Some(agent.clone()) };
            all.extend(homes.remove(host).or_else(|| unused.next()).zip(Some(share)));
        }
    }

    /// Where each instance of `app` but `except` has its volumes, or without any, its task.
    pub(crate) fn places_of_instances(&self, app: &AppId, except: u32) -> Vec<(&AgentId, Site)> {
        let mut homes = BTreeMap::from_iter(self.own_sets(app));
        let users = self.internal.instance_users.get(app);
        homes.retain(|number, _| {
            *number != except && users.is_some_and(|it| it.contains_key(number))
        });
        let tasks = self.users.get(app).into_iter().flat_map(|it| &it.replicas.tasks);
        let homeless = tasks
            .filter(|task| task.number.is_none_or(|it| it != except && !homes.contains_key(&it)));
        let site = |set: &VolumeSet| Site {
            host: Arc::clone(&set.host),
            attributes: Arc::clone(&set.attributes),
        };
        let homes = homes.values().copied().map(|set| (&set.agent, site(set)));
        homeless.map(|task| (&task.agent, task.site.clone())).chain(homes).collect()
    }

    /// How the other instances count for the constraints of the one that has `path`.
    pub(crate) fn spread_beside(&self, path: &VolumePath) -> Option<Spread> {
        let (app, user) = self.instance_user(path)?;
        let definition = user.definition.as_ref().filter(|it| !it.spec.constraints().is_empty())?;
        let mut spread = Spread::new(definition);
        for (_, site) in self.places_of_instances(app, user.number()?) {
            spread.add(definition, &site.host, &site.attributes);
        }
        Some(spread)
    }
}

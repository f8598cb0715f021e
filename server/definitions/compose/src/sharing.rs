//! Decides which app has each named volume. Services that are linked by volumes form a household: one has them all, and
//! the others borrow them, and so run on its agent.
//!
//! **Invariant:** a volume that is deployed stays with its app for as long as any service mounts it. If that app's own
//! service has gone, it becomes a holder.

use std::collections::{BTreeMap, BTreeSet};

use model::docker::{BORROWED, HOLDER_IMAGE, HOLDER_PROGRAM};
use serde_json::{Value, json};

use crate::context::Context;
use crate::order::{Services, before, check_size};
use crate::service::{Kind, Mount, Service, slug};
use crate::{Place, Problem, Result};

/// Their names and sizes.
type Volumes = BTreeMap<String, u64>;
/// The volumes of each app that is deployed.
type Deployed<'a> = BTreeMap<&'a str, Volumes>;

struct Household {
    /// Their positions among the services.
    members: BTreeSet<usize>,
    volumes: Volumes,
}

pub(crate) fn settle(all: &mut Services, cx: &mut Context<'_>) -> Result<()> {
    let deployed =
        Deployed::from_iter(cx.input.deployed.iter().map(|(id, it)| (id.as_str(), volumes_of(it))));
    for household in households(all, &deployed) {
        let owner = match household
            .present_owner(all, &deployed)?
            .or_else(|| household.new_owner(all, &deployed))
        {
            Some(owner) => owner,
            None => household.holder_id(all, &deployed)?,
        };
        if !all.contains_key(&owner) {
            all.insert(owner.clone(), holder(&owner));
        }
        household.move_in(&owner, all);
        check_size(all)?;
    }
    let left =
        deployed.iter().filter(|(id, volumes)| !volumes.is_empty() && !all.contains_key(**id));
    cx.warnings
        .extend(left.map(|(id, _)| Place::default().has(Problem::DataLeaves((*id).to_owned()))));
    Ok(())
}

fn volumes_of(app: &Value) -> Volumes {
    let all = app["container"]["volumes"].as_array().into_iter().flatten();
    all.filter_map(|it| {
        Some((it["containerPath"].as_str()?.to_owned(), it["persistent"]["size"].as_u64()?))
    })
    .collect()
}

fn households(all: &Services, deployed: &Deployed<'_>) -> Vec<Household> {
    let old = deployed.iter().map(|(id, it)| (all.get_index_of(*id), it.clone()));
    let new = all.values().enumerate().map(|(at, it)| {
        (
            Some(at),
            it.mounts.iter().map(|it| (it.name.clone(), it.size.into())).collect::<Volumes>(),
        )
    });
    let mut found = Vec::<Household>::new();
    for (member, volumes) in old.chain(new).filter(|(_, it)| !it.is_empty()) {
        let mut own = Household { members: BTreeSet::from_iter(member), volumes: volumes.clone() };
        let is_linked = |it: &mut Household| {
            member.is_some_and(|at| it.members.contains(&at))
                || volumes.keys().any(|name| it.volumes.contains_key(name))
        };
        for other in found.extract_if(.., is_linked) {
            own.members.extend(other.members);
            for (name, size) in other.volumes {
                own.volumes.entry(name).or_insert(size);
            }
        }
        found.push(own);
    }
    found.retain(|it| !it.members.is_empty());
    // The order decides between equal plans, and must not depend on what is deployed.
    found.sort_by_key(|it| it.members.first().copied());
    found
}

impl Household {
    fn present_owner(&self, all: &Services, deployed: &Deployed<'_>) -> Result<Option<String>> {
        let Some((id, has)) =
            deployed.iter().find(|(_, it)| it.keys().any(|name| self.volumes.contains_key(name)))
        else {
            return Ok(None);
        };
        if let Some(volume) = self.volumes.keys().find(|it| !has.contains_key(*it)).cloned() {
            let user = all.values().rfind(|it| it.mounts.iter().any(|it| it.name == volume));
            let place = user.map(|it| it.place.clone()).unwrap_or_default();
            return Err(place.has(Problem::VolumesFixed { volume, app: (*id).to_owned() }));
        }
        match all.get(*id) {
            Some(it) if it.kind.is_job() || it.instances > 1 => {
                Err(it.place.has(Problem::OwnerChanges))
            }
            Some(_) | None => Ok(Some((*id).to_owned())),
        }
    }

    /// The first new app that has one instance, and starts before the other members or with them.
    fn new_owner(&self, all: &Services, deployed: &Deployed<'_>) -> Option<String> {
        let members = || self.members.iter().map(|at| &all[*at]);
        let suits = |Service { id, kind, instances, .. }: &&Service| {
            let earlier = before(id, all);
            *kind == Kind::App
                && !deployed.contains_key(&**id)
                && (*instances == 1 || (*instances, self.members.len()) == (0, 1))
                && members().all(|it| !earlier.contains(&*it.id))
        };
        members().find(suits).map(|it| it.id.clone())
    }

    fn holder_id(&self, all: &Services, deployed: &Deployed<'_>) -> Result<String> {
        let id = slug(&format!("volume-{:.50}", self.volumes.keys().next().map_or("", |it| it)));
        if all.contains_key(&id) || deployed.contains_key(&*id) {
            Err(Place::default().has(Problem::Twice(id)))
        } else {
            Ok(id)
        }
    }

    fn move_in(self, owner: &str, all: &mut Services) {
        let (awaited, is_holder) =
            (all[owner].dependencies.clone(), all[owner].kind == Kind::Holder);
        // Only volumes that exist already can have members that come before their owner.
        let earlier = BTreeSet::from_iter(before(owner, all).into_iter().map(str::to_owned));
        for at in self.members {
            let member = &mut all[at];
            let prefix =
                if member.id == owner { String::new() } else { format!("{BORROWED}{owner}/") };
            for Mount { name, mut json, .. } in member.mounts.drain(..) {
                json["hostPath"] = format!("{prefix}{name}").into();
                member.volumes.push(json);
            }
            // An app may be what makes the owner healthy, so it starts in the same step. But a holder may still be the
            // database that it was before a renaming, and has to let go first.
            if !earlier.contains(&member.id) && !member.dependencies.contains(owner) {
                member.dependencies.extend(if member.kind.is_job() || is_holder {
                    [owner.to_owned()].into()
                } else {
                    awaited.clone()
                });
            }
            let constraints = member.constraints.clone();
            all[owner].constraints.extend(constraints);
        }
        let volumes = self.volumes.iter().map(|(name, size)| json!({"containerPath": name, "mode": "RW", "persistent": {"size": size}}));
        all[owner].volumes.extend(volumes);
    }
}

/// An app that does nothing but have volumes.
fn holder(id: &str) -> Service {
    let parameters =
        [("entrypoint", HOLDER_PROGRAM), ("cap-drop", "ALL"), ("stop-signal", "SIGKILL")];
    let container = json!({"type": "DOCKER", "docker": {"image": HOLDER_IMAGE}});
    Service {
        id: id.to_owned(),
        kind: Kind::Holder,
        instances: 1,
        task: json!({"args": ["hold"], "cpus": 0.01, "mem": 32, "portDefinitions": [], "container": container}),
        parameters: parameters.map(|(key, value)| (key, value.to_owned())).into(),
        ..Service::default()
    }
}

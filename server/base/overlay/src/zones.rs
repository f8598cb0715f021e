//! Who may connect to whom. A zone is what Docker calls a network, and an app with zones is a *member*.
//!
//! A member's project is the group that it lies in.

#[cfg(test)]
pub(crate) mod tests;

use std::collections::{BTreeMap, BTreeSet};

use model::{AppId, PathId};
use serde::{Deserialize, Serialize};

use crate::Map;

/// The zones of an app. All names in it, except those of zones, are as [`crate::names::key`] writes them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Member {
    /// By their names, which are the same in the whole cluster.
    pub zones: BTreeMap<String, Seat>,
    /// What it is called in all of them.
    pub names: BTreeSet<String>,
    /// Names that only it uses, and those that they stand for.
    pub links: BTreeMap<String, String>,
    /// Whether it has name servers of its own for the names outside the cluster.
    pub has_resolvers: bool,
}

/// An app in one zone.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Seat {
    /// What it is called only there.
    pub aliases: BTreeSet<String>,
    /// Whether it declares that the zone has no way out. That holds for all who are in it.
    pub is_internal: bool,
}

impl Member {
    /// How many names it has.
    pub(crate) fn size(&self) -> usize {
        let seats = self.zones.values().map(|it| 1 + it.aliases.len());
        self.names.len() + self.links.len() + seats.sum::<usize>()
    }
}

/// Apps that are open or closed to somebody together.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Circle {
    Zone(String),
    /// The members directly in this group.
    Members(PathId),
    /// The other apps directly in it.
    Others(PathId),
    /// The apps without zones anywhere below this top-level group, or directly in the root.
    Top(PathId),
    /// The apps outside of the open groups, while there are any such groups.
    Isolated,
}

/// Where the connections of an app may go. The first field that has the target decides.
#[derive(Debug)]
pub(crate) struct Reach {
    pub(crate) open: Vec<Circle>,
    pub(crate) closed: BTreeSet<Circle>,
    pub(crate) rest: Rest,
}

/// What is open beyond the circles.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rest {
    Everything,
    /// What is not on the cluster's network, such as the internet and published ports.
    Outside,
    Nothing,
}

impl Map {
    /// Whether the instances of one app may connect to those of another.
    pub fn may_reach(&self, from: &AppId, to: &AppId) -> bool {
        let (reach, circles) = (self.reach_of(from), self.circles_of(to));
        circles.iter().any(|it| reach.open.contains(it))
            || (reach.rest == Rest::Everything
                && !circles.iter().any(|it| reach.closed.contains(it)))
    }

    /// Whether the instances of an app may connect to anything outside the cluster's network.
    pub fn has_way_out(&self, app: &AppId) -> bool {
        self.member(app).is_none_or(|it| !self.is_shut_in(it))
    }

    /// Whether an app is only in zones without a way out.
    pub(crate) fn is_shut_in(&self, member: &Member) -> bool {
        member.zones.keys().all(|zone| {
            self.members_of(zone).any(|(_, it)| it.zones.get(zone).is_some_and(|it| it.is_internal))
        })
    }

    pub(crate) fn circles_of(&self, app: &AppId) -> Vec<Circle> {
        let (group, open) = (group_of(app), &self.settings().isolation.open_groups);
        let isolated = (!open.is_empty() && !open.contains(&group)).then_some(Circle::Isolated);
        let own = match self.member(app) {
            Some(member) => zones_of(member).chain([Circle::Members(group)]).collect(),
            None => vec![Circle::Top(top_of(&group)), Circle::Others(group)],
        };
        own.into_iter().chain(isolated).collect()
    }

    pub(crate) fn reach_of(&self, app: &AppId) -> Reach {
        let group = group_of(app);
        if self.settings().isolation.open_groups.contains(&group) {
            let mut reach = self.reach_within(app, group, Rest::Everything);
            reach.closed.insert(Circle::Isolated);
            return reach;
        }
        self.reach_within(
            app,
            group,
            if self.is_isolated() { Rest::Outside } else { Rest::Everything },
        )
    }

    fn reach_within(&self, app: &AppId, group: PathId, rest: Rest) -> Reach {
        match self.member(app) {
            Some(member) if self.is_shut_in(member) => Reach {
                open: zones_of(member).collect(),
                closed: BTreeSet::new(),
                rest: Rest::Nothing,
            },
            Some(member) => Reach {
                open: zones_of(member).chain([Circle::Others(group.clone())]).collect(),
                closed: match rest {
                    Rest::Everything => self.declared_beside(member, &group),
                    Rest::Outside | Rest::Nothing => BTreeSet::new(),
                },
                rest,
            },
            None => {
                let open = vec![Circle::Top(top_of(&group)), Circle::Members(group)];
                Reach { open, closed: BTreeSet::new(), rest }
            }
        }
    }

    /// The zones that one project uses are closed to each other, also for the guests in them. So these are all zones of
    /// the member's own project, and all projects that it shares a zone with.
    fn declared_beside(&self, member: &Member, group: &PathId) -> BTreeSet<Circle> {
        let of_project = self.members_in(group).flat_map(zones_of);
        let peers = member.zones.keys().flat_map(|it| self.members_of(it));
        of_project.chain(peers.map(|(app, _)| Circle::Members(group_of(app)))).collect()
    }
}

fn zones_of(member: &Member) -> impl Iterator<Item = Circle> {
    member.zones.keys().cloned().map(Circle::Zone)
}

pub(crate) fn group_of(app: &AppId) -> PathId {
    app.parent().unwrap_or_else(PathId::root)
}

fn top_of(group: &PathId) -> PathId {
    group.segments().next().and_then(|it| PathId::parse(it).ok()).unwrap_or_else(PathId::root)
}

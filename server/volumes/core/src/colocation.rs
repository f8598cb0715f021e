//! Splits the services of a group into the sets that have to share a machine.

use std::collections::BTreeMap;
use std::path::Path;

use run_spec::service::SOCKET;

use crate::affinity::Service;

/// The members of `group` that belong on one machine, directly or through others. Writers come first in each set.
///
/// Each member is looked up under its paths and names, so the cost grows with the size of the group, not with its square.
pub(crate) fn colocated(group: &[Service]) -> Vec<Vec<&Service>> {
    let mut sets = DisjointSets::new(group.len());
    let (mut namespaces, mut volumes, mut writers) =
        (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
    let mut mounters = BTreeMap::<&Path, Vec<usize>>::new();
    for (at, member) in group.iter().enumerate() {
        sets.join(at, *namespaces.entry(&member.namespace).or_insert(at));
        for mount in member.spec().mounts() {
            sets.join(at, *volumes.entry(&mount.name).or_insert(at));
        }
        for path in &member.written {
            sets.join(at, *writers.entry(path.as_path()).or_insert(at));
        }
        for path in &member.mounted {
            mounters.entry(path).or_default().push(at);
        }
    }
    for (at, member) in group.iter().enumerate() {
        let around = member.mounted.iter().flat_map(|path| path.ancestors());
        for path in around.chain(member.is_watched().then_some(Path::new(SOCKET))) {
            writers.get(path).into_iter().for_each(|writer| sets.join(at, *writer));
        }
        for path in member.written.iter().flat_map(|path| path.ancestors()) {
            if let Some(others) = mounters.get_mut(path) {
                others.iter().for_each(|other| sets.join(at, *other));
                // They are one set now, so one of them stands for all.
                others.truncate(1);
            }
        }
    }
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for (at, member) in group.iter().enumerate() {
        all.entry(sets.find(at)).or_default().push(member);
    }
    let mut all = Vec::from_iter(all.into_values());
    for set in &mut all {
        set.sort_by_key(|member| (member.written.is_empty(), member.spec().id().clone()));
    }
    all
}

/// For each element, another of its set, or itself if it stands for that.
struct DisjointSets(Vec<usize>);

impl DisjointSets {
    fn new(count: usize) -> Self {
        Self((0..count).collect())
    }

    fn find(&mut self, mut at: usize) -> usize {
        while self.0[at] != at {
            self.0[at] = self.0[self.0[at]];
            at = self.0[at];
        }
        at
    }

    fn join(&mut self, one: usize, other: usize) {
        let (one, other) = (self.find(one), self.find(other));
        self.0[one] = other;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use model::Timestamp;
    use run_spec::{RunSpec, VersionedRunSpec};
    use serde_json::json;

    use super::*;
    use crate::{Inventory, Neighbour};

    /// Each service is its mounts, written as `SOURCE:MODE` with spaces between them.
    fn sets(services: &[&str]) -> Vec<String> {
        let service = |(name, mounts): (char, &&str)| {
            let volumes = mounts.split(' ').enumerate().map(|(at, mount)| {
                let (source, mode) = mount.rsplit_once(':').unwrap();
                json!({"containerPath": format!("/{at}"), "hostPath": source, "mode": mode})
            });
            let container = json!({"docker": {"image": "i"}, "volumes": Vec::from_iter(volumes)});
            let app = json!({"id": format!("/g/{name}"), "container": container, "service": {"machine": {"stays": true}}});
            let spec = RunSpec::parse(serde_json::from_value(app).unwrap()).unwrap();
            let definition = Arc::new(VersionedRunSpec::new(spec, Timestamp::default()));
            Neighbour { definition, is_job: false, seat: None }
        };
        let group = Inventory::default().services(('a'..).zip(services).map(service).collect());
        let names = |set: Vec<&Service>| {
            String::from_iter(set.iter().filter_map(|it| it.spec().id().name()))
        };
        let mut all = Vec::from_iter(colocated(&group).into_iter().map(names));
        all.sort();
        all
    }

    #[test]
    fn services_belong_together_where_one_writes_within_or_around_the_path_of_another() {
        assert_eq!(sets(&["/srv/a:RW", "/srv/b:RW", "/srv/ab:RO"]), ["a", "b", "c"]);
        assert_eq!(sets(&["/srv:RO", "/srv:RO", "/srv/a:RO"]), ["a", "b", "c"]);
        assert_eq!(sets(&["/srv:RO", "/srv:RO", "/srv/a:RW", "/srv/b:RW"]), ["cdab"]);
        assert_eq!(sets(&["/srv/a/log:RO", "/srv/a:RW", "/srv/b:RO"]), ["ba", "c"]);
        assert_eq!(sets(&["/srv/a:RW volume:v:RW", "volume:v:RO /opt:RO", "/opt:RO"]), ["ab", "c"]);
    }
}

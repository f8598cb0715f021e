//! How the operator deploys the database, under either of its names.

use std::collections::BTreeSet;

use marathon_core::change::Moment;
use marathon_core::command::{AppChange, ChangeGroup, GroupChange, GroupUpdate};
use marathon_core::content::{Change, Name};
use marathon_core::project::Project;
use marathon_core::run_spec::RunSpec;
use marathon_core::{Command, Snapshot};
use model::content::Digest;
use model::content::calls::Summary;
use model::{AppId, Timestamp};
use serde_json::json;
use wire::volumes::DataChoice;

use super::requests::REQUEST;
use super::{MACHINES, Operator};
use crate::invariants::data::{HOST_PATH, Mounting};
use crate::machine::store::address_of;

pub(super) const DB: &str = "/shop/db";
const PG: &str = "/shop/pg";
/// The files that a folder begins with.
const TREE: Digest = Digest([1; 32]);

impl Operator {
    /// Deploys the database as `id`, in place of the one that exists.
    pub(super) fn deploy(
        &mut self,
        state: &Snapshot,
        id: &str,
        deed: &'static str,
    ) -> Option<&'static str> {
        let (id, mounting) = (AppId::parse(id).ok()?, self.data().mounting);
        if mounting == Mounting::Folder && !state.content.items.contains_key(&TREE) {
            return self.upload(state, &id);
        }
        let spec = definition(&id, mounting)?;
        if mounting == Mounting::Persistent || self.data().may_start_empty.is_empty() {
            // The operator scales up to two instances.
            let writers = BTreeSet::from([1, 2].map(|it| self.data().writer(&id, Some(it))));
            writers.into_iter().for_each(|it| *self.data().empty_starts(it) += 1);
        }
        if mounting.follows_writes() {
            return self.deploy_keeping_data(state, spec, deed);
        }
        let former = state.apps.keys().cloned().map(AppChange::Delete);
        self.change_apps(former.chain([AppChange::Create(spec)]).collect(), deed)
    }

    pub(super) fn rename(&mut self, state: &Snapshot, app: &AppId) -> Option<&'static str> {
        self.deploy(state, if app.as_str() == DB { PG } else { DB }, "rename")
    }

    /// Takes back the last change of the project.
    pub(super) fn roll_back(&mut self, state: &Snapshot, app: &AppId) -> Option<&'static str> {
        let id = app.parent()?;
        let last = state.changes.values().rfind(|it| it.touches(&id))?;
        self.change_project(id, GroupChange::Rollback(Moment::Before(last.version)), "roll back")
    }

    /// As `ekiden deploy --keep-data` does.
    fn deploy_keeping_data(
        &mut self,
        state: &Snapshot,
        spec: RunSpec,
        deed: &'static str,
    ) -> Option<&'static str> {
        let (id, group) =
            (spec.id().parent()?, GroupUpdate { apps: Some(vec![spec]), ..GroupUpdate::default() });
        let up = GroupChange::Up(Box::new(Project {
            group,
            now: self.world.wall(),
            ..Project::default()
        }));
        let left = state.left_behind_by(&state.preview(&id, up.clone()).ok()?);
        let renames =
            left.into_iter().map(|it| DataChoice::Keep.takes(it.transfer).then_some(it.rename));
        let change = GroupChange::Renaming(renames.collect::<Option<_>>()?, Box::new(up));
        self.change_project(id, change, deed)
    }

    fn change_project(
        &mut self,
        id: AppId,
        change: GroupChange,
        deed: &'static str,
    ) -> Option<&'static str> {
        self.send(
            Command::ChangeGroup(ChangeGroup {
                request: REQUEST,
                id,
                change,
                force: true,
                caller: None,
            }),
            deed,
        )
    }

    fn upload(&mut self, state: &Snapshot, id: &AppId) -> Option<&'static str> {
        let (group, request) = (id.parent()?, REQUEST);
        let candidates = state.content.candidates(Some(&group), &TREE);
        let Some((agent, known)) = candidates.first() else {
            return self.send(Command::Content { request, change: Change::Wake }, "upload");
        };
        let machine = (0..MACHINES).find(|it| address_of(*it) == *known.address)?;
        self.world.machines[machine].store.cached.insert(TREE);
        let name = Name {
            group,
            text: "data".to_owned(),
            is_pushed: false,
            source: None,
            at: Timestamp::default(),
        };
        let upload = Some(((*agent).clone(), Summary { bytes: 1, image: None }));
        self.send(
            Command::Content { request, change: Change::Claim { root: TREE, name, upload } },
            "upload",
        )
    }
}

/// The volumes that a compose file leaves without a name are called after their service or their folder, so those change too.
fn definition(id: &AppId, mounting: Mounting) -> Option<RunSpec> {
    let name = id.name()?;
    let mount = |source: &str| json!({"containerPath": "/data", "hostPath": source, "mode": "RW"});
    let named = |source: &str| {
        let mut volume = mount(source);
        volume["persistent"] = json!({"size": 10});
        volume
    };
    let (volume, service) = match mounting {
        Mounting::Persistent => {
            (json!({"containerPath": "data", "persistent": {"size": 10}}), None)
        }
        Mounting::Named => (named("volume:data"), None),
        Mounting::HostPath => (mount(HOST_PATH), Some(json!({"machine": {"stays": true}}))),
        Mounting::OwnVolumes => {
            (mount(&format!("copy:{name}.data")), Some(json!({"identity": {"name": "shop"}})))
        }
        Mounting::Folder => (named(&format!("volume:folder.{name}@{TREE}")), None),
    };
    // Only a container with a network of its own has the host name that tells its number.
    let mode = if mounting == Mounting::OwnVolumes { "container/bridge" } else { "host" };
    let posted = json!({"id": id, "service": service, "networks": [{"mode": mode}], "cpus": 0.2, "mem": 32, "maxLaunchDelaySeconds": 5,
        "container": {"docker": {"image": "db"}, "volumes": [volume]}});
    RunSpec::parse(serde_json::from_value(posted).ok()?).ok()
}

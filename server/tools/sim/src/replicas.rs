//! A run in which each instance has a volume of its own. The instances of two apps write to theirs, and those of the third never do.
//!
//! A writer always starts on the folder that its number has had, no folder has two containers, and none with writes is deleted.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::content::messages::{Seeded, Writes};
use serde_json::{Value, json};

use crate::bug::Bug;
use crate::machine::errands::path_of;
use crate::world::World;
use crate::{Failure, Options, Report};

const READER: &str = "/batch";
/// The name of its volumes.
const BLANK: &str = "blank";

/// What the instances have started on.
#[derive(Debug, Default)]
pub(crate) struct Replicas {
    /// The folder of each writer, by its host name, which has its app and its number.
    folders: BTreeMap<String, String>,
    reuse: Reuse,
}

/// What has happened to the volumes in a run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Reuse {
    /// How often a writer has come back to its data.
    pub returns: usize,
    /// How many volumes without writes have been deleted.
    pub deleted: usize,
}

/// Like [`run`](crate::run), with such apps.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_replicas(seed: u64, options: Options) -> Result<(Report, Reuse), Box<Failure>> {
    let mut world = World::new(seed, options);
    world.check.replicas = Some(Replicas::default());
    while world.violation.is_none() && world.now < world.faults.ends_at {
        world.run_until(world.now + Duration::from_secs(3));
        (0..world.machines.len()).for_each(|machine| world.report_store(machine));
    }
    let reuse = world.check.replicas.as_ref().map(|it| it.reuse).unwrap_or_default();
    crate::settle(seed, world).map(|report| (report, reuse))
}

impl World {
    pub(crate) fn vary_replicas(&self, app: &mut Value) {
        if self.check.replicas.is_none() {
            return;
        }
        let name = app["id"].as_str().unwrap_or_default().replace('/', "x");
        let source = format!("copy:{}", if app["id"] == READER { BLANK } else { "data" });
        app["service"] = json!({"identity": {"name": name}});
        app["container"]["volumes"] =
            json!([{"containerPath": "/data", "hostPath": source, "mode": "RW"}]);
        app["upgradeStrategy"]["maximumOverCapacity"] = json!(0);
        // Other apps must not be able to take its room.
        (app["cpus"], app["mem"]) = (json!(0.01), json!(1));
    }

    /// What the agent of `machine` says of the writes in its volumes.
    pub(crate) fn own_writes(&self, machine: usize) -> Vec<Seeded> {
        let agent = self.machines[machine].agent.as_ref().filter(|_| {
            self.check.replicas.is_some()
                || self.check.data.iter().any(|it| it.mounting.follows_writes())
        });
        let Some(holdings) = agent.map(|it| it.driver.pipeline.core().snapshot().holdings) else {
            return Vec::new();
        };
        let is_written = |path: &str| {
            self.check.data.as_ref().map_or(!path.contains(BLANK), |it| it.has_files(path))
        };
        let seeded = holdings.folders.values().map(|folder| {
            let state = match self.options.bug {
                Some(Bug::WriteUnseenInUse) => Writes::NoneSoFar,
                bug if bug != Some(Bug::WriteUnseen) && is_written(&path_of(machine, folder)) => {
                    Writes::Some
                }
                _ if holdings.is_mounted(folder) => Writes::NoneSoFar,
                _ => Writes::None,
            };
            Seeded { id: folder.id().clone(), state }
        });
        seeded.collect()
    }

    /// Runs when a container has started.
    pub(crate) fn check_replica(&mut self, machine: usize, name: &str) {
        let (Some(replicas), containers) =
            (&mut self.check.replicas, &self.machines[machine].engine.containers)
        else {
            return;
        };
        let running = containers.values().filter(|it| it.is_running());
        let (mut seen, folders) = (
            BTreeSet::new(),
            Vec::from_iter(running.flat_map(|it| it.data()).map(|it| it.source.clone())),
        );
        if let Some(shared) = folders.iter().find(|it| !seen.insert(*it)) {
            return self.fail("own data", format!("{shared} has two containers"));
        }
        let container = containers.get(name).filter(|it| it.is_running());
        let found = container.and_then(|it| {
            it.spec.hostname.clone().zip(it.data().next().map(|it| it.source.clone()))
        });
        let Some((host, folder)) = found.filter(|(_, folder)| !folder.contains(BLANK)) else {
            return;
        };
        match replicas.folders.insert(host.clone(), folder.clone()) {
            Some(before) if before != folder => self.fail(
                "own data",
                format!("{host} starts on {folder}, but has written to {before}"),
            ),
            before => replicas.reuse.returns += usize::from(before.is_some()),
        }
    }

    /// Runs when an agent deletes a folder.
    pub(crate) fn check_replica_deleted(&mut self, folder: &str) {
        let Some(replicas) = &mut self.check.replicas else { return };
        replicas.reuse.deleted += 1;
        if replicas.folders.values().any(|it| it == folder) {
            self.fail("only copy", format!("{folder} is deleted, although it has writes"));
        }
    }
}

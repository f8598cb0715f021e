//! A run in which the three apps are services whose programs exit, and whose `restart` lets them end.
//!
//! Only an exit of its program ends an instance. It then stays ended under every leader, until a client asks for more.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{AppId, InstanceId, TaskId};
use serde_json::{Value, json};

use crate::world::{Violation, World};
use crate::{Failure, Options, Report};

/// For how long after the faults a user looks after the deployments. The last exits have been reported by then.
const ATTENDED_SECONDS: u32 = 60;

/// What has been seen of exits.
#[derive(Debug, Default)]
pub(crate) struct Endings {
    /// The tasks whose programs have exited by themselves.
    exited: BTreeSet<TaskId>,
    /// The instances that have ended since the last request for their app.
    resting: BTreeMap<AppId, BTreeSet<InstanceId>>,
    ended: BTreeSet<TaskId>,
}

/// Like [`run`](crate::run), with such apps. Also returns how often an instance has ended.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_endings(seed: u64, options: Options) -> Result<(Report, usize), Box<Failure>> {
    let mut world = World::new(seed, options);
    world.check.endings = Some(Endings::default());
    world.faults.short_lived_percent = 60;
    world.run_until(world.faults.ends_at);
    for _ in 0..ATTENDED_SECONDS {
        world.run_until(world.now + Duration::from_secs(1));
        world.correct_failed_upgrade();
    }
    let ended = world.check.endings.as_ref().map_or(0, |it| it.ended.len());
    crate::settle(seed, world).map(|report| (report, ended))
}

impl Endings {
    /// Records the end of a container. The simulated programs exit with 0 or 1, and any other status is a signal's.
    pub(crate) fn container_ended(&mut self, task: TaskId, status: i64) {
        if status < 2 {
            self.exited.insert(task);
        }
    }

    pub(crate) fn requested(&mut self, app: &AppId) {
        self.resting.remove(app);
    }
}

impl World {
    pub(crate) fn vary_endings(&mut self, app: &mut Value) {
        if self.check.endings.is_some() {
            let restart = self.random.pick(&["no", "no", "on-failure", "on-failure:1"]);
            app["service"] =
                json!({"identity": {"name": "shop"}, "lifetime": {"restart": restart}});
            if app["healthChecks"][0]["protocol"] == "MESOS_HTTP" {
                app["service"]["lifetime"]["patientCheck"] =
                    json!({"retries": 2, "startIntervalSeconds": 1});
            }
        }
    }

    /// An upgrade whose new instance has failed for good keeps the old ones and waits, so it has to name its obstacle.
    fn correct_failed_upgrade(&mut self) {
        let leader = (0..self.nodes.len()).find(|it| self.truly_leads_marathon(*it));
        let held = leader.and_then(|node| {
            let state = &self.nodes[node].marathon.as_ref()?.published;
            let app = state.apps.keys().find(|it| state.obstacle_of(it).is_some())?;
            Some((node, app.clone()))
        });
        if let Some((node, app)) = held {
            self.client_corrects(node, app);
        }
    }

    /// Looks at the state that Marathon has just published.
    pub(crate) fn check_endings(&mut self, node: usize) {
        let (Some(marathon), Some(endings)) = (&self.nodes[node].marathon, &mut self.check.endings)
        else {
            return;
        };
        let state = &marathon.published;
        let mut found = None;
        for app in state.apps.keys() {
            let ended = || state.instances_of(app).filter(|it| it.has_ended());
            for task in ended().flat_map(|it| &it.run).map(|it| it.lead()) {
                if endings.ended.insert(task.clone()) && !endings.exited.contains(task) {
                    found = Some(format!("{task} has ended its service without an exit"));
                }
            }
            let ended = BTreeSet::from_iter(ended().map(|it| it.id.clone()));
            let resting = endings.resting.entry(app.clone()).or_default();
            if let Some(id) = resting.difference(&ended).next() {
                found = Some(format!("{id} is no longer ended, although nobody has asked for it"));
            }
            if !self.client.is_waiting(app) && !state.locks.contains_key(app) {
                *resting = ended;
            }
        }
        self.fail_if(found.map(|found| Violation { invariant: "endings", found }));
    }
}

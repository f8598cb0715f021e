//! A run in which a project is deployed, rolled back and taken down, while masters fail.
//!
//! Its app, its jobs, its secret and its file all carry the number of their release, and no leader may ever show two numbers.

use std::collections::BTreeSet;
use std::sync::Arc;

use jobs_core::{Defaults, Definition};
use marathon_core::change::Moment;
use marathon_core::command::{ChangeGroup, GroupChange, GroupUpdate};
use marathon_core::document::DocumentKey;
use marathon_core::project::Project;
use marathon_core::run_spec::RunSpec;
use marathon_core::secret::SecretPath;
use marathon_core::{Command, Snapshot};
use model::{PathId, RequestId, Role, Timestamp};
use serde_json::json;
use wire::projects::Source;

use crate::random::Random;
use crate::world::{Violation, World};
use crate::{Failure, Options, Report};

const FILE: &str = "compose.yaml";

fn id(text: &str) -> PathId {
    PathId::parse(text).expect("the id is valid")
}

fn key() -> SecretPath {
    SecretPath::parse("/shop/key").expect("the path is valid")
}

/// Like [`run`](crate::run), with a project. Also returns how many of its releases a leader has shown.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_projects(seed: u64, options: Options) -> Result<(Report, usize), Box<Failure>> {
    let (mut world, mut random) = (World::new(seed, options), Random::new(!seed));
    (world.check.runs, world.check.releases) = (Some(Default::default()), Some(BTreeSet::new()));
    for number in 0.. {
        if world.violation.is_some() || world.faults.is_over {
            break;
        }
        world.change_project(number, &mut random);
        world.run_until(world.now + random.millis(100, 4_000));
    }
    let shown = world.check.releases.as_ref().map_or(0, BTreeSet::len);
    crate::settle(seed, world).map(|report| (report, shown))
}

/// Every release has a job that the next one removes.
fn release(number: u32, now: Timestamp) -> Project {
    let (mark, container) = (number.to_string(), json!({"docker": {"image": "busybox"}}));
    let task = json!({"cpus": 0.001, "mem": 1, "container": container, "env": {"MARK": mark}});
    let job = |name: String| {
        let json = serde_json::from_value(json!({"id": format!("/shop/{name}"), "task": task}));
        let (json, role) = (json.expect("it has the members of a job"), Role::any());
        let job = Definition::parse(json, Defaults { role, network: None }, now);
        Arc::new(job.expect("the job is valid"))
    };
    let app = json!({"id": "/shop/web", "instances": 0, "container": container, "env": {"MARK": mark}, "dependencies": ["/shop/migrate"]});
    let app = RunSpec::parse(serde_json::from_value(app).expect("it has the members of an app"));
    let jobs = vec![job("migrate".to_owned()), job(format!("seed{}", number % 2))];
    let files = [(FILE.to_owned(), mark.clone())].into();
    Project {
        group: GroupUpdate {
            apps: Some(vec![app.expect("the app is valid")]),
            ..Default::default()
        },
        run: jobs.iter().map(|it| it.id().clone()).collect(),
        jobs: Some(jobs),
        secrets: [(key(), Some(mark.into()))].into(),
        source: Some(Source { files, given: vec![FILE.to_owned()], profiles: Vec::new() }),
        is_partial: false,
        now,
    }
}

/// The numbers of the app, of the jobs, of the secret and of the file. Without the app, a rollback may have left the last two,
/// and a first migration that has failed.
fn marks(state: &Snapshot) -> Vec<String> {
    let specs = state.present_specs().filter(|it| it.id().is_within(&id("/shop")));
    let mut all = Vec::from_iter(specs.map(|it| it.workload().env["MARK"].clone()));
    if all.len() == usize::from(state.jobs.jobs.contains_key(&id("/shop/migrate"))) {
        return Vec::new();
    }
    let secret = state.documents.get(&DocumentKey::from(&key()));
    all.extend(secret.map(|it| String::from_utf8_lossy(&it.value).into_owned()));
    let source = state.source_of(&id("/shop"), None).ok().flatten();
    all.extend(source.and_then(|mut it| it.files.remove(FILE)));
    all
}

impl World {
    fn change_project(&mut self, number: u32, random: &mut Random) {
        let leads = |it: &usize| self.truly_leads_marathon(*it) && !self.nodes[*it].disk.is_full;
        let Some(node) = (0..self.nodes.len()).find(leads) else { return };
        let Some(marathon) = &self.nodes[node].marathon else { return };
        let (request, group) = (RequestId(u64::MAX), id("/shop"));
        let last = marathon.published.changes.values().rfind(|it| it.touches(&group));
        let change = match (random.below(10), last) {
            (0, _) => GroupChange::Down { with_volumes: false },
            (1 | 2, Some(last)) => GroupChange::Rollback(Moment::Before(last.version)),
            (3 | 4, Some(last)) => {
                let (deployment, force, caller) = (last.deployment.clone(), false, None);
                let command = Command::CancelDeployment { request, deployment, force, caller };
                return self.enqueue_for_marathon(node, command);
            }
            _ => GroupChange::Up(Box::new(release(number, self.wall()))),
        };
        let change = ChangeGroup { request, id: group, change, force: true, caller: None };
        self.enqueue_for_marathon(node, Command::ChangeGroup(change));
    }

    /// Looks at the state that Marathon has just published.
    pub(crate) fn check_project(&mut self, node: usize) {
        let (Some(marathon), Some(shown)) = (&self.nodes[node].marathon, &mut self.check.releases)
        else {
            return;
        };
        let all = marks(&marathon.published);
        let is_whole = all.is_empty() || (all.len() == 5 && all.iter().all(|it| *it == all[0]));
        shown.extend(all.first().cloned());
        let violation =
            Violation::unless(is_whole, "projects", || format!("/shop has the releases {all:?}"));
        self.fail_if(violation.err());
    }
}

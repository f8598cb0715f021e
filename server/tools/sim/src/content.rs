//! A run in which a user uploads images, deploys, replaces, rolls back, pushes and removes them, while work directories are
//! emptied beside the usual faults. Marathon keeps few versions, so that items soon become unneeded.
//!
//! The app has no instances, since the simulated engines have no registry. `invariants::content` has the rules.

use std::time::Duration;

use marathon_core::change::Moment;
use marathon_core::command::{AppChange, ChangeApps, ChangeGroup, GroupChange};
use marathon_core::content::{Change, Name};
use marathon_core::run_spec::RunSpec;
use marathon_core::{Command, Snapshot};
use master_core::Switch;
use model::content::Digest;
use model::content::calls::{ImageFacts, Summary};
use model::{AgentId, PathId, RequestId, Timestamp};
use serde_json::json;

use crate::batch::Batch;
use crate::event::ProcessId;
use crate::machine::store::address_of;
use crate::random::Random;
use crate::world::World;
use crate::{Failure, Options, Report};

const APP: &str = "/shop/site";
const IMAGE: &str = "ekiden.invalid/shop/site";
const TAG: &str = "ekiden.invalid/shop/site:1";
/// Nobody waits for the answers: the user looks at the state instead.
const REQUEST: RequestId = RequestId(u64::MAX);
/// How much longer than its faults a run lasts at least, so that some graces end among requests.
const OVERTIME: Duration = Duration::from_secs(30);

/// What has happened to content before a run has settled.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Turnover {
    /// Requests to deploy an upload.
    pub deploys: usize,
    /// Requests for an earlier version.
    pub rollbacks: usize,
    /// Copies that agents have deleted.
    pub releases: usize,
    /// Copies that have gone with a work directory.
    pub losses: usize,
}

struct User {
    world: World,
    random: Random,
    uploads: u8,
    /// The upload that is deployed or pushed once it is held.
    awaited: Option<Digest>,
    turnover: Turnover,
    /// The ids that agents have lost with their work directories.
    former_ids: Vec<AgentId>,
}

/// Like [`run`](crate::run), with such a user.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_content(seed: u64, options: Options) -> Result<(Report, Turnover), Box<Failure>> {
    let mut world = World::new(seed, options);
    world.check.content = Some(Default::default());
    // The second framework would wait for ever for a task that has gone with a work directory.
    world.batch = Batch::new(0);
    let mut user = User {
        world,
        random: Random::new(!seed),
        uploads: 0,
        awaited: None,
        turnover: Turnover::default(),
        former_ids: Vec::new(),
    };
    while user.world.violation.is_none() && user.world.now < user.world.faults.ends_at + OVERTIME {
        user.world.run_until(user.world.now + user.random.millis(50, 1_000));
        user.act();
    }
    user.remove_former_agents();
    let User { world, turnover, .. } = user;
    let releases = world.check.content.as_ref().map_or(0, |it| it.releases);
    crate::settle(seed, world).map(|report| (report, Turnover { releases, ..turnover }))
}

impl User {
    fn act(&mut self) {
        if !self.world.faults.is_over && self.random.percent(2) {
            self.empty_work_directory();
        }
        let Some((node, state)) = self.world.marathon_leader() else { return };
        if let Some(command) = self.request(&state) {
            self.world.enqueue_for_marathon(node, command);
        }
    }

    /// Otherwise the tasks that wait for an unreachable agent would never settle.
    fn remove_former_agents(&mut self) {
        let world = &mut self.world;
        let is_paused = |world: &World| {
            (0..world.nodes.len()).any(|it| !world.is_responsive(ProcessId::Node(it)))
        };
        while world.violation.is_none() && is_paused(world) {
            world.run_until(world.now + OVERTIME);
        }
        world.run_until(world.now + Duration::from_secs(10));
        let Some(node) = world.leading_master() else { return };
        for switch in self.former_ids.drain(..).map(Switch::MarkGone) {
            world.enqueue_for_master(
                node,
                master_core::Command::Operate { request: REQUEST, switch },
            );
        }
    }

    fn empty_work_directory(&mut self) {
        let at = self.random.index(self.world.machines.len());
        let Some(agent) = &self.world.machines[at].agent else { return };
        self.former_ids.extend(agent.driver.pipeline.core().id().cloned());
        self.world
            .trace
            .note(self.world.now, || format!("machine {at}: its work directory is emptied"));
        self.world.crash_machine(at, self.random.millis(200, 20_000));
        let machine = &mut self.world.machines[at];
        machine.installs += 1;
        (machine.journal, machine.engine.containers, machine.disk) = Default::default();
        for root in std::mem::take(&mut machine.store).held {
            *self.world.check.content.get_or_insert_default().destroyed.entry(root).or_default() +=
                1;
            self.turnover.losses += 1;
        }
    }

    fn request(&mut self, state: &Snapshot) -> Option<Command> {
        let (app, content) = (PathId::parse(APP).ok()?, &state.content);
        if !content.is_awake {
            return Some(Command::Content { request: REQUEST, change: Change::Wake });
        }
        let is_held =
            |root: &mut Digest| !content.is_copying(root) && content.sources(root).next().is_some();
        if let Some(root) = self.awaited.take_if(is_held) {
            if self.random.percent(20) {
                let change = Change::Claim { root, name: name(TAG)?, upload: None };
                return Some(Command::Content { request: REQUEST, change });
            }
            let posted = json!({"id": APP, "instances": 0, "container": {"docker": {"image": format!("{IMAGE}@{root}")}}});
            let spec = Box::new(RunSpec::parse(serde_json::from_value(posted).ok()?).ok()?);
            self.turnover.deploys += 1;
            return Some(change(AppChange::Put { spec, based_on: None }));
        }
        match self.random.below(100) {
            0..25 => self.upload(state),
            25..32 => {
                let own = state.changes.values().filter(|it| it.apps.contains_key(&app));
                let version = self.random.pick(&Vec::from_iter(own.map(|it| it.version)))?;
                self.turnover.rollbacks += 1;
                let change = GroupChange::Rollback(Moment::Before(version));
                Some(Command::ChangeGroup(ChangeGroup {
                    request: REQUEST,
                    id: app,
                    change,
                    force: true,
                    caller: None,
                }))
            }
            32..34 => Some(change(AppChange::Delete(app))),
            34..36 => {
                let root = Digest::split(&content.pushed_images().pop()?.1).1?;
                Some(Command::Content {
                    request: REQUEST,
                    change: Change::Remove { root, name: TAG.to_owned() },
                })
            }
            _ => None,
        }
    }

    /// Uploads a new image or an earlier one, to be deployed, pushed or forgotten.
    fn upload(&mut self, state: &Snapshot) -> Option<Command> {
        self.uploads = self.uploads.saturating_add(1);
        let earlier = u8::try_from(self.random.between(1, self.uploads.into())).ok()?;
        let root = Digest([if self.random.percent(30) { earlier } else { self.uploads }; 32]);
        let name = name(IMAGE)?;
        let world = &mut self.world;
        let (agent, at) = state.content.candidates(Some(&name.group), &root).into_iter().find_map(
            |(id, it)| {
                let at = (0..world.machines.len()).find(|at| address_of(*at) == *it.address)?;
                (world.is_responsive(ProcessId::Agent(at)) && world.machines[at].is_reachable)
                    .then_some((id.clone(), at))
            },
        )?;
        world.machines[at].store.cached.insert(root);
        world.trace.note(world.now, || format!("user: uploads {root:?} to agent {at}"));

        self.awaited = self.random.percent(70).then_some(root);

        let upload = Some((agent, Summary { bytes: 1, image: Some(ImageFacts::default()) }));
        Some(Command::Content { request: REQUEST, change: Change::Claim { root, name, upload } })
    }
}

fn name(text: &str) -> Option<Name> {
    let (group, at) = (PathId::parse(APP).ok()?.parent()?, Timestamp::default());
    Some(Name { group, text: text.to_owned(), is_pushed: text == TAG, source: None, at })
}

fn change(change: AppChange) -> Command {
    Command::ChangeApps(ChangeApps {
        request: REQUEST,
        changes: vec![change],
        force: true,
        caller: None,
    })
}

//! An agent's content store. What it holds is on the disk, while its jobs end with its process.

use std::collections::{BTreeMap, BTreeSet};

use agent_core::Command;
use agent_core::container::ContainerSpec;
use agent_core::content::{ContentMount, Source};
use model::content::Digest;
use model::content::messages::{Job, Order, Report, Request, Status};
use model::{FrameworkId, copying};

use crate::bug::Bug;
use crate::event::{AgentEvent, Event, ProcessId};
use crate::world::World;

/// The roots on a machine's disk.
#[derive(Debug, Default)]
pub(crate) struct Store {
    pub(crate) held: BTreeSet<Digest>,
    /// Uploads that no order has made held yet.
    pub(crate) cached: BTreeSet<Digest>,
    /// The folder of the volume that each path of a writable folder leads to.
    links: BTreeMap<String, String>,
}

impl Store {
    pub(super) fn link(&mut self, mounts: &[ContentMount]) {
        for ContentMount { path, source, .. } in mounts {
            if let Source::Volume(folder, _) = source {
                self.links.insert(path.clone(), folder.clone());
            }
        }
    }

    pub(super) fn follow_links(&self, spec: &mut ContainerSpec) {
        for volume in &mut spec.volumes {
            if let Some(folder) = self.links.get(&volume.source) {
                volume.source.clone_from(folder);
            }
        }
    }
}

/// The latest request that an agent's process has got.
#[derive(Debug)]
pub(crate) struct Talk {
    framework: FrameworkId,
    jobs: BTreeMap<u64, (Order, Status)>,
}

/// `host:port` of a machine's agent.
pub(crate) fn address_of(machine: usize) -> String {
    format!("10.0.0.{}:5051", 11 + machine)
}

impl World {
    pub(super) fn store_receives(&mut self, machine: usize, framework: FrameworkId, data: &[u8]) {
        let Some(Request { jobs: wanted, .. }) = copying::decode(data) else {
            return self.fail("content", format!("agent {machine} cannot read a request"));
        };
        let known = self.machines[machine].agent.as_mut().and_then(|it| it.store.take());
        let (mut known, mut jobs) = (known.map(|it| it.jobs).unwrap_or_default(), BTreeMap::new());
        for Job { id, order } in wanted {
            let status =
                known.remove(&id).map_or_else(|| self.begin_order(machine, id, &order), |it| it.1);
            jobs.insert(id, (order, status));
        }
        if let Some(agent) = &mut self.machines[machine].agent {
            agent.store = Some(Talk { framework, jobs });
        }
        self.report_store(machine);
    }

    fn begin_order(&mut self, machine: usize, job: u64, order: &Order) -> Status {
        self.trace.note(self.now, || format!("agent {machine}: store: {order:?}"));
        let store = &mut self.machines[machine].store;
        match order {
            Order::Survey => Status::Found(store.held.iter().map(|it| (*it, 1)).collect()),
            Order::Hold(root, _) if store.cached.remove(root) || store.held.contains(root) => {
                store.held.insert(*root);
                Status::Done
            }
            Order::Hold(..) if self.options.bug == Some(Bug::CopyNotMade) => Status::Done,
            Order::Hold(..) => {
                let (at, incarnation) =
                    (self.now + self.random.millis(5, 3_000), self.machines[machine].incarnation);
                self.schedule(
                    at,
                    Event::Agent { machine, incarnation, what: AgentEvent::Fetched(job) },
                );
                Status::Running
            }
            Order::Release(roots) => {
                roots.iter().for_each(|it| self.release(machine, *it));
                Status::Done
            }
            Order::Restore(_) | Order::Save(_) | Order::Forget(_) => {
                self.fail(
                    "content",
                    format!("{order:?} was ordered without an off-site repository"),
                );
                Status::Running
            }
        }
    }

    fn release(&mut self, machine: usize, root: Digest) {
        if self.machines[machine].store.held.remove(&root) {
            self.check_released(machine, root);
        }
    }

    /// Ends a fetch, unless it has been cancelled.
    pub(super) fn end_fetch(&mut self, machine: usize, job: u64) {
        let is_flaky = !self.faults.is_over && self.random.percent(5);
        let can_serve = |at: &usize| {
            self.is_responsive(ProcessId::Agent(*at)) && self.machines[*at].is_reachable
        };
        let talk = self.machines[machine].agent.as_ref().and_then(|it| it.store.as_ref());
        let Some((Order::Hold(root, sources), _)) = talk.and_then(|it| it.jobs.get(&job)).cloned()
        else {
            return;
        };
        let has_it = |at: usize| {
            sources.contains(&address_of(at)) && self.machines[at].store.held.contains(&root)
        };
        let has_arrived = !is_flaky
            && can_serve(&machine)
            && (0..self.machines.len()).filter(can_serve).any(has_it);
        let state = &mut self.machines[machine];
        state.store.held.extend(has_arrived.then_some(root));
        if let Some((_, status)) =
            state.agent.as_mut().and_then(|it| it.store.as_mut()?.jobs.get_mut(&job))
        {
            *status = if has_arrived {
                Status::Done
            } else {
                Status::Failed("no source has answered".to_owned())
            };
        }
        self.report_store(machine);
    }

    pub(crate) fn report_store(&mut self, machine: usize) {
        let Some(talk) = self.machines[machine].agent.as_ref().and_then(|it| it.store.as_ref())
        else {
            return;
        };
        let jobs = talk.jobs.iter().map(|(id, (_, status))| (*id, status.clone())).collect();
        let report = Report {
            address: address_of(machine),
            jobs,
            volumes: self.own_writes(machine),
            ..Report::default()
        };
        self.enqueue_for_agent(
            machine,
            Command::FromStore(talk.framework.clone(), copying::encode(&report)),
        );
    }
}

//! Delays killing a task until every load balancer has finished its in-flight requests to that task, and the
//! cluster's network leads no new ones there.
//!
//! Marathon stores the load balancers' names, so that a new leader also waits for those balancers. It does not store
//! which tasks each balancer has drained, because a balancer repeats that list in every report.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use imbl::OrdSet;
use model::{TaskId, TaskState};

use crate::apps::handlers::InstanceHandler;
use crate::apps::{Event, Timer};
use crate::command::BalancerReport;
use crate::document::{Collection, DocumentKey};
use crate::effect::Refusal;
use crate::instance::Run;

/// How long a load balancer may go without reporting before kills stop waiting for it.
const BALANCER_TIMEOUT: Duration = Duration::from_secs(15);

/// The delayed kills, and the load balancers that they wait for.
#[derive(Debug, Default)]
pub(crate) struct Drains {
    balancers: OrdSet<Arc<str>>,
    tasks: BTreeMap<TaskId, Drain>,
}

#[derive(Debug)]
struct Drain {
    awaited: OrdSet<Arc<str>>,
    awaits_network: bool,
}

impl Drains {
    pub(crate) fn has_balancers(&self) -> bool {
        !self.balancers.is_empty()
    }
}

impl InstanceHandler<'_> {
    /// Starts draining `run` if it may be receiving traffic. Returns whether the kill has to wait.
    pub(crate) fn drain(&mut self, run: &Run) -> bool {
        if self.state.draining.contains(run.lead()) {
            return self.tracking.drains.tasks.contains_key(run.lead());
        }
        let instance = self.state.instance_of_task(run.lead());
        let is_served =
            !run.ports.is_empty() || instance.is_some_and(|it| self.state.may_have_domain(it));
        let awaited =
            if is_served { self.tracking.drains.balancers.clone() } else { OrdSet::new() };
        let awaits_network = self.withdraw(run.lead());
        if awaited.is_empty() && !awaits_network {
            return false;
        }
        let Some(instance) = self.state.instance_of_task(run.lead()) else { return false };
        let is_hidden = instance.healthy == Some(false) && !instance.checks.is_patient;
        let may_serve = run.state() == TaskState::Running && !is_hidden;
        let timeout = self.state.strategy_of(&instance.app).drain_timeout();
        self.state.draining.insert(run.lead().clone());
        self.state.reroute();
        if may_serve {
            let drain = Drain { awaited, awaits_network };
            self.tracking.drains.tasks.insert(run.lead().clone(), drain);
            self.cx.timers.arm(self.cx.now + timeout, Timer::Drain(run.lead().clone()));
        }
        may_serve
    }

    /// Sends the delayed kill. The task stays out of rotation until it has ended.
    pub(crate) fn end_drain(&mut self, task: &TaskId) {
        if self.tracking.drains.tasks.remove(task).is_some()
            && let Some(run) = self.state.instance_of_task(task).and_then(|it| it.run.clone())
        {
            self.kill_at_once(&run);
        }
    }

    pub(crate) fn forget_drain(&mut self, task: &TaskId) {
        if self.state.draining.remove(task).is_some() {
            self.tracking.drains.tasks.remove(task);
            self.cx.timers.disarm(&Timer::Drain(task.clone()));
        }
    }

    pub(crate) fn balancer_reported(
        &mut self,
        name: &str,
        report: BalancerReport,
    ) -> Result<(), Refusal> {
        match report {
            BalancerReport::Alive { drained, address } => {
                if !self.tracking.drains.balancers.contains(name) {
                    self.documents().store_document(key(name), Bytes::new())?;
                    tracing::info!("load balancer {name:?} has registered");
                }
                self.watch_balancer(name.into());
                self.cx.emit(Event::BalancerAt(name.to_owned(), address));
                self.confirm_drained(name, &drained);
            }
            BalancerReport::Leaving => self.forget_balancer(name),
        }
        Ok(())
    }

    pub(crate) fn watch_balancer(&mut self, name: Arc<str>) {
        self.tracking.drains.balancers.insert(Arc::clone(&name));
        self.cx.timers.arm(self.cx.now + BALANCER_TIMEOUT, Timer::Balancer(name));
    }

    pub(crate) fn forget_balancer(&mut self, name: &str) {
        if self.tracking.drains.balancers.remove(name).is_some() {
            tracing::info!(
                "load balancer {name:?} is gone; Marathon no longer waits for it before killing tasks"
            );
            self.documents().delete_document(&key(name));
            self.cx.emit(Event::BalancerAt(name.to_owned(), None));
            let tasks: Vec<_> = self.tracking.drains.tasks.keys().cloned().collect();
            self.confirm_drained(name, &tasks);
        }
    }

    fn confirm_drained(&mut self, balancer: &str, tasks: &[TaskId]) {
        for task in tasks {
            self.update_drain(task, |drain| drop(drain.awaited.remove(balancer)));
        }
    }

    /// The agents have stopped leading connections to `task`.
    pub(crate) fn confirm_withdrawn(&mut self, task: &TaskId) {
        self.update_drain(task, |drain| drain.awaits_network = false);
    }

    fn update_drain(&mut self, task: &TaskId, change: impl FnOnce(&mut Drain)) {
        let Some(drain) = self.tracking.drains.tasks.get_mut(task) else { return };
        change(drain);
        if drain.awaited.is_empty() && !drain.awaits_network {
            self.end_drain(task);
        }
    }

    /// Returns whether `task` may get connections, and so has to wait for [`Self::confirm_withdrawn`].
    pub(crate) fn withdraw(&mut self, task: &TaskId) -> bool {
        let Some(instance) = self.state.instance_of_task(task).cloned() else { return false };
        // Whatever the map says of it, an agent may still have that of an earlier leader.
        let is_attached =
            self.state.definition_of(&instance).is_some_and(|it| it.spec.is_attached());
        let is_served = instance.task_state() == Some(TaskState::Running)
            && (is_attached || self.others.is_published(&instance.app));
        if is_served {
            self.cx.emit(Event::Withdrawing(task.clone()));
            self.cx.emit(Event::EndpointsChanged(instance.app.clone()));
        }
        is_served
    }
}

fn key(balancer: &str) -> DocumentKey {
    DocumentKey { collection: Collection::Balancers, name: balancer.to_owned() }
}

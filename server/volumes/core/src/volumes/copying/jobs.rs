//! Has agents run the jobs of sets, and times the waits between them.
//!
//! A job is asked for again on every reconciliation of its set, until its result has been stored.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use model::copying::{HostPath, Job, Order, Outcome, Status};
use model::{AgentId, InstanceId, VolumeId};

use super::JOB_TIMEOUT;
use crate::VolumeSet;
use crate::parts::Timer;
use crate::volumes::handlers::JobHandler;

const FITNESS_POLL: Duration = Duration::from_millis(500);

impl JobHandler<'_> {
    /// Wants `job` of `agent`, and returns its result once there is one.
    pub(super) fn run_job(
        &mut self,
        label: &InstanceId,
        (agent, host): (&AgentId, &str),
        job: Job,
    ) -> Option<Result<Outcome, String>> {
        let job = Job { host_paths: self.host_paths_for(label, &job), ..job };
        if !job.host_paths.is_empty() && self.inspections.fitness(agent).is_none() {
            return self.await_capabilities(label, (agent, host));
        }
        let (now, status) = (self.cx.now, self.copying.job_status(agent, &job.id));
        let is_at_work = matches!(status, Some(Status::Running(Some(_)) | Status::Pausing));
        let ended = match status {
            Some(Status::Ended(result)) => {
                Some(result.clone().map_err(|problem| format!("{host}: {problem}")))
            }
            _ if self.copying.channels.silence(self.cx, agent) >= JOB_TIMEOUT => {
                Some(Err(silent(host)))
            }
            Some(Status::Running(_) | Status::Pausing) | None => None,
        };
        let state = self.copying.state(label);
        state.working_since.take_if(|(id, _)| *id != job.id);
        if is_at_work {
            state.working_since.get_or_insert_with(|| (job.id.clone(), now));
        }
        state.agents.insert(agent.clone());
        state.job = Some((agent.clone(), job));
        ended
    }

    /// An agent of 0.32.0 would copy the empty folder of a volume in place of its path, so each is asked first.
    fn await_capabilities(
        &mut self,
        label: &InstanceId,
        (agent, host): (&AgentId, &str),
    ) -> Option<Result<Outcome, String>> {
        if self.inspections.has_answered(agent) {
            return Some(Err(format!(
                "the agent {host} cannot copy a path of its machine; upgrade it"
            )));
        } else if self.copying.channels.silence(self.cx, agent) >= JOB_TIMEOUT {
            return Some(Err(silent(host)));
        }
        self.inspections.request(self.copying, self.cx.now, agent, None);
        self.copying.state(label).agents.insert(agent.clone());
        self.cx.timers.arm_by(self.cx.now + FITNESS_POLL, Timer::Copies(label.clone()));
        None
    }

    /// For how long an agent has worked on the job that [`Self::run_job`] has just seen end.
    pub(super) fn work_time(&mut self, label: &InstanceId) -> Duration {
        let since = self.copying.state(label).working_since.take();
        since.map_or(Duration::ZERO, |(_, since)| self.cx.now.duration_since(since))
    }

    /// Takes offers for `time`, counted from the first call. Returns whether that is over.
    pub(super) fn collect_offers_for(&mut self, label: &InstanceId, time: Duration) -> bool {
        let known = self.copying.state(label).searches_since.filter(|_| self.cx.is_connected);
        let since = known.unwrap_or(self.cx.now);
        if known.is_none() {
            self.pending.scan_offers(self.cx);
        }
        self.copying.state(label).searches_since = Some(since);
        if since + time > self.cx.now {
            self.cx.timers.arm_by(since + time, Timer::Copies(label.clone()));
        }
        since + time <= self.cx.now
    }

    /// Whether the wall clock has passed `since` by `time`. If not, the set is reconciled then.
    pub(super) fn has_elapsed(&mut self, label: &InstanceId, since: i64, time: Duration) -> bool {
        // A time far in the future is from a clock that was wrong.
        let elapsed = Duration::from_millis(self.cx.wall.as_millis().abs_diff(since));
        let left = time.saturating_sub(elapsed);
        if !left.is_zero() {
            self.cx.timers.arm_by(self.cx.now + left, Timer::Copies(label.clone()));
        }
        left.is_zero()
    }

    /// Where the volumes of a job for the set `label` have their files, as far as those are paths of the machine.
    fn host_paths_for(&self, label: &InstanceId, job: &Job) -> BTreeMap<VolumeId, HostPath> {
        let Some(set) = self.sets.get(label).cloned().filter(|_| job.order.opens_volumes()) else {
            return BTreeMap::new();
        };
        let with = if let Order::Take { with, .. } = &job.order { &with[..] } else { &[] };
        let is_joint = job.volumes.len() + with.len() > set.volumes.len();
        let mut all = if is_joint { self.inventory.neighbours(&set) } else { Vec::new() };
        let transfer = set.copies.transfer.as_ref();
        all.extend(transfer.and_then(|it| self.sets.get(&it.target.as_ref()?.0).cloned()));
        all.push(Arc::clone(&set));
        let group_folders = Vec::from_iter(
            transfer
                .into_iter()
                .flat_map(|it| &it.group)
                .filter_map(|it| self.sets.get(it)?.folder.as_ref()),
        );
        let host_path = |set: &Arc<VolumeSet>| {
            let path = &set.folder.as_ref().filter(|it| it.holds_data())?.path;
            let id = &set
                .volumes
                .first()
                .filter(|it| job.volumes.contains(&it.id) || with.contains(&it.id))?
                .id;
            let nested = group_folders
                .iter()
                .map(|it| &it.path)
                .filter(|it| *it != path && it.starts_with(path));
            Some((id.clone(), HostPath { path: path.clone(), nested: nested.cloned().collect() }))
        };
        all.iter().filter_map(host_path).collect()
    }
}

fn silent(host: &str) -> String {
    format!("the agent {host} does not answer; see whether it runs")
}

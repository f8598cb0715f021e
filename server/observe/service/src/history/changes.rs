//! Records app versions and deployments, from the snapshots and events of the leading Marathon.
//!
//! Snapshots contain the versions. Events say who requested a change and how its deployment ended. Snapshots and events
//! can arrive in any order and more than once. Records that belong to the same change are linked by the root group's
//! version.
//!
//! One change can create thousands of versions, which is more than the store accepts at once. The versions are queued
//! here rather than dropped. The queue needs little memory, because it shares the app definitions with the snapshot.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use host::clock::Clock;
use imbl::OrdMap;
use imbl::ordmap::DiffItem;
use marathon_core::Snapshot;
use marathon_core::effect::Refusal;
use marathon_core::run_spec::{VersionedRunSpec, render};
use marathon_service::Handle;
use model::{AppId, Timestamp};
use store::{Caller, DeploymentRecord, History, Outcome, Record, VersionRecord};
use tracing::{error, warn};
use wire::marathon::{DeploymentPlan, Event};

/// How long a new leader waits for the history file before starting without it.
const OPEN_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum number of callers (clients that requested a change) to remember. A caller is needed only until its
/// deployment starts, which happens in the same batch as the request.
const MAX_CALLERS: usize = 64;

type Versions = OrdMap<AppId, OrdMap<Timestamp, Arc<VersionedRunSpec>>>;

/// Records the changes that `marathon` makes whenever it is the leader.
pub async fn follow(marathon: Handle, history: History, clock: Clock) {
    let mut leading = marathon.leading();
    let mut events = marathon.follow_events();
    loop {
        // Keep only the snapshot receiver, not the core's handle. The driver exits only when all handles are dropped,
        // so holding the handle here would keep the driver alive.
        let states = leading.borrow_and_update().as_ref().map(|core| core.subscribe());
        let Some(mut states) = states else {
            if leading.changed().await.is_err() {
                return;
            }
            continue;
        };
        let first = Arc::clone(&states.borrow_and_update());
        let mut changes = Changes::resume(&first, newest(&history).await);
        history.record(resumed(&first, clock.wall()));
        loop {
            tokio::select! {
                event = events.next() => match event {
                    Some(event) => {
                        if let Some(record) = changes.event(&event, clock.wall()) {
                            history.record(record);
                        }
                    }
                    // The event stream has ended, because this reader fell behind or the leadership ended. Subscribe
                    // again. Any changes that were missed can still be found in the snapshots.
                    None => {
                        events = marathon.follow_events();
                        changes.running.clear();
                        history.record(resumed(&states.borrow(), clock.wall()));
                    }
                },
                changed = states.changed() => {
                    if changed.is_err() {
                        break;
                    }
                    let state = Arc::clone(&states.borrow_and_update());
                    changes.state(&state);
                }
                changed = leading.changed() => {
                    if changed.is_err() {
                        return;
                    }
                    break;
                }
                () = history.wait_for_capacity(), if !changes.waiting.is_empty() => {
                    if let Some(record) = changes.next_version(clock.wall()) {
                        history.record(record);
                    }
                }
            }
        }
    }
}

/// Newest version in the history; `None` if there is none or it cannot be determined.
async fn newest(history: &History) -> Option<i64> {
    if tokio::time::timeout(OPEN_TIMEOUT, history.opened()).await.is_err() {
        return None;
    }
    history.newest_version().await.unwrap_or_else(|error| {
        warn!("cannot read the newest version from the history: {:#}", anyhow::Error::from(error));
        None
    })
}

/// Tracks which changes have been recorded in the history during one leadership term, and which are still queued.
#[derive(Debug, Default)]
struct Changes {
    versions: Versions,
    callers: BTreeMap<Timestamp, Caller>,
    /// Who has just changed a pod. That event has no version, so this waits for the deployment that follows it.
    pod_caller: Option<(String, Caller)>,
    /// The deployments whose start has been recorded. Each of their steps is announced with the whole plan again.
    running: BTreeSet<String>,
    /// Definitions waiting to be recorded, oldest first.
    waiting: BTreeMap<(Timestamp, AppId), Arc<VersionedRunSpec>>,
    /// App definitions that were recorded before we knew who had requested the change.
    unattributed: BTreeMap<Timestamp, Vec<Arc<VersionedRunSpec>>>,
}

impl Changes {
    /// Creates the state for a new leadership term, and queues the app definitions that may be missing from the
    /// history. These are the definitions whose version is `newest` or later. `newest` itself is included, because an
    /// earlier leader may have recorded only some of the definitions with that version.
    fn resume(state: &Snapshot, newest: Option<i64>) -> Self {
        let is_new = |definition: &&Arc<VersionedRunSpec>| {
            newest.is_none_or(|newest| definition.version.as_millis() >= newest)
        };
        let mut changes = Self { versions: state.versions.clone(), ..Self::default() };
        let stored = state.versions.values().flat_map(OrdMap::values);
        stored.filter(is_new).for_each(|definition| changes.enqueue(definition));
        changes
    }

    fn enqueue(&mut self, definition: &Arc<VersionedRunSpec>) {
        let position = (definition.version, definition.spec.id().clone());
        self.waiting.insert(position, Arc::clone(definition));
    }

    /// Removes the next app version from the queue and builds its history record. The record names the caller who made
    /// the change, if the caller is already known.
    fn next_version(&mut self, now: Timestamp) -> Option<Record> {
        let ((changed_at, app), definition) = self.waiting.pop_first()?;
        let caller = self.callers.get(&changed_at).cloned();
        if caller.is_none() {
            self.unattributed.entry(changed_at).or_default().push(Arc::clone(&definition));
            while self.unattributed.len() > MAX_CALLERS {
                self.unattributed.pop_first();
            }
        }
        Some(Record::Version(Box::new(VersionRecord {
            version_ms: changed_at.as_millis(),
            app_id: app.to_string(),
            definition: json(&render::versioned_json(&definition)),
            caller: caller.unwrap_or_default(),
            recorded_ms: now.as_millis(),
        })))
    }

    /// Queues the app definitions that are new since the previous snapshot.
    fn state(&mut self, state: &Snapshot) {
        let known = std::mem::replace(&mut self.versions, state.versions.clone());
        for difference in known.diff(&state.versions) {
            let (known, versions) = match difference {
                DiffItem::Add(_, versions) => (None, versions),
                DiffItem::Update { old, new } => (Some(old.1), new.1),
                DiffItem::Remove(..) => continue,
            };
            let is_new = |at: &Timestamp| known.is_none_or(|known| !known.contains_key(at));
            for (_, definition) in versions.iter().filter(|(at, _)| is_new(at)) {
                self.enqueue(definition);
            }
        }
    }

    /// Remembers which client requested a change. Some app versions from that change may already have been recorded
    /// without the client's details. Those versions are queued to be recorded again.
    fn note_caller(&mut self, version: Option<&str>, caller: Caller) {
        let Some(changed_at) = version.and_then(|text| Timestamp::parse(text).ok()) else { return };
        for definition in self.unattributed.remove(&changed_at).unwrap_or_default() {
            self.enqueue(&definition);
        }
        self.callers.entry(changed_at).or_insert(caller);
        while self.callers.len() > MAX_CALLERS {
            self.callers.pop_first();
        }
    }

    /// Handles an event; returns the record that it adds, if any.
    fn event(&mut self, event: &Event, now: Timestamp) -> Option<Record> {
        let at = |text: &str| Timestamp::parse(text).ok();
        let caller = |ip: &str, uri: &str| Caller {
            client_ip: Some(ip.to_owned()),
            uri: Some(uri.to_owned()),
        };
        match event {
            Event::ApiPost(post) => {
                self.note_caller(
                    post.app_definition.version.as_deref(),
                    caller(&post.client_ip, &post.uri),
                );
                None
            }
            Event::PodCreated(it) | Event::PodUpdated(it) | Event::PodDeleted(it) => {
                self.pod_caller = Some((it.pod_id.clone(), caller(&it.client_ip, &it.uri)));
                None
            }
            Event::DeploymentInfo(info) if self.running.insert(info.plan.id.clone()) => {
                let mut actions = info.plan.steps.iter().flat_map(|step| &step.actions);
                if let Some((_, caller)) =
                    self.pod_caller.take().filter(|(pod, _)| actions.any(|it| it.pod == *pod))
                {
                    self.note_caller(Some(&info.plan.version), caller);
                }
                self.deployment(&info.plan, Outcome::Running, None, None, now)
            }
            Event::DeploymentSuccess(done) => {
                self.running.remove(&done.plan.id);
                let ended = at(&done.timestamp);
                self.deployment(&done.plan, Outcome::Succeeded, None, ended, now)
            }
            // Skip changes that were refused because another deployment held a lock. `DeploymentFailed` is also
            // published for such a change, even though its deployment never started.
            Event::DeploymentFailed(failed)
                if failed.reason != Refusal::Locked(Vec::new()).to_string() =>
            {
                self.running.remove(&failed.plan.id);
                let (reason, ended) = (Some(failed.reason.clone()), at(&failed.timestamp));
                self.deployment(&failed.plan, Outcome::Failed, reason, ended, now)
            }
            _ => None,
        }
    }

    fn deployment(
        &self,
        plan: &DeploymentPlan,
        outcome: Outcome,
        reason: Option<String>,
        ended: Option<Timestamp>,
        now: Timestamp,
    ) -> Option<Record> {
        // Some deployments are no-ops, such as scaling to the current instance count.
        if plan.steps.is_empty() {
            return None;
        }
        let changed_at = Timestamp::parse(&plan.version).ok()?;
        let apps: BTreeSet<&str> =
            plan.steps.iter().flat_map(|step| &step.actions).map(|action| action.id()).collect();
        Some(Record::Deployment(Box::new(DeploymentRecord {
            version_ms: changed_at.as_millis(),
            deployment_id: plan.id.clone(),
            apps: json(&apps),
            steps: json(&plan.steps),
            outcome,
            reason,
            ended_ms: ended.map(Timestamp::as_millis),
            caller: self.callers.get(&changed_at).cloned().unwrap_or_default(),
            recorded_ms: now.as_millis(),
        })))
    }
}

/// Builds a record that lists the running deployments. When the history receives this record, it marks every deployment
/// that is not listed as ended.
fn resumed(state: &Snapshot, now: Timestamp) -> Record {
    let running = state.deployments.keys().map(ToString::to_string).collect();
    Record::Resumed { running, at_ms: now.as_millis() }
}

/// Serializes a value to JSON. This should never fail, because all maps in our types have string keys.
fn json(value: &impl serde::Serialize) -> String {
    serde_json::to_string(value).unwrap_or_else(|error| {
        error!("cannot serialise a history record: {error}");
        "null".to_owned()
    })
}

#[cfg(test)]
mod tests {
    use wire::marathon::{Action, DeploymentInfo, DeploymentStep, DeploymentSuccess, PodChanged};

    use super::*;

    #[test]
    fn a_deployment_is_recorded_at_its_start_and_its_end_but_not_at_every_step() {
        let now = Timestamp::from_millis(1);
        let steps = vec![DeploymentStep::default(); 3].into();
        let plan = DeploymentPlan { id: "d".to_owned(), steps, version: now.to_string() };
        let step =
            Event::DeploymentInfo(DeploymentInfo { plan: plan.clone(), ..Default::default() });
        let end = Event::DeploymentSuccess(DeploymentSuccess { plan, ..Default::default() });
        let mut changes = Changes::default();
        let recorded = [&step, &step, &step, &end].map(|it| changes.event(it, now).is_some());
        assert_eq!(recorded, [true, false, false, true]);
        assert!(changes.running.is_empty());
    }

    #[test]
    fn a_pod_is_recorded_as_a_pod_with_whoever_changed_it() {
        let (now, mut changes) = (Timestamp::from_millis(1), Changes::default());
        let pod = br#"{"id": "/p", "containers": [{"name": "a", "exec": {"command": {"shell": "x"}}, "resources": {"cpus": 1, "mem": 32}}]}"#;
        let spec =
            marathon_core::run_spec::RunSpec::parse_pod(serde_json::from_slice(pod).unwrap());
        changes.enqueue(&Arc::new(VersionedRunSpec::new(spec.unwrap(), now)));
        changes.event(
            &Event::PodCreated(PodChanged {
                client_ip: "10.0.0.1".to_owned(),
                pod_id: "/p".to_owned(),
                ..Default::default()
            }),
            now,
        );
        let step =
            DeploymentStep { actions: vec![Action { pod: "/p".to_owned(), ..Action::default() }] };
        let plan =
            DeploymentPlan { id: "d".to_owned(), steps: [step].into(), version: now.to_string() };
        let started = changes
            .event(&Event::DeploymentInfo(DeploymentInfo { plan, ..Default::default() }), now);
        let (Some(Record::Deployment(started)), Some(Record::Version(version))) =
            (started, changes.next_version(now))
        else {
            panic!("a record is missing")
        };
        assert_eq!(
            (&*started.apps, version.caller.client_ip.as_deref()),
            (r#"["/p"]"#, Some("10.0.0.1"))
        );
        assert!(version.definition.contains(r#""containers":[{"#), "{}", version.definition);
    }
}

//! Groups concerns into what people count as one problem: all failures of an app, or all that a lost machine causes.

use std::collections::{BTreeMap, BTreeSet};

use wire::alerts::Effect;
use wire::attention::{Cause, Concern, Severity, Shortage, Subject};
use wire::volumes::Doubt;

use crate::attention::{join, kind_of};

/// The keys of lost machines begin with this.
const MACHINE: &str = "machine ";
/// The family of all causes for which tasks fail.
const FAILING: &str = "failing";

/// What one pass has seen.
#[derive(Debug, Clone, Default)]
pub struct Sighting {
    /// The concerns of both leaders, not yet joined.
    pub concerns: Vec<Concern>,
    /// Whether the Mesos master has answered. Otherwise nothing is known about agents.
    pub knows_agents: bool,
    /// How many tasks of each app, and how many runs of each job, have failed since the last pass.
    pub failures: BTreeMap<String, u32>,
}

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Finding {
    pub(super) concern: Concern,
    pub(super) effects: Vec<Effect>,
    /// New failures, if it is of a kind that counts them.
    pub(super) failures: u32,
}

#[derive(Debug, Default)]
pub(super) struct Findings {
    pub(super) by_key: BTreeMap<String, Finding>,
    /// The keys of concerns that are there, but count as effects of a machine.
    pub(super) folded: BTreeSet<String>,
}

impl Findings {
    pub(super) fn of(sighting: Sighting, now_ms: u64) -> Self {
        let lost = Lost::of(&sighting.concerns);
        let mut all = join::joined(sighting.concerns, now_ms);
        all.retain(|it| !is_routine(it));
        all.sort_by_key(rank);
        let mut found = Self::default();
        for concern in all {
            let own_key = key_of(&concern);
            let Some(host) = lost.machine_behind(&concern) else {
                let failures = match &concern.subject {
                    Subject::App { id, .. } | Subject::Job { id } if counts_failures(&own_key) => {
                        sighting.failures.get(id).copied().unwrap_or(0)
                    }
                    _ => 0,
                };
                let finding = Finding { concern, effects: Vec::new(), failures };
                found.by_key.entry(own_key).or_insert(finding);
                continue;
            };
            found.folded.insert(own_key);
            found.add_to_machine(&host, concern);
        }
        for (app, host) in lost.apps() {
            let Some(machine) = found.by_key.get_mut(&key_of_machine(host)) else { continue };
            let subject = Subject::App { id: app.to_owned(), running: 0, wanted: 0 };
            if machine.effects.iter().all(|it| !is_same(&it.subject, &subject)) {
                machine.effects.push(Effect { subject, cause: None, is_over: true });
            }
        }
        found
    }

    /// The first concern of a machine names it. An app is always an effect too, since the first may change.
    fn add_to_machine(&mut self, host: &str, concern: Concern) {
        let first = || Finding { concern: concern.clone(), effects: Vec::new(), failures: 0 };
        let machine = self.by_key.entry(key_of_machine(host)).or_insert_with(first);
        machine.concern.severity = machine.concern.severity.min(concern.severity);
        let is_listed = |subject| is_same(subject, &concern.subject);
        let is_app = matches!(concern.subject, Subject::App { .. });
        if (is_app || !is_listed(&machine.concern.subject))
            && !machine.effects.iter().any(|it| is_listed(&it.subject))
        {
            let Concern { subject, cause, .. } = concern;
            machine.effects.push(Effect { subject, cause: Some(cause), is_over: false });
        }
    }
}

/// The lost agents and balancers.
#[derive(Default)]
struct Lost {
    hosts: BTreeSet<String>,
    /// The names of the balancers that are silent.
    balancers: BTreeSet<String>,
    /// For each app that had tasks on some, those hosts.
    of_apps: BTreeMap<String, BTreeSet<String>>,
}

impl Lost {
    fn of(concerns: &[Concern]) -> Self {
        let mut lost = Self::default();
        for concern in concerns {
            if let (Subject::Balancer { name }, Cause::BalancerSilent) =
                (&concern.subject, &concern.cause)
            {
                lost.balancers.insert(name.clone());
            }
            if let (Subject::Agent { host, .. }, Cause::AgentLost { apps, .. }) =
                (&concern.subject, &concern.cause)
            {
                lost.hosts.insert(host.clone());
                for app in apps {
                    lost.of_apps.entry(app.clone()).or_default().insert(host.clone());
                }
            }
        }
        lost
    }

    fn apps(&self) -> impl Iterator<Item = (&str, &str)> {
        self.of_apps.iter().flat_map(|(app, hosts)| hosts.iter().map(move |host| (&**app, &**host)))
    }

    /// The machine whose silence explains `concern`. Some causes say so before the master has given the agent up.
    fn machine_behind(&self, concern: &Concern) -> Option<String> {
        let if_lost = |host: &String| self.hosts.get(host).cloned();
        let witness = concern.task.as_ref().map(|it| &it.host);
        match (&concern.subject, &concern.cause) {
            (Subject::Agent { host, .. }, Cause::AgentLost { .. })
            | (Subject::Master { host, .. }, Cause::MasterDown { .. })
            | (_, Cause::VolumeLost { host, .. }) => Some(host.clone()),
            (Subject::Balancer { name }, Cause::BalancerSilent)
            | (_, Cause::LoadUnknown { balancer: Some(name) })
                if self.balancers.contains(name) =>
            {
                Some(name.rsplit_once(':').map_or(&**name, |(host, _)| host).to_owned())
            }
            (_, Cause::Unreachable { .. }) => witness.cloned(),
            (_, Cause::CheckFailing { instances: 1.., .. }) => if_lost(witness?),
            (Subject::Agent { host, .. }, _)
            | (_, Cause::CopyFailed { host, .. })
            | (_, Cause::VolumeDoubted { host, doubt: Doubt::Unheard }) => if_lost(host),
            (
                _,
                Cause::NoPlace {
                    why: Shortage::WithData { host, .. } | Shortage::MissingOn { host, .. },
                    ..
                },
            ) => if_lost(host),
            (Subject::App { id, .. }, Cause::NoPlace { .. }) => {
                self.of_apps.get(id)?.first().cloned()
            }
            _ => None,
        }
    }
}

/// Every deployment and every drain passes through these.
fn is_routine(concern: &Concern) -> bool {
    concern.severity == Severity::Notice
        && matches!(concern.cause, Cause::CheckInGrace { .. } | Cause::Moving { .. })
}

/// Of the concerns of one machine, that with the lowest rank says best what has happened.
pub(super) fn rank(concern: &Concern) -> u8 {
    match concern.cause {
        Cause::AgentLost { .. } => 0,
        Cause::MasterDown { .. } => 1,
        Cause::BalancerSilent => 2,
        _ => 3,
    }
}

/// The key of its alert, unless a lost machine explains it.
pub(super) fn key_of(concern: &Concern) -> String {
    format!("{} {}", name_of(&concern.subject), family(&concern.cause))
}

/// A crash loop may have another cause each time.
fn family(cause: &Cause) -> String {
    match cause {
        Cause::OutOfMemory { .. }
        | Cause::ExitStatus { .. }
        | Cause::Signal { .. }
        | Cause::EndedWithZero
        | Cause::ImageNotFound { .. }
        | Cause::PullLimited { .. }
        | Cause::PullFailed { .. }
        | Cause::FetchFailed { .. }
        | Cause::LaunchFailed
        | Cause::Failed
        | Cause::CheckFailing { .. }
        | Cause::TimedOut
        | Cause::Missed => FAILING.to_owned(),
        Cause::CopyFailed { of, .. } => format!("copy_failed {}", serde_json::json!(of)),
        Cause::KeptFree { resource, .. } => format!("kept_free {}", serde_json::json!(resource)),
        Cause::VolumeLeftOver { host, volume, .. } => {
            format!("volume_left_over {}", volume.as_ref().unwrap_or(host))
        }
        cause => kind_of(cause),
    }
}

/// What stays the same about a subject.
fn name_of(subject: &Subject) -> String {
    match subject {
        Subject::App { id, .. } => format!("app {id}"),
        Subject::Job { id } => format!("job {id}"),
        Subject::Agent { id, .. } => format!("agent {id}"),
        Subject::Master { id, .. } => format!("master {id}"),
        Subject::Balancer { name } => format!("balancer {name}"),
        Subject::Certificate { name } => format!("certificate {name}"),
        Subject::Token { name } => format!("token {name}"),
        Subject::Role { name } => format!("role {name}"),
        Subject::Receiver { name } => format!("receiver {name}"),
    }
}

pub(super) fn is_same(one: &Subject, other: &Subject) -> bool {
    match (one, other) {
        (Subject::App { id: one, .. }, Subject::App { id: other, .. }) => one == other,
        _ => one == other,
    }
}

pub(super) fn key_of_machine(host: &str) -> String {
    format!("{MACHINE}{host}")
}

/// Whether alerts with this key are those of a lost machine, whatever their subject.
pub fn is_of_machine(key: &str) -> bool {
    key.starts_with(MACHINE)
}

pub(super) fn counts_failures(key: &str) -> bool {
    key.rsplit(' ').next() == Some(FAILING)
}

/// Whether only the Mesos master can tell that this concern is gone.
pub(super) fn needs_agents(concern: &Concern) -> bool {
    matches!(concern.subject, Subject::Agent { .. } | Subject::Role { .. })
        || matches!(concern.cause, Cause::VolumeNearlyFull { .. } | Cause::DiskNearlyFull { .. })
}

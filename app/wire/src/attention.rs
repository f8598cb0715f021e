//! What needs attention in a cluster: each concern with its typed cause, and what would mend it.
//!
//! Times are in milliseconds since the Unix epoch; memory and disk are in MiB.

mod shortage;

use serde::{Deserialize, Serialize};

pub use self::shortage::Shortage;
use crate::domains::checks::Leg;
use crate::volumes::{Activity, Doubt};

/// `GET` returns [`Attention`], on both ports. `app=ID` and `agent=ID` narrow it; the id of a group selects its apps.
pub const PATH: &str = "/ekiden/v1/attention";

/// From this share of a disk, in percent, it is nearly full.
pub const NEARLY_FULL: u32 = 90;

/// The concerns, the most urgent first.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Attention {
    /// One for each cause, however many tasks it affects.
    pub concerns: Vec<Concern>,
    /// How many there are. A page gets only the first of them.
    pub total: usize,
    /// The leader that does not answer, so that its concerns are missing.
    pub unanswered: Option<Leader>,
}

/// One of the two leaders, each of which knows a part of the concerns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Leader {
    /// Knows agents.
    Mesos,
    /// Knows apps, balancers and certificates.
    Marathon,
}

/// Something that is wrong now.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Concern {
    /// How urgent it is.
    pub severity: Severity,
    /// What it is about.
    pub subject: Subject,
    /// Why.
    pub cause: Cause,
    /// When it began, or for a failed task when it last happened.
    pub since_ms: Option<u64>,
    /// What would mend it, the smallest step first.
    pub fixes: Vec<Fix>,
    /// The task that shows it.
    pub task: Option<Witness>,
    /// The message from which the cause was read.
    pub raw: Option<String>,
}

impl Concern {
    /// A concern without fixes or evidence.
    pub fn new(severity: Severity, subject: Subject, cause: Cause) -> Self {
        Self { severity, subject, cause, since_ms: None, fixes: Vec::new(), task: None, raw: None }
    }
}

/// How urgent a concern is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// Something is down, or keeps failing.
    Critical,
    /// Something will be down unless somebody acts, or has just recovered.
    Warning,
    /// Nothing is wrong yet.
    Notice,
}

/// What a concern is about.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(remote = "Self", rename_all = "snake_case")]
pub enum Subject {
    /// A master.
    Master {
        /// Its id.
        id: u64,
        /// Its host name or address.
        host: String,
    },
    /// An agent.
    Agent {
        /// Its id.
        id: String,
        /// Its host name.
        host: String,
        /// What its machine calls itself, if that has joined.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        name: Option<String>,
    },
    /// An app.
    App {
        /// Its id.
        id: String,
        /// Instances that run.
        running: u32,
        /// Instances that should run.
        wanted: u32,
    },
    /// A job.
    Job {
        /// Its id.
        id: String,
    },
    /// A load balancer.
    Balancer {
        /// Its machine and port.
        name: String,
    },
    /// The certificate of a virtual host.
    Certificate {
        /// The name under which it is stored.
        name: String,
    },
    /// A role of frameworks.
    Role {
        /// Its name.
        name: String,
    },
    /// A receiver of alerts.
    Receiver {
        /// Its name.
        name: String,
    },
    /// A user's token.
    Token {
        /// The user's name and the token's label, with a slash between them.
        name: String,
    },
}
crate::tagged!(Subject, "type");

/// A task that shows a concern.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Witness {
    /// Its id.
    pub id: String,
    /// The host name of its agent.
    pub host: String,
    /// Which run of its instance it is, from 1.
    pub attempt: u64,
    /// When the instance is started again, if that is delayed.
    pub next_attempt_ms: Option<u64>,
    /// The last lines that it wrote.
    pub output: Option<String>,
}

/// Why something needs attention.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self", rename_all = "snake_case")]
pub enum Cause {
    /// A task needed more memory than it may have.
    OutOfMemory {
        /// The limit in its definition, if that is still known.
        limit: Option<f64>,
    },
    /// A task ended with a status other than 0.
    ExitStatus {
        /// The status.
        status: i32,
    },
    /// A signal ended a task.
    Signal {
        /// Its name, such as `Segmentation fault`.
        signal: String,
    },
    /// A task ended with status 0, although an app must keep running.
    EndedWithZero,
    /// The registry does not have the image, or does not admit to having it.
    ImageNotFound {
        /// The image.
        image: String,
    },
    /// The registry refuses the agents for too many pulls.
    PullLimited {
        /// The image.
        image: String,
    },
    /// The image could not be pulled for another reason.
    PullFailed {
        /// The image.
        image: String,
    },
    /// A file could not be fetched into the sandbox.
    FetchFailed {
        /// Its URI.
        uri: String,
    },
    /// A task could not be started for another reason.
    LaunchFailed,
    /// A task failed in a way that has no kind of its own.
    Failed,
    /// A health check fails, or has had a task killed.
    CheckFailing {
        /// What the check does, such as `GET :31690/health`, if that is still known.
        check: Option<String>,
        /// What it found.
        finding: String,
        /// How many instances fail it now.
        instances: u32,
    },
    /// A health check has not passed yet, and its failures do not count yet.
    CheckInGrace {
        /// What the check does.
        check: String,
        /// What it found. Agents do not report this for the checks that they run.
        finding: Option<String>,
        /// When failures begin to count.
        until_ms: u64,
    },
    /// No agent takes the waiting instances.
    NoPlace {
        /// How many wait.
        instances: u32,
        /// Why.
        why: Shortage,
    },
    /// An app that scales itself has its most instances, and its load needs more.
    AtMaximum {
        /// How many it needs in all.
        needed: u32,
    },
    /// An app that scales itself has lacked figures for a while, so it does not scale down.
    LoadUnknown {
        /// The balancer that does not report them, if that is why.
        balancer: Option<String>,
    },
    /// Unused guarantees leave apps too little, and this role has the largest.
    KeptFree {
        /// Of which resource.
        resource: Resource,
        /// What the role is guaranteed but does not consume.
        amount: f64,
        /// What all guarantees leave in the whole cluster.
        spare: f64,
        /// The apps that wait.
        apps: Vec<String>,
    },
    /// Instances are on a lost agent.
    Unreachable {
        /// How many.
        instances: u32,
    },
    /// An agent does not answer.
    AgentLost {
        /// How many tasks it had.
        tasks: usize,
        /// Those of its apps that still lack instances.
        apps: Vec<String>,
    },
    /// A drain cannot move an agent's tasks.
    DrainStuck {
        /// When what is left is killed.
        deadline_ms: u64,
        /// The apps whose replacements do not come up.
        apps: Vec<String>,
        /// Why the first of them has no other place, if that is what holds it.
        why: Option<Shortage>,
    },
    /// The app's latest change failed, and was rolled back automatically.
    RolledBack {
        /// What happened to the new instance; `None` if it was not ready in time.
        because: Option<Box<Cause>>,
    },
    /// The run of a job has exceeded its deadline.
    TimedOut,
    /// The run of a job could not start within its starting deadline.
    Missed,
    /// An upgrade has corrected the meaning of one of a job's schedules.
    Rescheduled,
    /// An agent has deleted old output, because its disk ran short.
    OutputDeleted {
        /// The task that had the most.
        task: String,
    },
    /// A balancer no longer reports.
    BalancerSilent,
    /// A balancer reports that it cannot do its work.
    BalancerFailing,
    /// Only the balancers still know passwords or allowed networks, since the masters have been restored.
    ProtectionsLost {
        /// The first few of the domains, and of the apps with such labels.
        names: Vec<String>,
    },
    /// Requests to a domain of the app end before they reach it.
    DomainBroken {
        /// The first such domain.
        domain: String,
        /// Where they end.
        leg: Leg,
    },
    /// The app keeps failing the requests to a domain.
    RequestsFailing {
        /// The first such domain.
        domain: String,
        /// Their share in the last minute.
        percent: u32,
    },
    /// Messages do not reach a receiver of alerts.
    ReceiverFailing,
    /// A certificate is about to expire, or has expired.
    CertificateExpiring {
        /// When.
        expires_ms: u64,
    },
    /// A token is about to expire.
    TokenExpiring {
        /// When.
        expires_ms: u64,
    },
    /// An agent cannot set up all of the cluster's network.
    NetworkFailing {
        /// Why, with the cure.
        reason: String,
    },
    /// The disk with the work directory is nearly full.
    DiskNearlyFull {
        /// How much of it is in use.
        used_percent: u32,
    },
    /// The files of a persistent volume take nearly all of its size, or more. Of an app's, this is the fullest.
    VolumeNearlyFull {
        /// Its name.
        volume: String,
        /// The host name of its agent.
        host: String,
        /// Its size.
        size: f64,
        /// How much of that is in use.
        used_percent: u32,
        /// Whether its agent has paused the instance, because it takes the room of other volumes.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_paused: bool,
    },
    /// An instance waits for the machine that has its volumes.
    VolumeLost {
        /// Its host name.
        host: String,
        /// When the snapshot was taken that a restore would bring back, if there is one.
        snapshot_ms: Option<u64>,
        /// Whether a restore is under way.
        is_restoring: bool,
        /// Whether another agent answers under that host name, as after the machine was installed anew.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        has_new_agent: bool,
    },
    /// A snapshot, a move or the like has failed, and has not succeeded since.
    CopyFailed {
        /// Which.
        of: Activity,
        /// The host name of the volume's agent.
        host: String,
    },
    /// No instance may start on a volume.
    VolumeDoubted {
        /// The host name of its agent.
        host: String,
        /// Why.
        doubt: Doubt,
    },
    /// A volume that no instance uses may have writes that exist nowhere else, until somebody gives or deletes it.
    VolumeLeftOver {
        /// The host name of its agent.
        host: String,
        /// Its id; `None` for a second copy of a disk, which has none of its own.
        volume: Option<String>,
        /// When the snapshot was taken that has replaced it. The writes are from then until the concern began.
        snapshot_ms: Option<u64>,
    },
    /// The schedule has been missed twice in a row.
    SnapshotOverdue {
        /// When the latest snapshot was taken, if there is one.
        snapshot_ms: Option<u64>,
    },
    /// An instance is moving with its data.
    Moving {
        /// The host name of the agent that it leaves.
        host: String,
        /// That of the agent it goes to, once one with room has been found.
        to: Option<String>,
    },
    /// The app writes to a folder of its agent, but may restart on another. Listed only when that app is asked about.
    MayLeaveData {
        /// The `hostPath`.
        path: String,
    },
    /// The cluster has been restored, and nobody has confirmed that the old one is gone.
    Rehearsal,
    /// The masters' backup has not reached the off-site repository or the agents, or nobody has fetched its key.
    BackupFailed,
    /// A master does not answer.
    MasterDown {
        /// How many masters are in service.
        in_service: usize,
        /// How many the cluster needs.
        needed: usize,
    },
}
crate::tagged!(Cause, "kind");

/// An amount in an app's definition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Resource {
    /// `cpus`.
    Cpus,
    /// `mem`.
    Mem,
    /// `disk`.
    Disk,
}

/// A step that would mend a concern. It applies to the concern's subject.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self", rename_all = "snake_case")]
pub enum Fix {
    /// Raise an amount, or its entry in `resourceLimits` if it has one.
    Raise {
        /// Which.
        resource: Resource,
        /// The new amount.
        to: f64,
    },
    /// Lower an amount.
    Lower {
        /// Which.
        resource: Resource,
        /// The new amount.
        to: f64,
    },
    /// Make a persistent volume larger.
    Grow {
        /// Its name.
        volume: String,
        /// The new size.
        to: u32,
    },
    /// Allow only one agent.
    Pin {
        /// Its host name.
        host: String,
    },
    /// Look at the kept volumes of an agent.
    SeeKeptVolumes {
        /// Its host name.
        host: String,
    },
    /// Look at the app's volumes on an agent.
    SeeVolumes {
        /// Its host name.
        host: String,
    },
    /// Look at the quota of a role, which an operator can raise.
    SeeQuota {
        /// The role.
        role: String,
    },
    /// Restore a snapshot.
    Restore {
        /// The id of its volume.
        volume: String,
    },
    /// Move instances away from an agent, with their data.
    Move {
        /// Its host name.
        host: String,
    },
    /// Let the agents choose the host ports.
    AnyPort,
    /// Scale to the number of instances that have a place.
    Scale {
        /// That number.
        to: u32,
    },
    /// Let an app that scales itself have more instances.
    Allow {
        /// The new `autoscale.max`.
        to: u32,
    },
    /// Roll back the running upgrade.
    RollBack {
        /// Its deployment.
        deployment: String,
    },
    /// Change the definition, in a way that only its owner knows.
    Edit,
    /// Look at the change that failed.
    SeeChange {
        /// Its version.
        version: String,
    },
    /// Add an agent, or free resources.
    AddAgent,
    /// Declare that the agent will not come back.
    MarkGone,
    /// End the drain, and leave the tasks where they are.
    CancelDrain,
    /// Run a command.
    Run {
        /// The command line.
        command: String,
    },
}
crate::tagged!(Fix, "action");

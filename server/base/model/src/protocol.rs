//! The names under which Ekiden's parts say more to each other than the messages of Mesos have fields for.
//!
//! **Invariant:** a name never changes, since masters, agents and frameworks of different versions meet.

use proto::mesos::v1;

/// The text attribute that the master adds to an offer. Its value is a list of [`Lack`](crate::lacks::Lack)s, separated by `/`.
pub const LACKS_ATTRIBUTE: &str = "ekiden.lacks";

/// A label that means something to a master or an agent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OwnLabel {
    /// A framework with this switch gets TASK_STAGING updates that have a message but no uuid. This is opt-in because Apache
    /// Mesos does not send such updates, so other frameworks may not expect them.
    Progress,
    /// A framework with this switch responds to an inverse offer by moving its own tasks off the draining agent.
    MovesTasks,
    /// A framework with this switch is told which agents there are, whether or not they have anything to offer.
    FollowsAgents,
    /// An executor with this switch is shut down if it does not end a task within the grace period of its kill.
    EnforceKills,
    /// On a reservation, the id of a framework that waits by itself before it destroys the volumes. So the agent need not
    /// keep their data any longer.
    DelaysRemoval,
    /// A drain kills a task with this switch only after the tasks without it have ended.
    LeavesLast,
    /// On the task of a job, the framework id of the Marathon that keeps the map of the cluster's network.
    NetworkKeeper,
    /// A task with this switch runs as under Docker where Marathon differs. A definition asks for that with
    /// `service.dockerDefaults`; those of earlier versions have this label themselves.
    DockerDefaults,
    /// A task with this switch does not start while an earlier task of its app may still write to its named volumes.
    SoleWriter,
    /// The same, but only once a program has written to one of them.
    SoleWriterOnceWritten,
    /// The paths in the container, as JSON, of the folders that get a tree's changes although a program has written there.
    SyncedFolders,
    /// A task with this switch starts only when a client has attached to it, and is killed when that client leaves.
    OneOff,
    /// The [`Permissions`](crate::content::Permissions) of a task's config and secret files, as JSON by their paths.
    FilePermissions,
    /// A task's [`Hooks`](crate::hooks::Hooks) as JSON.
    Hooks,
    /// A task's [`Rules`](crate::lifetime::Rules) as JSON.
    Lifetime,
    /// A task's [`Mounting`](crate::mounting::Mounting) as JSON.
    Mounts,
    /// A task's [`Standing`](crate::standing::Standing) as JSON.
    Standing,
    /// On the last status update of a task, its [`EndCause`](crate::cause::EndCause).
    Cause,
    /// On that update too, how the task's process has ended, in the encoding of wait(2).
    WaitStatus,
}

impl OwnLabel {
    /// Those that stand for checked members of a definition, whose own labels must not get around the checks.
    pub const CHECKED: [Self; 7] = [
        Self::OneOff,
        Self::FilePermissions,
        Self::Hooks,
        Self::Lifetime,
        Self::Mounts,
        Self::Standing,
        Self::SyncedFolders,
    ];

    /// Its key.
    pub const fn key(self) -> &'static str {
        match self {
            Self::Progress => "ekiden.launch-progress",
            Self::MovesTasks => "ekiden.moves-tasks",
            Self::FollowsAgents => "ekiden.follows-agents",
            Self::EnforceKills => "ekiden.enforce-kills",
            Self::DelaysRemoval => "ekiden.delays-removal",
            Self::LeavesLast => "ekiden.leaves-last",
            Self::NetworkKeeper => "ekiden.network-keeper",
            Self::DockerDefaults => "EKIDEN_DOCKER_DEFAULTS",
            Self::SoleWriter => "EKIDEN_SOLE_WRITER",
            Self::SoleWriterOnceWritten => "EKIDEN_SOLE_WRITER_ONCE_WRITTEN",
            Self::SyncedFolders => "EKIDEN_SYNCED_FOLDERS",
            Self::OneOff => "EKIDEN_ONE_OFF",
            Self::FilePermissions => "EKIDEN_FILE_PERMISSIONS",
            Self::Hooks => "EKIDEN_HOOKS",
            Self::Lifetime => "EKIDEN_LIFETIME",
            Self::Mounts => "EKIDEN_MOUNTS",
            Self::Standing => "EKIDEN_STANDING",
            Self::Cause => "ekiden.cause",
            Self::WaitStatus => "ekiden.wait-status",
        }
    }

    /// Its value among `labels`.
    pub fn value_in(self, labels: Option<&v1::Labels>) -> Option<&str> {
        labels?.labels.iter().find(|it| it.key == self.key()).map(v1::Label::value)
    }

    /// Whether it is `true` among `labels`.
    pub fn is_on_in(self, labels: Option<&v1::Labels>) -> bool {
        self.value_in(labels) == Some("true")
    }

    /// The label with this value.
    pub fn with(self, value: impl Into<String>) -> v1::Label {
        v1::Label { key: self.key().to_owned(), value: Some(value.into()) }
    }
}

/// The executor id of a framework message that is not from or for an executor.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Addressee {
    /// An agent itself, about its content store.
    Content,
    /// An agent itself, about volumes.
    Volumes,
    /// An agent itself, about the cluster's network.
    Network,
    /// The master, which sends the [`roster`](crate::roster) with this as the agent's id too.
    Roster,
}

impl Addressee {
    /// The id.
    pub const fn id(self) -> &'static str {
        match self {
            Self::Content => "ekiden.content",
            Self::Volumes => "ekiden.volumes",
            Self::Network => "ekiden.network",
            Self::Roster => "ekiden.roster",
        }
    }

    /// `None` for the id of a real executor.
    pub fn of(executor: &str) -> Option<Self> {
        [Self::Content, Self::Volumes, Self::Network, Self::Roster]
            .into_iter()
            .find(|it| it.id() == executor)
    }

    /// Whether its messages are between Marathon and an agent.
    pub fn is_agent(self) -> bool {
        self != Self::Roster
    }
}

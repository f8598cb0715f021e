//! The formats in which Ekiden stores things, by number.
//!
//! The formats of what the masters replicate are also the cluster's *feature levels*. The raft leader raises the level
//! once every master knows the next format, and from then on older versions cannot join. So a feature whose records an
//! older master would misread, or skip, needs no disguise for them:
//!
//! 1. Add a format to [`ALL`], raise the minor version, and add a row to `server/docs/upgrading.md`.
//! 2. Refuse the feature with [`Format::require`] before anything of it is stored.
//! 3. Keep a folder in the new format with `cargo xtask data-folder`.

/// A format of the replicated state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Format {
    /// Its number, which is the feature level that allows it.
    pub level: u16,
    /// The first version that knows it.
    pub since: &'static str,
    /// What it makes possible.
    pub feature: &'static str,
    /// Its sample in `end2end/fixtures/data-folders`.
    pub data_folder: &'static str,
}

/// Sessions, and the records of Mesos and Marathon.
pub const RECORDS: Format =
    Format { level: 1, since: "0.1.0", feature: "storing apps", data_folder: "0.1.0" };
/// Changes that take several log entries.
pub const CHUNKS: Format = Format {
    level: 2,
    since: "0.1.0",
    feature: "storing large changes",
    data_folder: "three-masters",
};
/// The znodes and sessions of ZooKeeper clients, and observers.
pub const ZNODES: Format = Format {
    level: 3,
    since: "0.1.0",
    feature: "serving ZooKeeper clients",
    data_folder: "zookeeper",
};

/// The role `balancer`, and what masters of earlier versions would apply differently. Each such feature names itself in
/// place of `feature`.
pub const OPERATION: Format =
    Format { level: 4, since: "0.2.0", feature: "this change", data_folder: "0.2.0" };

/// Custom executors. Masters of earlier versions would offer their resources a second time, and run an app's command
/// without its executor.
pub const EXECUTORS: Format =
    Format { level: 5, since: "0.3.0", feature: "running a custom executor", data_folder: "0.3.0" };

/// Quota, and the reservations and volumes that agents store. Masters of earlier versions would offer those to any role.
pub const RESERVATIONS: Format = Format {
    level: 6,
    since: "0.13.0",
    feature: "changing reservations, volumes or quota",
    data_folder: "0.13.0",
};

/// Apps with persistent or external volumes, which masters of earlier versions cannot load.
pub const RESIDENTS: Format = Format {
    level: 7,
    since: "0.14.0",
    feature: "a persistent or external volume",
    data_folder: "0.14.0",
};

/// Snapshots, moves and leases of volumes. Masters of earlier versions would forget them, and pass no job on to an agent.
pub const COPIES: Format = Format {
    level: 8,
    since: "0.15.0",
    feature: "copying or protecting a volume",
    data_folder: "0.15.0",
};

/// Pods, task groups, and apps with a role, GPUs or what only the MESOS containerizer has. Masters of earlier versions
/// cannot load such definitions, and would kill the tasks of a pod as strangers.
pub const PODS: Format =
    Format { level: 9, since: "0.16.0", feature: "a pod", data_folder: "0.16.0" };

/// Machines that have joined with a token. Masters of earlier versions would refuse their agents, and accept the
/// certificates of removed ones.
pub const MACHINES: Format =
    Format { level: 10, since: "0.17.0", feature: "joining with a token", data_folder: "0.17.0" };

/// The cluster's network. Masters of earlier versions would leave the agents with outdated routes.
pub const NETWORK: Format =
    Format { level: 11, since: "0.18.0", feature: "the cluster's network", data_folder: "0.18.0" };

/// Config files, and instances on every agent. Masters of earlier versions would start such an app once, without its files.
pub const ADDITIONS: Format = Format {
    level: 12,
    since: "0.19.0",
    feature: "`configFiles` or `onEveryAgent`",
    data_folder: "0.19.0",
};

/// Jobs. Masters of earlier versions would run none, and deploy an app without the job that it waits for.
pub const JOBS: Format =
    Format { level: 13, since: "0.20.0", feature: "a job", data_folder: "0.20.0" };

/// Borrowed volumes, and Docker's defaults. Masters of earlier versions would start such an app away from its data.
pub const SHARING: Format = Format {
    level: 14,
    since: "0.21.0",
    feature: "a compose service or a borrowed volume",
    data_folder: "0.21.0",
};

/// Volumes that describe themselves on their disks. Masters of earlier versions would leave those descriptions outdated, and
/// delete by a timer what a rescue has left behind.
pub const DISKS: Format = Format {
    level: 15,
    since: "0.24.0",
    feature: "checking a repository, a default protection, or a limit on rescues",
    data_folder: "0.24.0",
};

/// Volumes with names, and backups off site. Masters of earlier versions cannot read the records of such volumes.
pub const NAMES: Format = Format {
    level: 16,
    since: "0.25.0",
    feature: "a named volume, an import or an export",
    data_folder: "0.25.0",
};

/// Jobs that are stored under the corrected rules for schedules. Masters of earlier versions cannot read their records.
pub const SCHEDULES: Format = Format {
    level: 17,
    since: "0.26.0",
    feature: "this way to write a schedule",
    data_folder: "0.26.0",
};

/// The content store, and permissions of config files. Masters of earlier versions would take a tree for a path in the sandbox.
pub const CONTENT: Format = Format {
    level: 18,
    since: "0.27.0",
    feature: "an image or files in the cluster's store, or `filePermissions`",
    data_folder: "0.27.0",
};

/// Services, and changes of whole projects. Masters of earlier versions would open their networks, and run again what has ended.
pub const PROJECTS: Format = Format {
    level: 19,
    since: "0.28.0",
    feature: "`service`, or a change of a whole project",
    data_folder: "0.28.0",
};

/// Alerts, and apps that scale themselves. Masters of earlier versions would tell nobody, and return such an app to the
/// number in its definition.
pub const WATCHING: Format = Format {
    level: 20,
    since: "0.29.0",
    feature: "an alert, a receiver or `autoscale`",
    data_folder: "0.29.0",
};

/// Domains, and the authority for their certificates. Masters of earlier versions cannot read their records, and would
/// leave them out of the routes.
pub const DOMAINS: Format =
    Format { level: 21, since: "0.30.0", feature: "`domains`", data_folder: "0.30.0" };

/// The encryption of the cluster's network. Masters of earlier versions would lead the agents back to plain text.
pub const ENCRYPTION: Format =
    Format { level: 22, since: "0.31.0", feature: "encrypting the network", data_folder: "0.31.0" };

/// Users' tokens that expire. Masters of earlier versions would accept them for ever.
pub const EXPIRY: Format =
    Format { level: 23, since: "0.32.0", feature: "a token that expires", data_folder: "0.32.0" };

/// Every format of the replicated state, in order.
pub const ALL: [Format; 23] = [
    RECORDS,
    CHUNKS,
    ZNODES,
    OPERATION,
    EXECUTORS,
    RESERVATIONS,
    RESIDENTS,
    COPIES,
    PODS,
    MACHINES,
    NETWORK,
    ADDITIONS,
    JOBS,
    SHARING,
    DISKS,
    NAMES,
    SCHEDULES,
    CONTENT,
    PROJECTS,
    WATCHING,
    DOMAINS,
    ENCRYPTION,
    EXPIRY,
];
/// The newest one that this version knows.
pub const NEWEST: Format = ALL[ALL.len() - 1];

// The files of one machine. Nobody else reads them, so they need no level. The history counts its own migrations.

/// The files of a master's log.
pub const LOG_FILE: u32 = 1;
/// A master's snapshots.
pub const SNAPSHOT_FILE: u32 = 1;
/// An agent's journal.
pub const AGENT_JOURNAL: u8 = 2;

/// A feature was asked for before all masters know its format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "{} needs feature level {}, but the cluster is at level {level}; start every master with version {} or later \
     (`ekiden member list` shows them)", .format.feature, .format.level, .format.since
)]
pub struct NotYet {
    format: Format,
    level: u16,
}

impl Format {
    /// Checks that a cluster at feature level `level` may store this format.
    ///
    /// # Errors
    /// If some master may not know it.
    pub fn require(self, level: u16) -> Result<(), NotYet> {
        if level >= self.level { Ok(()) } else { Err(NotYet { format: self, level }) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_are_numbered_without_gaps_and_their_versions_are_in_the_manual() {
        let manual = include_str!("../../../docs/upgrading.md");
        let has_row = |version: &str| manual.contains(&format!("\n| {version} |"));
        assert!(has_row(env!("CARGO_PKG_VERSION")));
        for (format, level) in ALL.iter().zip(1..) {
            assert_eq!(format.level, level);
            assert!(has_row(format.since), "{format:?}");
        }
    }
}

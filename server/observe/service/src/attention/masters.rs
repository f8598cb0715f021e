//! The concerns about masters, which every master knows.

use host::clock::Clock;
use observe_core::attention::full_disk;
use tokio::sync::watch;
use web::auth::EndingToken;
use web::offsite::KeyRecord;
use wire::attention::{Cause, Concern, Fix, Leader, NEARLY_FULL, Severity, Subject};
use wire::members::{Member, Role};

/// The masters of this process's cluster, and this master's own disk.
#[derive(Debug, Clone)]
pub struct Masters {
    pub cluster: coordination::Cluster,
    /// How much of the disk with the work directory is in use, in percent.
    pub disk: watch::Receiver<Option<u32>>,
}

impl Masters {
    /// Masters that are down or whose disk is full, the state of their backups, and the tokens that end soon.
    pub fn concerns(&self) -> Vec<Concern> {
        let members = driver::members::describe(&self.cluster);
        let leader = members.iter().find(|it| it.leads_mesos);
        let offsite = leader.zip(web::offsite::status(&self.cluster.state()));
        let key = leader.zip(KeyRecord::read(&self.cluster.state()));
        of_members(&members)
            .into_iter()
            .chain(offsite.and_then(|(leader, it)| of_offsite(leader, it)))
            .chain(key.and_then(|(leader, it)| of_key(leader, it)))
            .chain(
                web::auth::ending_tokens(&self.cluster.state(), Clock.wall())
                    .into_iter()
                    .map(of_token),
            )
            .collect()
    }

    /// The disk of this master, which is `leader`. The others report theirs only once it is full.
    pub fn own_disk(&self, leader: Leader) -> Option<Concern> {
        let used = (*self.disk.borrow()).filter(|used| *used >= NEARLY_FULL)?;
        let own = driver::members::describe(&self.cluster).into_iter().find(|it| match leader {
            Leader::Mesos => it.leads_mesos,
            Leader::Marathon => it.leads_marathon,
        })?;
        let is_listed = own.status.as_ref().is_some_and(|status| status.disk_full);
        (!is_listed).then(|| full_disk(subject(&own), used))
    }
}

pub(super) fn of_members(members: &[Member]) -> Vec<Concern> {
    let in_service = members.iter().filter(|it| it.is_in_service()).count();
    let is_voter = |it: &&Member| matches!(it.role, Role::Leader | Role::Follower);
    let needed = members.iter().filter(is_voter).count() / 2 + 1;
    let concern = |member: &Member| match &member.status {
        None if member.role == Role::Invited => None,
        None => {
            let severity = if in_service > needed { Severity::Warning } else { Severity::Critical };
            Some(Concern {
                fixes: vec![Fix::Run { command: "systemctl restart ekiden-master".to_owned() }],
                ..Concern::new(severity, subject(member), Cause::MasterDown { in_service, needed })
            })
        }
        Some(status) => status.disk_full.then(|| full_disk(subject(member), 100)),
    };
    members.iter().filter_map(concern).collect()
}

fn of_offsite(leader: &Member, status: wire::offsite::Status) -> Option<Concern> {
    let (cause, command, raw) = match status.rehearses_since_ms {
        Some(_) => (Cause::Rehearsal, "ekiden offsite confirm", None),
        None => (Cause::BackupFailed, "ekiden offsite backup", Some(status.problem?)),
    };
    Some(Concern {
        raw,
        fixes: vec![Fix::Run { command: command.to_owned() }],
        ..Concern::new(Severity::Warning, subject(leader), cause)
    })
}

fn of_key(leader: &Member, record: KeyRecord) -> Option<Concern> {
    let (raw, command) = if record.is_fetched {
        (record.backups.problem?, "ekiden agents list")
    } else {
        let raw = "nobody has fetched the recovery key, which opens the masters' backups on agents";
        (raw.to_owned(), "ekiden offsite key > recovery.key")
    };
    Some(Concern {
        raw: Some(raw),
        fixes: vec![Fix::Run { command: command.to_owned() }],
        ..Concern::new(Severity::Warning, subject(leader), Cause::BackupFailed)
    })
}

fn of_token(EndingToken { user, label, expires_ms }: EndingToken) -> Concern {
    let cause = Cause::TokenExpiring { expires_ms: expires_ms.unsigned_abs() };
    Concern {
        fixes: vec![Fix::Run { command: format!("ekiden user token {user}") }],
        ..Concern::new(Severity::Warning, Subject::Token { name: format!("{user}/{label}") }, cause)
    }
}

fn subject(member: &Member) -> Subject {
    let host = member.address.rsplit_once(':').map_or(&*member.address, |(host, _)| host);
    Subject::Master { id: member.id, host: host.to_owned() }
}

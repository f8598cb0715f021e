//! The agent's work directory: its identity, its journal and the sandboxes of its tasks.
//!
//! The parts that users and tools rely on follow the Mesos layout: `slaves/<agent>/frameworks/…/runs/<container>` with
//! `latest` links, and `meta/slaves/latest`. If `meta/slaves/latest` is removed, the agent registers as a new agent.
//! Deployment guides commonly recommend this as a fix.
//!
//! ```text
//! meta/executor-key        signs the tokens of custom executors
//! meta/identity            random identity of the folder, set as a label on every container
//! meta/nonce               nonce of the registration, new for each new agent
//! meta/journal             state that must survive a restart
//! meta/pulled-images.json  images that this agent has pulled, and may remove again
//! meta/simulated-boot      changes when `ekiden local` switches this simulated machine off
//! meta/slaves/<agent>/     address.json: name and address at admission; offered.json: resources and attributes
//! meta/slaves/latest       -> <agent>
//! slaves/<agent>/…         sandboxes
//! meta/warden/             the leases on volumes, and the pauses that are under way
//! volumes/                 persistent volumes, their clones, and the snapshots of other agents
//! ```

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::net::IpAddr;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use agent_core::{Entry, Record};
use host::durable;
use host::file_lock::FileLock;
use serde::{Deserialize, Serialize};
use tracing::warn;

use super::config::AgentConfig;
use super::journal::{self, Journal};
use super::reconfiguration::{Offered, Policy};

/// Why the work directory cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("could not {operation} `{path}`: {source}")]
    Io { operation: &'static str, path: String, source: std::io::Error },
    #[error("the work directory `{0}` is used by another agent process")]
    InUse(String),
    #[error("this machine has no user `{0}`")]
    NoUser(String),
    #[error(transparent)]
    Journal(#[from] journal::Error),
    #[error(
        "agent `{agent}` used to offer {before} and now offers {now}, which --reconfiguration_policy={policy} does not allow: \
         undo the change, start with a policy that allows it (additive, any), or remove `meta/slaves/latest` to start as a new agent"
    )]
    Reconfigured { agent: String, before: String, now: String, policy: &'static str },
}

impl Error {
    /// Whether the only problem is a lack of disk space.
    pub(crate) fn is_disk_full(&self) -> bool {
        match self {
            Self::Io { source, .. } => journal::is_disk_full(source),
            Self::InUse(_) | Self::NoUser(_) | Self::Reconfigured { .. } => false,
            Self::Journal(error) => error.is_disk_full(),
        }
    }
}

/// The name and address under which an agent was admitted.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Address {
    hostname: String,
    ip: String,
    port: u16,
}

impl Address {
    /// Reads the address from an agent's folder.
    fn of(agent: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(agent.join("address.json")).ok()?).ok()
    }

    /// Whether an agent that was admitted at address `self` keeps its identity when its address changes to `now`.
    fn is_same_agent(&self, now: &Self) -> bool {
        // Compat: earlier Ekiden versions registered an agent with the address 0.0.0.0 if it listened on all addresses.
        // Those versions also listened on loopback regardless of `--hostname`. So an agent that was admitted with
        // 0.0.0.0 or a loopback address keeps its identity when it gets a real address.
        let is_loopback = |address: &Self| address.ip().is_some_and(|ip| ip.is_loopback());
        let was_unspecified = self.ip().is_some_and(|ip| ip.is_unspecified());
        let had_no_address = was_unspecified || (is_loopback(self) && !is_loopback(now));
        let is_name_compatible = self.hostname == now.hostname || self.hostname == self.ip;
        self == now || (had_no_address && is_name_compatible && self.port == now.port)
    }

    fn ip(&self) -> Option<IpAddr> {
        self.ip.parse().ok()
    }
}

/// The address with which this work directory's agent was last admitted.
pub fn admitted_ip(work_dir: &Path) -> Option<IpAddr> {
    Address::of(&work_dir.join("meta/slaves/latest"))?.ip()
}

/// The work directory, locked by this process.
#[derive(Debug)]
pub(crate) struct WorkDir {
    path: PathBuf,
    identity: String,
    nonce: Vec<u8>,
    address: Address,
    /// The resources and attributes that the agent offers, once they are known.
    offered: Option<Offered>,
    _lock: FileLock,
}

impl WorkDir {
    /// Creates the work directory if it does not exist, and locks it.
    pub(crate) fn open(config: &AgentConfig) -> Result<Self, Error> {
        let meta = config.work_dir.join("meta");
        let protect = || {
            host::private::agent_folder(&config.work_dir)
                .map_err(failed("create", &config.work_dir))
        };
        protect()?;
        fs::create_dir_all(meta.join("slaves")).map_err(failed("create", &meta))?;
        protect()?;
        let path = fs::canonicalize(&config.work_dir).map_err(failed("find", &config.work_dir))?;
        let meta = path.join("meta");
        let lock = File::create(meta.join("lock")).map_err(failed("open", &meta.join("lock")))?;
        let lock = match FileLock::acquire(lock) {
            Ok(lock) => lock,
            Err(rustix::io::Errno::WOULDBLOCK) => {
                return Err(Error::InUse(path.display().to_string()));
            }
            Err(error) => return Err(failed("lock", &meta.join("lock"))(error.into())),
        };
        let identity = read_or_create(&meta.join("identity"), || uuid::Uuid::new_v4().to_string())?;
        let nonce = read_or_create(&meta.join("nonce"), new_nonce)?;
        let address = Address {
            hostname: config.hostname.clone(),
            ip: config.advertised_ip.to_string(),
            port: config.port,
        };
        Ok(Self { path, identity, nonce: nonce.into_bytes(), address, offered: None, _lock: lock })
    }

    /// The folder's absolute path.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// The random id that was generated when the work directory was created.
    pub(crate) fn identity(&self) -> &str {
        &self.identity
    }

    /// The nonce of the registration.
    pub(crate) fn nonce(&self) -> &[u8] {
        &self.nonce
    }

    /// The path of the journal.
    pub(crate) fn journal(&self) -> PathBuf {
        self.path.join("meta").join("journal")
    }

    /// Reads the journal. An agent that must register as a new one keeps only its reservations and volumes.
    pub(crate) async fn read_journal(
        &mut self,
        config: &AgentConfig,
    ) -> Result<Vec<Record>, Error> {
        let records = Journal::read(&self.journal()).await?;
        let Some(reason) = self.reason_to_register_as_new(&records, config) else {
            return Ok(records);
        };
        warn!("{reason}; registering as a new agent and stopping the old agent's containers");
        let nonce = new_nonce();
        write_synced(&self.path.join("meta").join("nonce"), nonce.as_bytes())?;
        self.nonce = nonce.into_bytes();
        Ok(Record::inherited(records))
    }

    fn reason_to_register_as_new(
        &self,
        records: &[Record],
        config: &AgentConfig,
    ) -> Option<String> {
        let agent = records.iter().rev().find_map(|Record { entry }| match entry {
            Entry::Admitted { agent } => Some(Some(agent)),
            Entry::Left => Some(None),
            _ => None,
        })??;
        let slaves = self.path.join("meta").join("slaves");
        let latest = fs::read_link(slaves.join("latest")).unwrap_or_default();
        if latest.as_os_str() != agent.as_str() {
            return Some(format!(
                "`{}` no longer points to agent `{agent}`",
                slaves.join("latest").display()
            ));
        }
        let admitted = Address::of(&slaves.join(agent.as_str()))?;
        (!admitted.is_same_agent(&self.address)).then(|| {
            format!(
                "agent `{agent}` was admitted as {} at {}:{} and is now {} at {}:{}",
                admitted.hostname,
                admitted.ip,
                admitted.port,
                config.hostname,
                config.advertised_ip,
                config.port
            )
        })
    }

    /// Sets the resources and attributes that the agent offers.
    pub(crate) fn offer(&mut self, offered: Offered) {
        self.offered = Some(offered);
    }

    /// Checks the offered resources and attributes against the ones that were stored when the agent last started. Then
    /// stores the current ones.
    pub(crate) fn reconcile(&self, agent: &str, policy: Policy) -> Result<(), Error> {
        match &self.offered {
            Some(offered) => offered.reconcile(&self.offered_by(agent), agent, policy),
            None => Ok(()),
        }
    }

    fn offered_by(&self, agent: &str) -> PathBuf {
        self.path.join("meta").join("slaves").join(agent).join("offered.json")
    }

    /// Creates the folders of an agent that has just been admitted.
    pub(crate) fn admit(&self, agent: &str) -> Result<(), Error> {
        let slaves = self.path.join("meta").join("slaves");
        let agent_dir = slaves.join(agent);
        fs::create_dir_all(&agent_dir).map_err(failed("create", &agent_dir))?;
        let address =
            serde_json::to_vec(&self.address).expect("strings and a number always serialize");
        write_synced(&agent_dir.join("address.json"), &address)?;
        if let Some(offered) = &self.offered {
            offered.write(&self.offered_by(agent))?;
        }
        point_latest(&slaves, agent)?;
        let sandboxes = self.path.join("slaves");
        fs::create_dir_all(sandboxes.join(agent)).map_err(failed("create", &sandboxes))?;
        point_latest(&sandboxes, agent)?;
        // Otherwise, after a power loss, the journal could refer to an agent whose folders are gone.
        [slaves, sandboxes]
            .iter()
            .try_for_each(|folder| durable::sync_folder(folder).map_err(failed("sync", folder)))
    }
}

/// Creates a task's sandbox and points `runs/latest` to it. `sandbox` is an absolute path that ends in
/// `runs/<container>`.
pub(crate) fn create_sandbox(sandbox: &Path) -> Result<(), Error> {
    fs::create_dir_all(sandbox).map_err(failed("create", sandbox))?;
    for stream in ["stdout", "stderr"] {
        let path = sandbox.join(stream);
        // An archive fetched in an earlier launch attempt may have left a symlink or a pipe at this path. If so,
        // `append` replaces that symlink or pipe with a regular file.
        containerizer::sandbox::append(&path).map_err(failed("create", &path))?;
    }
    match (sandbox.parent(), sandbox.file_name().and_then(|name| name.to_str())) {
        (Some(runs), Some(container)) => point_latest(runs, container),
        _ => Ok(()),
    }
}

/// Creates a folder in the sandbox of a default executor, for members that may run as any user. It appears with its
/// permissions, and those of an existing one are the members' business.
pub(crate) fn create_shared_folder(folder: &Path) -> Result<(), Error> {
    // The members of a group all get here at once.
    static CREATING: Mutex<()> = Mutex::new(());
    let _alone = CREATING.lock().unwrap_or_else(PoisonError::into_inner);
    if fs::symlink_metadata(folder).is_ok_and(|found| found.is_dir()) {
        return Ok(());
    }
    let new = folder.with_file_name(".new folder");
    fs::create_dir_all(&new)
        .and_then(|()| host::private::set_mode(&new, 0o777))
        .and_then(|()| fs::rename(&new, folder))
        .map_err(failed("create", folder))
}

/// Changes the owner of a sandbox and of its output files.
pub(crate) fn chown_sandbox(sandbox: &Path, (user, group): (u32, u32)) -> Result<(), Error> {
    for path in [sandbox.to_owned(), sandbox.join("stdout"), sandbox.join("stderr")] {
        std::os::unix::fs::lchown(&path, Some(user), Some(group))
            .map_err(failed("change the owner of", &path))?;
    }
    Ok(())
}

/// Looks up an account on this machine by name or by number, and returns its user id and group id.
pub(crate) async fn ids(name: &str) -> Result<(u32, u32), Error> {
    match containerizer::account::find(name).await {
        Ok(Some(account)) => Ok((account.user, account.group)),
        Ok(None) => Err(Error::NoUser(name.to_owned())),
        Err(source) => Err(failed("look up the user in", Path::new("/etc/passwd"))(source)),
    }
}

/// Sets a sandbox's modification time to now. Calling this when a task ends makes the sandbox's age count from the end
/// of the task, rather than from the task's last write.
///
/// Source: apache/mesos: src/slave/slave.cpp, `removeExecutor` (`os::utime` before the collection is scheduled).
pub(crate) fn touch_sandbox(sandbox: &Path) -> std::io::Result<()> {
    use rustix::fs::{AtFlags, CWD, Timespec, Timestamps, UTIME_NOW, utimensat};

    let now = Timespec { tv_sec: 0, tv_nsec: UTIME_NOW };
    let times = Timestamps { last_access: now, last_modification: now };
    Ok(utimensat(CWD, sandbox, &times, AtFlags::SYMLINK_NOFOLLOW)?)
}

/// Appends the reason for a failed launch to the sandbox's `stderr`, which is otherwise empty.
pub(crate) fn note_failure(sandbox: &Path, message: &str) -> std::io::Result<()> {
    let mut stderr = containerizer::sandbox::append(&sandbox.join("stderr"))?;
    writeln!(stderr, "{message}")
}

/// Points `folder/latest` to `name` atomically.
fn point_latest(folder: &Path, name: &str) -> Result<(), Error> {
    // Usually there is no link to replace.
    if symlink(name, folder.join("latest")).is_ok() {
        return Ok(());
    }
    let new = folder.join(".latest.new");
    durable::remove_if_exists(&new).map_err(failed("remove", &new))?;
    symlink(name, &new).map_err(failed("create", &new))?;
    fs::rename(&new, folder.join("latest")).map_err(failed("rename", &new))
}

fn new_nonce() -> String {
    uuid::Uuid::new_v4().simple().to_string()
}

/// Reads a small file. If it is missing or empty, creates it with the text from `new`.
fn read_or_create(path: &Path, new: impl FnOnce() -> String) -> Result<String, Error> {
    match fs::read_to_string(path) {
        Ok(text) if !text.trim().is_empty() => Ok(text.trim().to_owned()),
        Err(error) if error.kind() != ErrorKind::NotFound => Err(failed("read", path)(error)),
        Ok(_) | Err(_) => {
            let text = new();
            write_synced(path, text.as_bytes())?;
            Ok(text)
        }
    }
}

pub(super) fn make_folder(folder: &Path) -> Result<(), Error> {
    fs::create_dir_all(folder).map_err(failed("create", folder))
}

pub(super) fn write_synced(path: &Path, content: &[u8]) -> Result<(), Error> {
    durable::replace(path, content, durable::PRIVATE).map(drop).map_err(failed("write", path))
}

fn failed(operation: &'static str, path: &Path) -> impl FnOnce(std::io::Error) -> Error {
    let path = path.display().to_string();
    move |source| Error::Io { operation, path, source }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agent_keeps_its_identity_when_it_first_gets_a_routable_address() {
        let at = |hostname: &str, ip: &str| Address {
            hostname: hostname.to_owned(),
            ip: ip.to_owned(),
            port: 5051,
        };
        let now = at("slave-1", "192.0.2.1");
        assert!(at("0.0.0.0", "0.0.0.0").is_same_agent(&now));
        assert!(at("slave-1", "0.0.0.0").is_same_agent(&now));
        assert!(at("slave-1", "127.0.0.1").is_same_agent(&now));
        assert!(!at("slave-2", "0.0.0.0").is_same_agent(&now));
        assert!(!at("127.0.0.11", "127.0.0.11").is_same_agent(&at("127.0.0.12", "127.0.0.12")));
        assert!(!at("slave-1", "192.0.2.2").is_same_agent(&now));
    }

    #[tokio::test]
    async fn user_lookup_finds_local_users_and_rejects_unknown_ones() {
        assert_eq!(ids("root").await.unwrap(), (0, 0));
        let error = ids("no-such-user").await.unwrap_err().to_string();
        assert_eq!(error, "this machine has no user `no-such-user`");
    }

    #[test]
    fn creating_a_sandbox_does_not_follow_symlinks_left_by_an_archive() {
        let folder = tempfile::tempdir().unwrap();
        let (sandbox, outside) = (folder.path().join("runs/C1"), folder.path().join("outside"));
        fs::create_dir_all(&sandbox).unwrap();
        symlink(&outside, sandbox.join("stdout")).unwrap();
        symlink("/dev/zero", sandbox.join("stderr")).unwrap();
        create_sandbox(&sandbox).unwrap();
        note_failure(&sandbox, "why").unwrap();
        assert!(!outside.exists());
        assert!(fs::symlink_metadata(sandbox.join("stdout")).unwrap().is_file());
        assert_eq!(fs::read_to_string(sandbox.join("stderr")).unwrap(), "why\n");
        create_sandbox(&sandbox).unwrap();
        assert_eq!(fs::read_to_string(sandbox.join("stderr")).unwrap(), "why\n");
    }
}

//! Decides which requests need credentials. A path is public only if it is listed here.

use std::sync::Arc;

use http::Method;
use percent_encoding::percent_decode_str;
use wire::members::{self, BACKUP_PATH, LEADER_PATH, LIST_PATH};
use wire::{accounts, audit, machines};

use super::{Acls, Credentials, agents, revoked, sessions, task_sessions, users};
use crate::libprocess;

/// Where an agent serves its executors, which have tokens instead of accounts.
const EXECUTOR_API: [&str; 2] = ["/api/v1/executor", "/slave(1)/api/v1/executor"];

/// Where a master serves newcomers and nodes, which have tokens of their own.
const OF_NODES: [&str; 3] = [machines::TERMS_PATH, machines::JOIN_PATH, machines::NODE_PATH];

/// Below this, an agent serves the repositories that it holds. Each has a token of its own.
pub const REPOSITORIES: &str = "/ekiden/v1/repositories/";

/// The kind of service that listens on a port.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Service {
    #[default]
    Master,
    Agent,
    Marathon {
        realm: String,
    },
}

/// A class of requests that share the same authentication requirements.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Realm {
    Public,
    Read,
    Write,
    Frameworks,
    Agents,
    /// Requests for the audit trail, and requests to the endpoints that give full control of the cluster: accounts,
    /// backups and membership.
    Administration,
}

/// The access rules, as configured by the server's flags.
#[derive(Debug, Clone, Default)]
pub struct Rules {
    pub service: Service,
    pub principals: Credentials,
    pub acls: Option<Arc<Acls>>,
    pub locks_reads: bool,
    pub locks_writes: bool,
    pub locks_frameworks: bool,
    pub locks_agents: bool,
    pub locks_administration: bool,
}

impl Rules {
    pub(super) fn realm(&self, method: &Method, path: &str) -> Realm {
        if self.is_public(method, path) {
            return Realm::Public;
        }
        if self.service == Service::Master {
            if path == proto::link::PATH {
                return Realm::Agents;
            }
            if is_below_endpoint(path, "api/v1/scheduler") {
                return Realm::Frameworks;
            }
        }
        if is_administration(method, path) {
            return Realm::Administration;
        }
        // Compat: Mesos changes the log level with a GET.
        let is_toggle = !matches!(self.service, Service::Marathon { .. })
            && !path.starts_with("/ui/")
            && percent_decode_str(path).decode_utf8_lossy().contains("logging/toggle");
        let is_change = is_toggle || path == wire::terminal::PATH;
        if method.is_safe() && !is_change { Realm::Read } else { Realm::Write }
    }

    fn is_public(&self, method: &Method, path: &str) -> bool {
        let has_console = self.service != Service::Agent;
        if !has_console
            && [REPOSITORIES, model::content::calls::PATH].iter().any(|it| path.starts_with(it))
        {
            return true;
        }
        if self.service == Service::Master && OF_NODES.contains(&path) {
            return true;
        }
        if !method.is_safe() {
            // These handlers check credentials themselves.
            let paths: &[&str] = match has_console {
                true => &[
                    sessions::SIGN_IN,
                    sessions::SIGN_OUT,
                    agents::CHECK_PATH,
                    revoked::PATH,
                    task_sessions::ADMIT_PATH,
                ],
                false => &EXECUTOR_API,
            };
            let receiver = match self.service {
                Service::Master => Some(libprocess::MASTER),
                Service::Agent => Some(libprocess::AGENT),
                Service::Marathon { .. } => None,
            };
            return paths.contains(&path)
                || receiver.is_some_and(|it| libprocess::name_in(path, it).is_some());
        }
        let service_paths: &[&str] = match self.service {
            Service::Master => &[
                "/health",
                "/master/health",
                "/version",
                "/ekiden/v1/version",
                "/redirect",
                "/master/redirect",
                LEADER_PATH,
                LIST_PATH,
            ],
            Service::Agent => &["/health", "/slave(1)/health", "/version"],
            Service::Marathon { .. } => &["/ping", "/v2/leader", LIST_PATH],
        };
        let is_asset = path
            .strip_prefix("/ui/assets/")
            .is_some_and(|file| !file.is_empty() && !file.contains('/'));
        service_paths.contains(&path)
            || (has_console && (is_asset || [sessions::PAGE, "/ui/preferences"].contains(&path)))
    }

    pub(super) fn is_locked(&self, realm: Realm, has_accounts: bool) -> bool {
        match realm {
            Realm::Public => false,
            // Agents have no accounts; they prove that they know the cluster secret.
            Realm::Agents => self.locks_agents,
            _ if has_accounts => true,
            Realm::Read => self.locks_reads,
            // A POST can also read data, so it needs credentials whenever reads do.
            Realm::Write => self.locks_writes || self.locks_reads,
            Realm::Frameworks => self.locks_frameworks,
            Realm::Administration => {
                self.locks_administration || self.locks_reads || self.locks_writes
            }
        }
    }

    /// The name of a realm in `WWW-Authenticate`.
    pub(super) fn name(&self, realm: Realm) -> &str {
        match (&self.service, realm) {
            (Service::Marathon { realm }, _) => realm,
            (Service::Master, Realm::Read) => "mesos-master-readonly",
            (Service::Master, Realm::Frameworks) => "mesos-master-scheduler",
            (Service::Master, _) => "mesos-master-readwrite",
            (Service::Agent, Realm::Read) => "mesos-agent-readonly",
            (Service::Agent, _) => "mesos-agent-readwrite",
        }
    }
}

/// Whether the gate treats a request as one that administers the cluster.
///
/// Routers also accept other spellings of a path. So whatever serves accounts or the audit trail at a path with a
/// parameter must ask this first.
pub fn is_administration(method: &Method, path: &str) -> bool {
    let of_accounts =
        [users::PATH, accounts::USERS_PAGE, accounts::CONSOLE_PATH, accounts::FORMS_PREFIX];
    let of_machines =
        [machines::PATH, machines::TOKENS_PATH, machines::FORM_PATH, wire::offsite::PATH];
    of_accounts.iter().chain(&of_machines).any(|prefix| path.starts_with(prefix))
        || (path.starts_with(members::PATH) && !method.is_safe())
        || [BACKUP_PATH, audit::PATH, audit::PAGE_PATH, audit::CONSOLE_PATH]
            .contains(&path.trim_end_matches('/'))
}

/// Whether a request gives away more than the originals could, so that a neighbour without credentials may not make it.
pub(super) fn is_for_owners(method: &Method, path: &str) -> bool {
    let path = path.trim_end_matches('/');
    let volume = path.strip_prefix(wire::volumes::PATH);
    let is_secret = [BACKUP_PATH, wire::offsite::KEY_PATH].contains(&path)
        || volume.is_some_and(|it| it.ends_with("/key") || it.ends_with("/export"));
    is_secret
        || (!method.is_safe() && (is_administration(method, path) || path == accounts::CODES_PATH))
}

/// Whether `path` is `endpoint` or lies below it, in any of the spellings that the master accepts.
pub(crate) fn is_below_endpoint(path: &str, endpoint: &str) -> bool {
    let path = percent_decode_str(path).decode_utf8_lossy();
    let path = path.trim_matches('/');
    let rest = path.trim_prefix("master/").strip_prefix(endpoint);
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

//! Reads from an audit entry what was done, and to what.

use console_data::unescape;
use wire::audit::{Entry, OPENS_CLUSTER};

/// The actions of requests that ended before they noted one. `*` stands for the subject; the first match counts.
const ROUTES: &[(&str, &str)] = &[
    ("POST /v2/apps", "CREATE_APP"),
    ("POST /v2/apps*/restart", "RESTART_APP"),
    ("DELETE /v2/apps*/tasks", "KILL_TASKS"),
    ("PUT /v2/apps*", "UPDATE_APP"),
    ("PATCH /v2/apps*", "UPDATE_APP"),
    ("DELETE /v2/apps*", "DELETE_APP"),
    ("POST /v2/pods", "CREATE_APP"),
    ("POST /v2/pods*::restart", "RESTART_APP"),
    ("DELETE /v2/pods*::instances", "KILL_TASKS"),
    ("PUT /v2/pods*", "UPDATE_APP"),
    ("PATCH /v2/pods*", "UPDATE_APP"),
    ("DELETE /v2/pods*", "DELETE_APP"),
    ("POST /v2/groups*", "CREATE_GROUP"),
    ("PUT /v2/groups*", "UPDATE_GROUP"),
    ("PUT /ekiden/v1/projects/*", "UPDATE_GROUP"),
    ("DELETE /ekiden/v1/projects/*", "DELETE_GROUP"),
    ("DELETE /v2/groups*", "DELETE_GROUP"),
    ("POST /v2/tasks/delete", "KILL_TASKS"),
    ("DELETE /v2/queue*/delay", "RESET_DELAY"),
    ("DELETE /v2/leader", "ABDICATE"),
    ("POST /ekiden/v1/jobs", "CREATE_JOB"),
    ("PUT /ekiden/v1/jobs*", "UPDATE_JOB"),
    ("DELETE /ekiden/v1/jobs*", "DELETE_JOB"),
    ("POST /ekiden/v1/runs*", "RUN_JOB"),
    ("DELETE /ekiden/v1/runs*", "STOP_JOB"),
    ("POST /ekiden/v1/one-offs*", "RUN_CONTAINER"),
    ("PUT /ekiden/v1/strategies*", "SET_STRATEGY"),
    ("PUT /ekiden/v1/domains/*", "SET_DOMAIN"),
    ("DELETE /ekiden/v1/domains/*", "REMOVE_DOMAIN"),
    ("PUT /ekiden/v1/domain-settings", "SET_DOMAIN_SETTINGS"),
    ("POST /ekiden/v1/volumes/*/import", "IMPORT_VOLUME"),
    ("POST /ekiden/v1/volumes/*/export", "EXPORT_VOLUME"),
    ("POST /ekiden/v1/volumes/*/wipe", "WIPE_VOLUME"),
    ("POST /ekiden/v1/volumes/*/give", "GIVE_VOLUME"),
    ("POST /ekiden/v1/volumes/*/snapshots", "SNAPSHOT_VOLUME"),
    ("POST /ekiden/v1/volumes/*/restore", "RESTORE_VOLUME"),
    ("POST /ekiden/v1/volumes/*/move", "MOVE_VOLUME"),
    ("POST /ekiden/v1/volumes/*/cancel", "CANCEL_TRANSFER"),
    ("POST /ekiden/v1/volumes/*/key", "EXPORT_SNAPSHOT_KEY"),
    ("PUT /ekiden/v1/protection*", "SET_PROTECTION"),
    ("DELETE /ekiden/v1/protection*", "SET_PROTECTION"),
    ("POST /ekiden/v1/release*", "RELEASE_MACHINE"),
    ("DELETE /ekiden/v1/volumes/*", "DELETE_VOLUME"),
    ("PUT /ekiden/v1/secrets*", "SET_SECRET"),
    ("DELETE /ekiden/v1/secrets*", "REMOVE_SECRET"),
    ("POST /ekiden/v1/users", "ADD_USER"),
    ("PUT /ekiden/v1/users/*/role", "SET_ROLE"),
    ("PUT /ekiden/v1/users/*/password", "SET_PASSWORD"),
    ("POST /ui/do/user-add", "ADD_USER"),
    ("POST /ui/do/user-password", "SET_PASSWORD"),
    ("POST /ui/do/user-remove", "REMOVE_USER"),
    ("POST /ekiden/v1/members/*/replace", "REPLACE_MASTER"),
    ("POST /ekiden/v1/members/*/move", "MOVE_MASTER"),
    ("DELETE /ekiden/v1/members/*", "REMOVE_MASTER"),
    ("GET /ekiden/v1/backup", "DOWNLOAD_BACKUP"),
];

#[derive(Debug)]
pub(crate) struct Deed<'a> {
    /// Empty if it is not known.
    pub(crate) action: &'a str,
    /// The subjects that mean something to a reader, in alphabetical order: a group comes before its apps.
    pub(crate) names: Vec<String>,
    /// How many there are, including those that the entry omits.
    pub(crate) count: u64,
    /// The label of the token, if there is one.
    pub(crate) token: Option<String>,
}

impl<'a> Deed<'a> {
    pub(crate) fn of(entry: &'a Entry) -> Self {
        let (action, in_path) = match &entry.action {
            Some(action)
                if action == "REMOVE_USER"
                    && entry.subjects.iter().any(|it| it == OPENS_CLUSTER) =>
            {
                ("OPEN_CLUSTER", None)
            }
            Some(action) => (action.as_str(), None),
            None => route(&entry.request).unwrap_or_default(),
        };
        let subjects =
            entry.subjects.iter().cloned().chain(in_path.filter(|_| entry.subjects.is_empty()));
        let (particulars, names): (Vec<_>, Vec<_>) = subjects.partition(|it| is_particular(it));
        // Ids are sorted after paths. So where both are listed, only ids are omitted.
        let omitted = if names.is_empty() || particulars.is_empty() { entry.omitted } else { 0 };
        let names = if names.is_empty() { particulars } else { names };
        let of_form = entry.subjects.iter().find_map(|it| it.strip_prefix("label="));
        let token = of_form.or_else(|| Some(entry.request.rsplit_once("/tokens/")?.1));
        let token = token.filter(|_| action.ends_with("_TOKEN")).map(unescape);
        Self { action, token, count: names.len() as u64 + u64::from(omitted), names }
    }
}

fn route(request: &str) -> Option<(&'static str, Option<String>)> {
    let line = unescape(request.split('?').next()?).replace("//", "/");
    // The kill of one task reads like that of all.
    let line = match line.rsplit_once('/') {
        Some((instances, _)) if instances.ends_with("::instances") => instances,
        Some((tasks, _)) if tasks.ends_with("/tasks") && line.starts_with("DELETE /v2/apps/") => {
            tasks
        }
        _ => line.trim_end_matches('/'),
    };
    ROUTES.iter().find_map(|&(pattern, action)| match pattern.split_once('*') {
        None => (pattern == line).then_some((action, None)),
        Some((before, after)) => {
            let subject = line.strip_circumfix(before, after)?;
            Some((action, (!subject.is_empty()).then(|| subject.to_owned())))
        }
    })
}

/// Whether a subject is a setting such as `label=ci`, or an id with a UUID in it.
fn is_particular(subject: &str) -> bool {
    let is_uuid = |it: &[u8]| {
        it.iter().enumerate().all(|(at, byte)| {
            if [8, 13, 18, 23].contains(&at) { *byte == b'-' } else { byte.is_ascii_hexdigit() }
        })
    };
    !subject.starts_with('/')
        && (subject.contains('=') || subject.as_bytes().windows(36).any(is_uuid))
}

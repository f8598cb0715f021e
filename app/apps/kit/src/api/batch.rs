//! Operations on a group or on several apps: builds the requests and reports their results.
//!
//! The dialogs use this in the browser, and the server uses it for forms that are submitted without JavaScript.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use console_data::{AppsQuery, MAX_PAGE_SIZE, Read as _, query_pairs};
use kit::api::FailedChange;
use kit::boot::Lang;

use super::{Change, Outcome};
use crate::i18n::AppWords;
use crate::i18n::folders::{self, FolderWords};
use crate::i18n::phrases;

/// What to do with a group or with the selected apps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation {
    /// Creates a subgroup of the target group.
    NewGroup,
    ScaleGroup,
    SuspendGroup,
    DestroyGroup,
    RestartApps,
    ScaleApps,
    SuspendApps,
    DestroyApps,
}

impl Operation {
    const GROUP_OPERATIONS: [Self; 4] =
        [Self::NewGroup, Self::ScaleGroup, Self::SuspendGroup, Self::DestroyGroup];
    const APP_OPERATIONS: [Self; 4] =
        [Self::RestartApps, Self::ScaleApps, Self::SuspendApps, Self::DestroyApps];

    /// The operation's name, used in the URLs of its dialog and its form.
    pub fn name(self) -> &'static str {
        match self {
            Self::NewGroup => "new-group",
            Self::ScaleGroup => "scale-group",
            Self::SuspendGroup => "suspend-group",
            Self::DestroyGroup => "destroy-group",
            Self::RestartApps => "restart-apps",
            Self::ScaleApps => "scale-apps",
            Self::SuspendApps => "suspend-apps",
            Self::DestroyApps => "destroy-apps",
        }
    }

    /// Parses [`Self::name`].
    pub fn from_name(name: &str) -> Option<Self> {
        Self::GROUP_OPERATIONS
            .into_iter()
            .chain(Self::APP_OPERATIONS)
            .find(|known| known.name() == name)
    }

    /// Whether the operation applies to a selection of apps rather than to one group.
    pub fn is_bulk(self) -> bool {
        Self::APP_OPERATIONS.contains(&self)
    }
}

/// An operation and its subjects, which are either a set of apps or a single group. One request is sent for each
/// subject.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Batch {
    pub operation: Operation,
    /// Ids of the apps, or the id of the group.
    pub subjects: BTreeSet<String>,
    /// Those of them that are pods.
    pub pods: BTreeSet<String>,
    pub down: Down,
}

/// How a group is destroyed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Down {
    /// Whether its named volumes are deleted.
    pub with_volumes: bool,
    /// That of the group whose parts the user has seen; empty if they were not listed.
    pub revision: String,
}

impl Down {
    fn query(&self) -> String {
        let volumes = if self.with_volumes { "&volumes=true" } else { "" };
        let revision = if self.revision.is_empty() { "" } else { "&revision=" };
        format!("{volumes}{revision}{}", self.revision).replacen('&', "?", 1)
    }
}

impl Batch {
    /// Parses a dialog's query string, such as `modal=restart-apps&app=/a&app=/b`. If a group operation does not name a
    /// group, it applies to `folder`, which is the group being viewed.
    pub fn from_query(query: &str, folder: &str) -> Option<Self> {
        let values = |name: &'static str| {
            query_pairs(query).filter(move |(key, _)| key == name).map(|(_, value)| value)
        };
        let operation = Operation::from_name(&values("modal").next()?)?;
        let subjects: BTreeSet<String> = if operation.is_bulk() {
            values("app").collect()
        } else {
            [values("app").next().unwrap_or_else(|| folder.to_owned())].into()
        };
        let (pods, down) = Default::default();
        (!subjects.is_empty()).then_some(Self { operation, subjects, pods, down })
    }

    /// Id of the target group, for a group operation.
    pub fn group(&self) -> &str {
        self.subjects.first().map_or("/", String::as_str)
    }

    /// The confirmation text that the user must type for a destructive operation.
    pub fn confirmation(&self) -> Option<&str> {
        match self.operation {
            Operation::DestroyGroup => self.group().rsplit('/').next(),
            Operation::DestroyApps => Some("destroy"),
            _ => None,
        }
    }

    /// Uses the text entered in the dialog to build one change request for each target app or group.
    ///
    /// # Errors
    ///
    /// A message for the user if the input or any of the targets is invalid.
    pub fn changes(&self, lang: Lang, input: &str) -> Result<Vec<(String, Change)>, String> {
        let input = input.trim();
        let max_subjects = if self.operation.is_bulk() { MAX_PAGE_SIZE as usize } else { 1 };
        if !(1..=max_subjects).contains(&self.subjects.len()) {
            return Err(folders::wrong_selection(lang, self.subjects.len(), max_subjects));
        }
        if let Some(word) = self.confirmation().filter(|word| *word != input) {
            return Err(phrases::type_to_confirm(lang, word));
        }
        self.subjects.iter().map(|id| Ok((id.clone(), self.change(lang, id, input)?))).collect()
    }

    fn change(&self, lang: Lang, subject: &str, input: &str) -> Result<Change, String> {
        let id = match self.operation {
            Operation::NewGroup => {
                format!("{}/{}", subject.trim_end_matches('/'), input.trim_matches('/'))
            }
            _ => subject.to_owned(),
        };
        if !is_id(&id) {
            return Err(folders::invalid_id(lang, &id));
        }
        let is_pod = self.pods.contains(&id);
        Ok(match self.operation {
            Operation::NewGroup => Change::CreateGroup { group: id },
            Operation::ScaleGroup => {
                let factor = input.parse::<f64>().ok().filter(|factor| factor.is_sign_positive());
                let factor = factor.and_then(serde_json::Number::from_f64);
                let factor = factor.ok_or(FolderWords::of(lang).factor_invalid)?;
                Change::ScaleGroup { group: id, factor }
            }
            Operation::SuspendGroup => Change::ScaleGroup { group: id, factor: 0.into() },
            Operation::DestroyGroup => Change::DestroyGroup { group: id, query: self.down.query() },
            Operation::RestartApps => Change::Restart { app: id, is_pod },
            Operation::ScaleApps => {
                let instances = input.parse().map_err(|_| AppWords::of(lang).scale_invalid)?;
                Change::Scale { app: id, is_pod, instances }
            }
            Operation::SuspendApps => Change::Scale { app: id, is_pod, instances: 0 },
            Operation::DestroyApps => Change::Destroy { app: id, is_pod },
        })
    }

    /// The URL to open after success. If a group was created or destroyed, this is the app list of the parent group.
    /// Otherwise it is the app list that `list` describes.
    pub fn success_url(&self, list: AppsQuery) -> String {
        let folder = |id: &str| AppsQuery {
            group: (id != "/").then(|| id.to_owned()),
            ..AppsQuery::default()
        };
        let list = match self.operation {
            Operation::NewGroup => folder(self.group()),
            Operation::DestroyGroup => folder(parent_of(self.group())),
            _ => list,
        };
        // Without a filter, the address of a group would open its overview.
        let is_bare = list.group.as_deref().is_some_and(|it| it != "/" && list == folder(it));
        let tab = if is_bare { "&tab=list" } else { "" };
        format!("/ui/apps?{}{tab}", list.to_query()).trim_end_matches('?').to_owned()
    }
}

/// The latest response for each app or group in a batch.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report(BTreeMap<String, Result<Outcome, FailedChange>>);

impl Report {
    /// Records a response, replacing any earlier response for the same subject.
    pub fn record(&mut self, subject: String, result: Result<Outcome, FailedChange>) {
        self.0.insert(subject, result);
    }

    /// The responses to the failed requests.
    pub fn refusals(&self) -> impl Iterator<Item = &FailedChange> {
        self.0.values().filter_map(|result| result.as_ref().err())
    }

    /// Whether any request failed.
    pub fn has_failures(&self) -> bool {
        self.refusals().next().is_some()
    }

    /// Whether any request was refused because a deployment has locked its target. If so, the next attempt must use
    /// `force`.
    pub fn is_locked(&self) -> bool {
        self.refusals().any(|refusal| !refusal.locked_by.is_empty())
    }

    /// Whether the request for `subject` still needs to be sent. When the user retries with `force`, only the requests
    /// that were blocked by a deployment are sent again.
    pub fn is_due(&self, subject: &str) -> bool {
        match self.0.get(subject) {
            None => true,
            Some(Ok(_)) => false,
            Some(Err(refusal)) => !refusal.locked_by.is_empty() || !self.is_locked(),
        }
    }

    /// The number of accepted requests, followed by one line per failed request.
    pub fn text(&self, lang: Lang, operation: Operation) -> String {
        let reason = |refusal: &FailedChange| {
            if refusal.locked_by.is_empty() {
                refusal.reason()
            } else {
                FolderWords::of(lang).locked.to_owned()
            }
        };
        if !operation.is_bulk() {
            return self.refusals().map(reason).collect();
        }
        let accepted = self.0.len() - self.refusals().count();
        let mut lines = vec![folders::accepted(lang, accepted, self.0.len())];
        for (subject, result) in &self.0 {
            if let Err(refusal) = result {
                lines.push(format!("{subject}: {}", reason(refusal)));
            }
        }
        lines.join("\n")
    }
}

/// Whether `text` is a valid absolute id other than the root. Such an id is safe to use in a request path.
pub fn is_id(text: &str) -> bool {
    let is_label = |label: &str| {
        !label.is_empty()
            && label.trim_matches('-') == label
            && label.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
    };
    text.strip_prefix('/').is_some_and(|rest| rest.split(['/', '.']).all(is_label))
}

/// Id of the group that contains an app or a group.
pub fn parent_of(id: &str) -> &str {
    id.rsplit_once('/').map(|(parent, _)| parent).filter(|parent| !parent.is_empty()).unwrap_or("/")
}

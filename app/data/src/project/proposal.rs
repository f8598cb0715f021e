//! What somebody has changed on the page of a group, and the request that would deploy it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wire::projects::Source;

use crate::compose::{Folder, Remark, Upload};
use crate::{AppChange, Fit};

/// Takes a [`Draft`] by POST, and answers with a [`Proposal`]. It changes nothing.
pub const PROPOSAL_PATH: &str = "/ui/api/v1/project/proposal";

/// A change that has not been deployed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Draft {
    pub group: String,
    pub change: DraftChange,
    /// Of the remarks: `en` or `zh-CN`.
    pub lang: String,
}

/// What a draft changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase", deny_unknown_fields)]
pub enum DraftChange {
    Edits(Vec<FieldEdit>),
    File {
        source: Source,
        /// What the user has typed for the variables that the files ask for.
        variables: BTreeMap<String, String>,
        /// The texts of files that the cluster does not keep, such as `.env`.
        others: BTreeMap<String, String>,
        /// The folder that the files have come from. It takes the place of what is deployed, and its trees are uploaded.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        folder: Option<Folder>,
    },
}

/// The new value of one field, as it was typed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FieldEdit {
    /// The id of the app or job.
    pub member: String,
    pub field: Field,
    /// What the page showed when the edit began.
    pub was: Option<String>,
    /// `None` removes a variable.
    pub value: Option<String>,
}

/// A field that the page can edit.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Field {
    Image,
    Instances,
    Cpus,
    Mem,
    Variable(String),
}

impl Field {
    /// Its name in a list of differences.
    pub fn path(&self) -> &str {
        match self {
            Self::Image => "image",
            Self::Instances => "instances",
            Self::Cpus => "cpus",
            Self::Mem => "mem",
            Self::Variable(name) => name,
        }
    }
}

impl super::Member {
    /// What the page shows in a field.
    pub fn shown(&self, field: &Field) -> Option<String> {
        use super::VariableValue::{Partial, Plain, Secret};
        match field {
            Field::Image => self.image.clone(),
            Field::Instances => self.instances.map(|it| it.to_string()),
            Field::Cpus => Some(self.cpus.to_string()),
            Field::Mem => Some(self.mem.to_string()),
            Field::Variable(name) => {
                let (Plain(text) | Partial(text) | Secret(text)) =
                    &self.variables.iter().find(|it| it.name == *name)?.value;
                Some(text.clone())
            }
        }
    }
}

/// What a dry run of the request cannot tell. A refusal is an ordinary answer.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Proposal {
    /// That of the group from which all this was worked out.
    pub revision: String,
    /// The method and the body for `/ekiden/v1/projects/GROUP`, or why there are none.
    pub request: Option<(String, String)>,
    /// What has to be in the store before the request is sent.
    pub uploads: Vec<Upload>,
    pub refusal: Option<Remark>,
    pub warnings: Vec<Remark>,
    /// The variables to ask for, each with whether its deployed value stands in for an answer.
    pub variables: Vec<(String, bool)>,
    /// The files to ask for.
    pub files: Vec<String>,
    /// The fields of jobs that change.
    pub jobs: Vec<AppChange>,
    /// What others have made of the edited fields since the edits began.
    pub overtaken: Vec<AppChange>,
    /// For each member, the paths of the fields that are no longer as the deployed file has them.
    pub drift: BTreeMap<String, Vec<String>>,
    /// The apps that stay although the file lacks them, since they have come from elsewhere.
    pub staying: Vec<String>,
    /// The volumes that a member of the file mounts now, and no longer would.
    pub unmounted: Vec<String>,
    /// The writable folders whose policy has to be stored before the request is sent.
    pub folders: Vec<FolderQuestion>,
    pub fit: Option<Fit>,
}

/// A folder that a program has written to and the deploy would change, or one for which the file has a new policy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderQuestion {
    /// In the container.
    pub path: String,
    /// Without a policy, the user has to choose one.
    pub request: wire::content::Compare,
}

impl Proposal {
    /// Whether a change of the field at `path` takes back an edit that was made beside the file.
    pub fn undoes(&self, member: &str, path: &str) -> bool {
        let contains = |outer: &str, inner: &str| {
            inner.strip_prefix(outer).is_some_and(|it| it.is_empty() || it.starts_with('.'))
        };
        self.drift
            .get(member)
            .into_iter()
            .flatten()
            .any(|it| contains(it, path) || contains(path, it))
    }
}
